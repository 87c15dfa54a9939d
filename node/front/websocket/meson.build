# Live changes over WebSocket. Knows readers of the log and the gateway, as the HTTP server does.
websockets = dependency('libwebsockets')
stream_lib = static_library(
  'gs_stream',
  files(
    '../../service/live/catch_up.c',
    '../../service/live/change.c',
    '../../service/live/client.c',
    '../../service/live/hub.c',
    '../../service/live/journal.c',
    '../../service/live/place.c',
    '../../service/live/progress.c',
    '../../service/live/recent.c',
    '../../service/live/resume.c',
    '../../service/live/scan.c',
    'server.c',
    '../../service/live/session.c',
    '../../service/live/snapshot.c',
    '../../service/live/subscription.c',
    '../../service/live/tail.c',
    '../../service/live/views.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [http, history, runtime, websockets, uv, threads, sodium],
)
stream = declare_dependency(link_with: stream_lib, include_directories: root_include, dependencies: [http, runtime, websockets, threads])
