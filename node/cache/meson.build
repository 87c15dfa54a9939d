# The second cache level. hiredis reads Redis' protocol; the connection is libuv's.
# As system headers: those of hiredis 1.x draw conversion warnings.
hiredis = dependency('hiredis', version: '>=0.14', include_type: 'system')
cache_lib = static_library(
  'gs_cache',
  files('redis.c', 'redis_link.c', 'redis_url.c'),
  include_directories: [public_include, root_include],
  dependencies: [core, store, sodium, dependency('libuv'), hiredis],
)
cache = declare_dependency(link_with: cache_lib, include_directories: root_include, dependencies: [core, store, dependency('libuv'), hiredis])
