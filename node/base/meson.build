# Containers and the random generator. The clock and the histogram are headers only.
base_lib = static_library(
  'gs_base',
  files('evict.c', 'order.c', 'rng.c', 'table.c'),
  include_directories: [public_include, root_include],
  dependencies: [crdt, sodium],
)
base = declare_dependency(link_with: base_lib, include_directories: [public_include, root_include], dependencies: [crdt, sodium])
