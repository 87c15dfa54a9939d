# The code that the fronts share, and the fronts.
front = declare_dependency(
  link_with: static_library('gs_front', files('listen.c', 'liveness.c'), include_directories: [public_include, root_include]),
)
subdir('http')
subdir('websocket')
