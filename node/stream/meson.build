# Live changes over WebSocket. Knows readers of the log and the gateway, as the HTTP server does.
websockets = dependency('libwebsockets')
stream_lib = static_library(
  'gs_stream',
  files(
    'catch_up.c',
    'change.c',
    'client.c',
    'hub.c',
    'journal.c',
    'place.c',
    'progress.c',
    'recent.c',
    'resume.c',
    'scan.c',
    'server.c',
    'session.c',
    'snapshot.c',
    'subscription.c',
    'tail.c',
    'views.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [http, history, serve, websockets, uv, threads, sodium],
)
stream = declare_dependency(link_with: stream_lib, include_directories: root_include, dependencies: [http, serve, websockets, threads])
