# Takes the place of a test whose tools are not installed.
unavailable = find_program('unavailable.sh')

# What tests of several layers share. test_batches: authors of valid signed batches.
test_batches_lib = static_library(
  'gs_test_batches',
  files('batches.c'),
  include_directories: root_include,
  dependencies: [gossip, crdt],
)
test_batches = declare_dependency(
  link_with: test_batches_lib,
  include_directories: root_include,
  dependencies: [gossip, crdt],
)

# A gateway that steps a core by itself, for tests of the service.
fake_gateway_needs = [system, service, core, script, test_batches, curl, sodium, threads]
fake_gateway_lib = static_library(
  'gs_fake_gateway',
  files('fake_gateway.c', 'fake_quarantine.c'),
  objects: runtime_lib.extract_objects(
    'config/url.c', 'gateway/action_list.c', 'gateway/bans.c', 'gateway/causal_gate.c', 'gateway/cursor.c',
    'gateway/followed.c', 'gateway/merged_tokens.c', 'gateway/news.c', 'gateway/public_types.c',
    'gateway/renames.c', 'gateway/signal.c', 'health/findings.c', 'jobs/key_fetcher.c', 'jobs/key_source.c',
    'jobs/saved_keys.c', 'lease/fitness.c', 'lease/lease.c', 'lease/policy.c', 'recovery/shard_settings.c',
  ),
  include_directories: root_include,
  dependencies: fake_gateway_needs,
)
fake_gateway = declare_dependency(link_with: fake_gateway_lib, include_directories: root_include, dependencies: fake_gateway_needs)

# The HTTP server in front of it: what tests/integration/fronts/test_http.py talks to.
http_test_server = executable('http_test_server', files('http_server.c'), dependencies: [http, fake_gateway])

# Preloaded by tests/integration/storage/test_disk.py: one fsync fails.
fail_fsync = shared_library(
  'fail_fsync',
  files('fail_fsync.c'),
  c_args: ['-D_GNU_SOURCE', '-Wno-missing-prototypes'],
  dependencies: [cc.find_library('dl', required: false)],
)

# Preloaded by tests/integration/budgets/test_allocations.py and monitoring/test_out_of_memory.py.
count_allocations = shared_library(
  'count_allocations',
  files('count_allocations.c'),
  c_args: ['-D_GNU_SOURCE', '-Wno-missing-prototypes'],
  dependencies: [cc.find_library('dl', required: false)],
)

# The program with failpoints (node/store/failpoint.h) in the files that have them: what tests/integration/storage/kill_points.py
# kills. Objects that are given by name come before those of the libraries.
globalstate_failpoints = executable(
  'globalstate_failpoints',
  files(
    'eager_packing.c',
    'failpoint.c',
    '../../node/runtime/jobs/removal_round.c',
    '../../node/runtime/loop/node.c',
    '../../node/split/sealed_files.c',
    '../../node/split/steps.c',
    '../../node/store/postgres/append.c',
    '../../node/store/postgres/keep.c',
    '../../node/store/postgres/project.c',
    '../../node/store/postgres/truncate.c',
    '../../node/store/thread/project_thread.c',
    '../../node/store/sqlite/append.c',
    '../../node/store/sqlite/keep.c',
    '../../node/store/sqlite/open.c',
    '../../node/store/sqlite/project.c',
    '../../node/store/sqlite/removal.c',
    '../../node/store/sqlite/truncate.c',
    '../../node/store/thread/store_thread.c',
  ),
  objects: globalstate_exe.extract_all_objects(recursive: false),
  c_args: ['-DGS_FAILPOINTS'],
  link_args: ['-Wl,--wrap=gs_core_new'],
  include_directories: root_include,
  dependencies: [sheet, runtime, websocket, http, auth, script, backup, split, curl, zlib, sodium, libpq, sqlite],
)

# The program with crashes that a test can trigger.
globalstate_crashing = executable(
  'globalstate_crashing',
  files('planted_crashes.c'),
  objects: globalstate_exe.extract_all_objects(recursive: false),
  link_args: ['-Wl,--wrap=gs_script_calls,--wrap=gs_events_apply,--build-id=sha1'],
  include_directories: root_include,
  dependencies: [sheet, runtime, websocket, http, auth, script, backup, split, curl, zlib, sodium],
)

if get_option('b_sanitize') == 'none'
  other_lua = shared_module('other_lua', files('other_lua.c'), c_args: '-D_GNU_SOURCE', dependencies: lua_headers)
endif

# A state for scripts to look into, from JSON.
script_state_lib = static_library(
  'gs_script_state',
  files('script_host.c', 'script_state.c'),
  include_directories: root_include,
  dependencies: [script, crdt],
)
script_state = declare_dependency(link_with: script_state_lib, dependencies: [script, crdt])

test('support_failures', python3, args: [files('test_failures.py'), globalstate_exe], suite: 'integration', timeout: 240)
