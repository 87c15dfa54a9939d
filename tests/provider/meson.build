if find_program('npm', required: false).found()
  test('provider', python3, args: [files('test_provider.py'), globalstate_exe], suite: 'integration', timeout: 400)
  test('provider_table', python3, args: [files('test_table.py'), globalstate_exe], suite: 'integration', timeout: 400)
  test('provider_guests', python3, args: [files('test_guests.py'), globalstate_exe], suite: 'integration', timeout: 400)
else
  test('provider', unavailable, args: 'npm', suite: 'integration')
endif
