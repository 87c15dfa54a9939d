# What changes, how fast, and what is odd: sketches over the events that a node applies. Pure.
insight_lib = static_library(
  'gs_insight',
  files(
    'response.c',
    'response_events.c',
    'response_state.c',
    'count_sketch.c',
    'distinct.c',
    'feed.c',
    'forecast.c',
    'hottest.c',
    'insight.c',
    'measure.c',
    'names.c',
    'anomalies.c',
    'paid.c',
    'quantiles.c',
    'rates.c',
    'tally.c',
    'baseline.c',
    'windows.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [model, gossip, crdt, sodium, dependency('threads'), cc.find_library('m', required: false)],
)
insight = declare_dependency(link_with: insight_lib, include_directories: root_include, dependencies: [model, gossip, crdt, sodium, dependency('threads')])
