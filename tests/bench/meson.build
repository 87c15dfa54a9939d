# Benchmarks in C: built with everything else, so that they keep compiling; run by hand.
executable('crdt_bench', 'crdt_bench.c', dependencies: [crdt])
bench_load = executable('load', files('load.c', 'load_protocols.c', 'load_run.c'), dependencies: [crdt, meson.get_compiler('c').find_library('m')], c_args: ['-D_GNU_SOURCE'])
executable('compare_bench', files('compare_bench.c'), dependencies: [core, test_batches, sodium], include_directories: root_include)
executable('list_trace', 'list_trace.c', dependencies: [crdt], include_directories: root_include)
executable('catchup_bench', files('catchup_bench.c'), dependencies: [core, store, test_batches, sodium], include_directories: root_include)
executable('finder_bench', files('finder_bench.c'), dependencies: [store, test_batches], include_directories: root_include)
executable('script_bench', files('script_bench.c'), dependencies: script_state, include_directories: root_include)
executable('insight_bench', files('insight_bench.c'), dependencies: [insight, test_batches], include_directories: root_include)
executable('cache_bench', files('cache_bench.c'), dependencies: [runtime], include_directories: root_include)
executable('keys_bench', files('keys_bench.c'), dependencies: [runtime], include_directories: root_include)
executable('frozen_client', 'frozen_client.c', dependencies: client)
executable('peak_client', 'peak_client.c', dependencies: client)

test('sizing', python3, args: [files('sizing.py'), '--check'], suite: 'tidy')

# The benchmark measures only builds without sanitizers.
if get_option('b_sanitize') == 'none'
  test('benchmark', python3, args: [files('test_benchmark.py'), globalstate_exe, bench_load], suite: 'integration', timeout: 300)
  test('benchmark_realistic', python3, args: [files('test_realistic.py'), globalstate_exe, bench_load], suite: 'integration', timeout: 400)
  test('benchmark_width', python3, args: [files('test_width.py'), globalstate_exe], suite: 'integration', timeout: 300)
  # Only `tests/run.sh --all` includes this suite.
  test('rehearsal', python3, args: [files('test_rehearsal.py'), globalstate_exe], suite: 'rehearsal', timeout: 600)
endif
