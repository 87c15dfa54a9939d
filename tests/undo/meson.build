test('undo_differences', python3, args: [files('test_differences.py'), globalstate_exe], suite: 'integration', timeout: 120)
test('follow_law', python3, args: [files('test_follow_law.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('uncertain_places', python3, args: [files('test_places.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('search_memory', python3, args: [files('test_search_memory.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('follow_regions', python3, suite: 'integration', timeout: 600,
  args: [files('test_follow_regions.py'), globalstate_exe, '--economies', '4'])
test('undo_report', python3, args: [files('test_command_report.py'), globalstate_exe], suite: 'integration', timeout: 400)
test('follow_rounds', python3, args: [files('test_follow_rounds.py'), globalstate_exe], suite: 'integration', timeout: 400)
