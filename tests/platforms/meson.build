# Other systems than the one that runs the tests. Each test downloads and compiles a lot, so only
# `tests/run.sh --platforms` and `--all` run this suite.
test('debian_13', python3, args: [files('test_debian_13.py'), '-v'], suite: 'platforms', timeout: 3600)
test('arm64', python3, args: [files('test_arm64.py'), globalstate_exe, meson.current_build_dir() / 'arm64', '-v'],
  suite: 'platforms', timeout: 900)
test('python_client', python3, args: [files('test_python_client.py'), globalstate_exe, '-v'], suite: 'platforms', timeout: 900)
test('windows', python3, args: [files('test_windows.py'), globalstate_exe, '-v'], suite: 'platforms', timeout: 3600)
test('godot', python3, args: [files('test_godot.py'), globalstate_exe, '-v'], suite: 'platforms', timeout: 1800)
