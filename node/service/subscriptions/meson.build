# Named subscriptions. Knows readers of the log and the gateway; which gateway, the executable says.
subscriptions_lib = static_library(
  'gs_subscriptions',
  files(
    'persistence.c',
    'manage.c',
    'member.c',
    'metrics.c',
    'expiries.c',
    'foreign.c',
    'losses.c',
    'paused.c',
    'queue.c',
    'reach.c',
    'regions.c',
    'registry.c',
    'settings.c',
    'shelf.c',
    'statement.c',
    'take.c',
    'work.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [auth, history, gossip, crdt, sodium, dependency('threads')],
)
subscriptions = declare_dependency(link_with: subscriptions_lib, include_directories: root_include, dependencies: [auth, history, sodium])
