# The judge: deterministic, so that the node and the simulator run the same code.
verdicts_lib = static_library(
  'gs_verdicts',
  files(
    'violation_set.c',
    'compensation.c',
    'detection.c',
    'duplicate.c',
    'evaluate.c',
    'validator.c',
    'past_gains.c',
    'postponement.c',
    'progress.c',
    'redaction.c',
    'repair.c',
    'survivors.c',
    'sweep.c',
    'violation_record.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [core, gossip, crdt],
)
verdicts = declare_dependency(link_with: [verdicts_lib, past_lib], include_directories: root_include, dependencies: [core, gossip, crdt])
