test('runner', python3, args: files('test_runner.py'), suite: 'tidy', timeout: 120)
test('rotation', python3, args: files('test_rotation.py'), suite: 'tidy', timeout: 120)
if get_option('b_sanitize') == 'none'
  test('selection', python3, args: [files('test_selection.py'), meson.project_build_root()], suite: 'tidy', timeout: 120)
endif
test('unprivileged', python3, args: [files('unprivileged.py'), meson.project_build_root()], depends: globalstate_exe,
  suite: 'deploy', timeout: 300)
