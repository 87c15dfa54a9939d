test('excerpts', python3, args: files('test_excerpts.py'), suite: 'tidy')

if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found() and find_program('chromium', required: false).found()
  test('market_sources', python3, suite: 'tidy', timeout: 300,
    args: [files('test_market.py'), globalstate_exe, meson.project_source_root(), meson.current_build_dir() / 'sources', '--sources'])
  test('market', python3, suite: 'browsers', timeout: 900,
    args: [files('test_market.py'), globalstate_exe, meson.project_source_root(), meson.current_build_dir() / 'game'])
elif get_option('b_sanitize') == 'none'
  test('market', unavailable, args: 'npm and Chromium', suite: 'browsers')
  test('market_sources', unavailable, args: 'npm and Chromium', suite: 'tidy')
endif
