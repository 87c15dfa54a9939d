# The steps of `globalstate split` on a stopped region.
split_lib = static_library(
  'gs_split',
  files('directory.c', 'region.c', 'sealed_files.c', 'start.c', 'steps.c'),
  include_directories: [public_include, root_include],
  dependencies: [store, sodium],
)
split = declare_dependency(link_with: split_lib, include_directories: root_include, dependencies: [store])
