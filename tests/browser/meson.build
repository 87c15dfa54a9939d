if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found() and find_program('chromium', required: false).found()
  test('dashboard', python3, suite: 'integration', timeout: 1200,
    args: [files('test_dashboard.py'), globalstate_exe, meson.project_source_root() / 'node' / 'dashboard' / 'page', meson.current_build_dir() / 'tools'])
  test('dashboard_shards', python3, suite: 'integration', timeout: 600,
    args: [files('test_dashboard_shards.py'), globalstate_exe, meson.current_build_dir() / 'tools'])
elif get_option('b_sanitize') == 'none'
  test('dashboard', unavailable, args: 'npm and Chromium', suite: 'integration')
endif
