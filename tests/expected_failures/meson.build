test('expected_failures', python3, args: [files('test_expected_failures.py'), globalstate_exe], suite: 'integration',
  timeout: 400)
