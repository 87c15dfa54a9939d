# The client for game servers. It needs libc and libcurl, and nothing else of this project.
client_c_args = ['-D_DEFAULT_SOURCE'] # strndup, getentropy
client_lib = static_library(
  'gs_client',
  files('client.c', 'http.c', 'json.c', 'live.c', 'repeatable.c', 'requests.c'),
  c_args: client_c_args,
  include_directories: [public_include, root_include],
  dependencies: dependency('libcurl', version: '>=7.80'),
  install: true,
)
import('pkgconfig').generate(
  client_lib,
  name: 'globalstate-client',
  description: 'Reads, writes and follows the state of a game, over HTTP',
)
client = declare_dependency(link_with: client_lib, include_directories: public_include, dependencies: dependency('libcurl'))
if get_option('tests')
  client_example = executable('client_example', 'example.c', dependencies: client)
endif
