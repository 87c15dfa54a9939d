if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found() and find_program('chromium', required: false).found()
  test('dashboard_sources', python3, suite: 'tidy', timeout: 300,
    args: [files('test_sources.py'), meson.project_source_root() / 'node' / 'dashboard' / 'page', meson.current_build_dir() / 'tools'])
  test('dashboard', python3, suite: 'browsers', timeout: 1200,
    args: [files('test_dashboard.py'), globalstate_exe, meson.current_build_dir() / 'tools'])
  test('dashboard_shards', python3, suite: 'browsers', timeout: 600,
    args: [files('test_dashboard_shards.py'), globalstate_exe, meson.current_build_dir() / 'tools'])
  test('dashboard_status', python3, suite: 'browsers', timeout: 900,
    args: [files('test_dashboard_status.py'), globalstate_exe, meson.current_build_dir() / 'tools'])
elif get_option('b_sanitize') == 'none'
  test('dashboard', unavailable, args: 'npm and Chromium', suite: 'browsers')
  test('dashboard_sources', unavailable, args: 'npm and Chromium', suite: 'tidy')
endif
