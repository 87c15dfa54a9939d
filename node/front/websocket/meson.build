# The WebSocket front.
websockets = dependency('libwebsockets')
websocket_lib = static_library(
  'gs_websocket',
  files('connection.c', 'handshake.c', 'server.c'),
  include_directories: [public_include, root_include],
  dependencies: [front, service, websockets, uv, threads],
)
websocket = declare_dependency(link_with: websocket_lib, dependencies: [front, service, websockets, uv, threads])
