# The WebSocket front.
websocket_dependencies = [front, service, cc.find_library('wslay', has_headers: 'wslay/wslay.h'), libcrypto, uv, threads]
websocket_lib = static_library(
  'gs_websocket',
  files('arrivals.c', 'backlog.c', 'connection.c', 'frames.c', 'handshake.c', 'server.c'),
  include_directories: [public_include, root_include],
  dependencies: websocket_dependencies,
)
websocket = declare_dependency(link_with: websocket_lib, dependencies: websocket_dependencies)
