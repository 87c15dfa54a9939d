# The WebSocket front.
websockets = dependency('libwebsockets')
stream_lib = static_library(
  'gs_stream',
  files('connection.c', 'handshake.c', 'server.c'),
  include_directories: [public_include, root_include],
  dependencies: [front, service, websockets, uv, threads],
)
stream = declare_dependency(link_with: stream_lib, dependencies: [front, service, websockets, uv, threads])
