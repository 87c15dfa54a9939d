test('api_model_regressions', python3, suite: 'integration', timeout: 400,
  args: [files('test_api_model.py'), globalstate_failpoints, '--only-regressions'])
test('api_model', python3, suite: 'integration', timeout: 400,
  args: [files('test_api_model.py'), globalstate_failpoints, '--no-regressions'])
test('api_model_growth', python3, suite: 'integration', timeout: 400,
  args: [files('test_api_model.py'), globalstate_failpoints, '--growth', '--no-regressions'])
test('single_node', python3, args: [files('test_single_node.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('canceled_twin', python3, args: [files('test_canceled_twin.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('repeat_law', python3, args: [files('test_repeat_law.py'), globalstate_exe], suite: 'integration', timeout: 400)
foreach name, options : {'rollback_law': [], 'rollback_law_regions': ['--cluster', '--histories', '1000']}
  test(name, python3, args: [files('test_rollback_law.py'), globalstate_exe] + options, suite: 'integration', timeout: 400)
endforeach
# A PUT with an older base spared a restored amount, and the rollback reported no uncertainty.
test('rollback_law_restored_amount', python3, suite: 'integration',
  args: [files('test_rollback_law.py'), globalstate_exe, '--seed', '581819', '--first', '707', '--histories', '1'])
# A PUT with an empty base inserted concurrently with another region. The twin's order depends on the regions' keys.
test('rollback_law_open_order', python3, suite: 'integration',
  args: [files('test_rollback_law.py'), globalstate_exe, '--cluster', '--seed', '37', '--first', '539', '--histories', '1'])
# Release 0.4 stored wrong rollbacks, which the current program must count correctly.
foreach name, options : {'rollback_law_upgrade': ['--histories', '300'],
                         'rollback_law_upgrade_0_7': ['--histories', '300', '--release', '0.7.0'],
                         'rollback_law_upgrade_0_6': ['--histories', '300', '--release', '0.6.0'],
                         'rollback_law_upgrade_0_5': ['--histories', '300', '--release', '0.5.0'],
                         'rollback_law_upgrade_0_4': ['--histories', '1000', '--release', '0.4.0']}
  test(name, python3, suite: '--release' in options ? 'older' : 'upgrade', timeout: 1800,
    args: [files('test_rollback_law.py'), globalstate_exe, '--upgrade', meson.project_build_root()] + options)
endforeach
test('api_model_scenario', python3, args: files('test_scenario.py'), suite: 'tidy')
