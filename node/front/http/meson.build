# The HTTP front.
civetweb = cc.find_library('civetweb', has_headers: 'civetweb.h')
http_lib = static_library(
  'gs_http',
  files(
    'body.c',
    'connections.c',
    'departure.c',
    'drain.c',
    'exchange.c',
    'framing.c',
    'futex_slots.c',
    'ipv6_door.c',
    'recycler.c',
    'response.c',
    'server.c',
    'session.c',
    'sockets.c',
    'watchdog.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [front, service, civetweb],
)
http = declare_dependency(link_with: http_lib, dependencies: [front, service, civetweb])
