# The HTTP front.
civetweb = cc.find_library('civetweb', has_headers: 'civetweb.h')
http_lib = static_library(
  'gs_http',
  files(
    'acceptor.c',
    'body.c',
    'body_fields.c',
    'connection.c',
    'departure.c',
    'exchange.c',
    'framing.c',
    'head.c',
    'lane.c',
    'link.c',
    'loop.c',
    'mailbox.c',
    'response.c',
    'server.c',
    'session.c',
    'slots.c',
    'switch.c',
    'workers.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [front, service, civetweb, uv, threads],
)
http = declare_dependency(link_with: http_lib, dependencies: [front, service, civetweb, uv, threads])
