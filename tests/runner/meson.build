test('runner', python3, args: files('test_runner.py'), suite: 'tidy', timeout: 120)
test('unprivileged', python3, args: [files('unprivileged.py'), meson.project_build_root()], depends: globalstate_exe,
  suite: 'deploy', timeout: 300)
