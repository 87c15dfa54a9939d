# These suites are long or need the network, and run only with --suite. everyday.py selects among the other tests.
long_suites = ['chaos', 'fuzz', 'image', 'mutants', 'older', 'platforms', 'pods', 'rehearsal', 'spin', 'upgrade']
add_test_setup('everyday', exe_wrapper: [python3, '-m', 'runner.everyday', meson.project_build_root()],
  exclude_suites: long_suites, timeout_multiplier: 3, is_default: true) # the patience of the plain build in shares.py
add_test_setup('direct', exclude_suites: long_suites) # for --gdb and --wrapper

test('runner', python3, args: files('test_runner.py'), suite: 'tidy', timeout: 120)
test('rotation', python3, args: files('test_rotation.py'), suite: 'tidy', timeout: 120)
if get_option('b_sanitize') == 'none'
  test('selection', python3, args: [files('test_selection.py'), meson.project_build_root()], suite: 'tidy', timeout: 120)
  test('everyday', python3, args: [files('test_everyday.py'), meson.project_build_root()], suite: 'tidy', timeout: 120)
endif
test('unprivileged', python3, args: [files('unprivileged.py'), meson.project_build_root()], depends: globalstate_exe,
  suite: 'deploy', timeout: 300)
