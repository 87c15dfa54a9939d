# Reading the past: events as people see them, states as they were. Knows readers (node/store/history.h), no engine.
history_lib = static_library(
  'gs_history',
  files(
    'erase.c',
    'event_json.c',
    'finding.c',
    'overtaken.c',
    'past_oldest.c', 'past_record.c',
    'pool.c',
    'rebuild.c',
    'region_cut.c',
    'rollback_bounded.c',
    'rollback_pick.c',
    'rollback_plan.c',
    'salvage.c',
    'trial.c', 'trial_start.c',
    'verify.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [core, gossip, crdt, dependency('threads')],
)
history = declare_dependency(link_with: [history_lib, store_lib], include_directories: root_include, dependencies: [core, gossip, crdt, dependency('threads')])
