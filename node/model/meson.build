# The data that the core, the store and the service exchange. Pure, like the core.
model_lib = static_library(
  'gs_model',
  files(
    'ban.c',
    'command.c',
    'erasure.c',
    'heads.c',
    'keep.c',
    'readers.c',
    'retention.c',
    'shard_cluster.c', 'truncation.c',
    'view.c',
    'violations.c',
    'render/conflicts.c',
    'render/digest.c',
    'render/document.c',
    'render/forks.c',
    'render/quarantine.c',
    'render/result.c',
    'render/stability.c',
    'render/status.c',
    'render/types.c',
    'render/violations.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [base, gossip, sodium],
)
model = declare_dependency(link_with: model_lib, include_directories: [public_include, root_include], dependencies: [base, gossip, sodium])
