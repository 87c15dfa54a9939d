# The client library. Both the repository's project and the client's own project (../meson.build) include this file.
client_include = include_directories('../../../include')
client_dependencies = [
  dependency('libcurl', version: '>=7.80'),
  meson.get_compiler('c').find_library('wslay', has_headers: 'wslay/wslay.h'),
  dependency('libcrypto'),
  dependency('threads'),
]
client_lib = static_library(
  'gs_client',
  files(
    'action.c', 'async.c', 'async_requests.c', 'call.c', 'causal.c', 'client.c', 'digest.c', 'errors.c', 'http.c',
    'io.c', 'json.c', 'json_valid.c', 'link.c', 'live.c', 'load.c', 'message.c', 'patch.c', 'player_id.c', 'policy.c',
    'presence.c', 'query.c', 'repeatable.c', 'requests.c', 'routing.c', 'splits.c', 'states.c', 'system.c', 'text.c',
    'thread.c', 'websocket.c', 'worker.c',
  ),
  c_args: '-D_XOPEN_SOURCE=700',
  include_directories: client_include,
  dependencies: client_dependencies,
  install: true,
)
foreach header : ['client.h', 'client_async.h', 'client_patch.h', 'error.h']
  install_headers('../../../include/globalstate' / header, subdir: 'globalstate')
endforeach
import('pkgconfig').generate(
  client_lib,
  name: 'globalstate-client',
  filebase: 'globalstate-client',
  description: 'Reads, writes and follows the state of a game',
)
client = declare_dependency(link_with: client_lib, include_directories: client_include, dependencies: client_dependencies)

# The shared library reuses the objects of the static one. It has another name, so that -lgs_client stays static.
if get_option('b_sanitize') == 'none' and get_option('b_staticpic') and host_machine.system() != 'darwin'
  client_shared = shared_library(
    'globalstate-client',
    objects: client_lib.extract_all_objects(recursive: false),
    dependencies: client_dependencies,
    link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'exports.map',
    link_depends: 'exports.map',
    soversion: 0,
    install: true,
  )
  import('pkgconfig').generate(
    libraries: ['-L${libdir}', '-lglobalstate-client'],
    name: 'globalstate-client-shared',
    description: 'Reads, writes and follows the state of a game (shared library)',
  )
endif
