# Reading the past: events as people see them, states as they were. Knows readers (node/store/history.h), no engine.
# past_lib is the deterministic part, which the simulator links: tests/tidy checks that it stays pure.
past_lib = static_library(
  'gs_past',
  files(
    'event_cursor.c', 'event_json.c',
    'index_check.c', 'locate.c',
    'past_oldest.c', 'past_record.c', 'past_schema.c',
    'rebuild.c',
    'removal.c',
    'rewind.c',
    'renumbered.c',
    'restoration.c',
    'rollback_causality.c', 'rollback_consequences.c', 'rollback_data.c', 'rollback_obstacles.c', 'rollback_plan.c',
    'rollback_excerpt.c', 'rollback_expiry.c', 'rollback_replay.c', 'rollback_strand.c',
    'rollback_twin.c', 'rollback_window.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [base, model, gossip, crdt],
)
history_lib = static_library(
  'gs_history',
  files(
    'erase.c',
    'erased_events.c',
    'fed_reader.c',
    'finding.c',
    'pool.c',
    'region_cut.c',
    'salvage.c',
    'seasons.c',
    'subject_pass.c',
    'backtest.c', 'backtest_start.c',
    'verify.c', 'verify_checkpoint.c', 'verify_memory.c', 'verify_notes.c', 'verify_repair.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [core, system, gossip, crdt, dependency('threads')],
)
history = declare_dependency(link_with: [history_lib, past_lib, store_lib], include_directories: root_include, dependencies: [core, system, gossip, crdt, dependency('threads')])
