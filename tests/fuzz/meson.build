# Fuzzing with clang's libFuzzer, where it is installed: a bounded run of each target. run.sh compiles; README.md.
# The number of inputs for each target, which take about ten seconds.
fuzz_targets = {
  'batch': 400000, 'compare': 1000000, 'compress': 90000, 'delta': 60000, 'frames': 4000, 'head': 80000,
  'join': 20000, 'json': 300000, 'jwks': 10000, 'jwt': 60000, 'link': 20000, 'lua_values': 30000, 'member': 60000,
  'message': 200000, 'message_pack': 50000, 'pointer': 400000, 'sealed': 70000, 'sheet': 1000, 'snapshot': 700000,
  'state': 60000, 'used_names': 90000,
}
fuzz_sources = files('fuzz_batch.c', 'fuzz_compare.c', 'fuzz_compress.c', 'fuzz_delta.c', 'fuzz_frames.c', 'fuzz_head.c', 'fuzz_join.c', 'fuzz_json.c', 'fuzz_jwks.c', 'fuzz_jwt.c', 'fuzz_link.c', 'fuzz_lua_values.c', 'fuzz_member.c', 'fuzz_message.c', 'fuzz_message_pack.c', 'fuzz_pointer.c', 'fuzz_sealed.c', 'fuzz_sheet.c', 'fuzz_snapshot.c', 'fuzz_state.c', 'fuzz_used_names.c')
clang = find_program('clang-22', required: false)
fuzzing = clang.found() and get_option('b_sanitize') == 'none' and run_command(
  'sh', '-c', 'echo "int LLVMFuzzerTestOneInput(void); int LLVMFuzzerTestOneInput(void) { return 0; }" | "$1" -fsanitize=fuzzer,address,undefined -x c - -o "$2"',
  'sh', clang, meson.current_build_dir() / 'probe', check: false).returncode() == 0
if fuzzing
  foreach target, runs : fuzz_targets
    test('fuzz_' + target, files('run.sh'), args: [target, meson.current_build_dir(), '0', '-runs=@0@'.format(runs)], suite: 'fuzz', timeout: 300)
  endforeach
elif get_option('b_sanitize') == 'none'
  test('fuzz', unavailable, args: 'clang-22 with libFuzzer', suite: 'fuzz')
endif
