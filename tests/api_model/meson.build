test('api_model_regressions', python3, suite: 'integration', timeout: 400,
  args: [files('test_api_model.py'), globalstate_failpoints, '--only-regressions'])
test('api_model', python3, suite: 'integration', timeout: 400,
  args: [files('test_api_model.py'), globalstate_failpoints, '--no-regressions'])
test('api_model_growth', python3, suite: 'integration', timeout: 400,
  args: [files('test_api_model.py'), globalstate_failpoints, '--growth', '--no-regressions'])
test('single_node', python3, args: [files('test_single_node.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('canceled_twin', python3, args: [files('test_canceled_twin.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('api_model_scenario', python3, args: files('test_scenario.py'), suite: 'tidy')
