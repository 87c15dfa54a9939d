# The HTTP server. The core and the gateway it calls (command.h, view.h, gateway.h) are linked by the executable.
civetweb = cc.find_library('civetweb', has_headers: 'civetweb.h')
threads = dependency('threads')
subdir('routes')
subdir('openapi')
# The document as it is served, and what the program needs of it: handlers.h and the table of routes.
openapi_document = custom_target(
  'openapi',
  command: [find_program('python3'), openapi_assembler, '@OUTPUT@', openapi_parts, http_route_documents],
  depend_files: [openapi_parts, http_route_documents, openapi_tools],
  output: ['openapi.json', 'openapi_document.c', 'handlers.h', 'routes.c'],
)
http_lib = static_library(
  'gs_http',
  files(
    'access/audit.c',
    'access/audit_reason.c',
    'access/causal.c',
    'access/client.c',
    'access/keyring.c',
    'access/rate_limit.c',
    'access/session.c',
    'access/tickets.c',
    'server/access_log.c',
    'server/address.c',
    'server/connections.c',
    'server/cors.c',
    'server/event_stream.c',
    'server/fault.c',
    'server/framing.c',
    'server/futex_slots.c',
    'server/ipv6_door.c',
    'server/listen.c',
    'server/metrics.c',
    'server/problem.c',
    'server/recycler.c',
    'server/request.c',
    'server/response.c',
    'server/server.c',
    'server/sockets.c',
    'server/target.c',
    'server/watchdog.c',
    'entries.c',
    'fields.c',
    'json_walk.c',
    'outline.c',
    'query.c',
    'query_patterns.c',
    'router.c',
  ) + http_route_sources + [openapi_document[1], openapi_document[2], openapi_document[3]],
  include_directories: [public_include, root_include],
  dependencies: [auth, crdt, dashboard, gossip, history, insight, subscriptions, civetweb, sodium, threads],
)
http = declare_dependency(
  link_with: http_lib,
  include_directories: root_include,
  dependencies: [auth, crdt, dashboard, gossip, history, insight, subscriptions, civetweb, sodium, threads],
)
