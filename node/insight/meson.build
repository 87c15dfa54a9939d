# What changes, how fast, and what is odd: sketches over the events that a node applies. Pure.
insight_lib = static_library(
  'gs_insight',
  files(
    'answer.c',
    'answer_events.c',
    'answer_state.c',
    'count_sketch.c',
    'distinct.c',
    'feed.c',
    'forecast.c',
    'hottest.c',
    'insight.c',
    'measure.c',
    'names.c',
    'oddities.c',
    'paid.c',
    'quantiles.c',
    'rates.c',
    'tally.c',
    'usual.c',
    'windows.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [model, gossip, crdt, sodium, dependency('threads'), cc.find_library('m', required: false)],
)
insight = declare_dependency(link_with: insight_lib, include_directories: root_include, dependencies: [model, gossip, crdt, sodium, dependency('threads')])
