if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found()
  test('live_foreign', python3, args: [files('foreign.py'), globalstate_exe, meson.current_build_dir() / 'client'], suite: 'integration', timeout: 240)
elif get_option('b_sanitize') == 'none'
  test('live_foreign', unavailable, args: 'npm', suite: 'integration')
endif
