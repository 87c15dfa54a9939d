# The second cache level. hiredis reads Redis' protocol; the connection is libuv's.
cache_lib = static_library(
  'gs_cache',
  files('redis.c', 'redis_link.c', 'redis_url.c'),
  include_directories: [public_include, root_include],
  dependencies: [core, store, sodium, dependency('libuv'), dependency('hiredis', version: '>=0.14')],
)
cache = declare_dependency(link_with: cache_lib, include_directories: root_include, dependencies: [core, store, dependency('libuv'), dependency('hiredis')])
