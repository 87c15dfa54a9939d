test('expected_failures', python3, args: [files('test_expected_failures.py'), globalstate_exe], suite: 'integration',
  timeout: 400)
test('expected_failures_slow', python3, args: [files('test_expected_failures.py'), globalstate_exe, '--slow'],
  depends: [simulate, test_erasure, test_expiry_law, test_return_law], suite: 'integration', timeout: 600)
