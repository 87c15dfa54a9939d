test('rpg_rules', python3, args: [files('test_rules.py'), globalstate_exe], suite: 'integration', timeout: 600)
test('rpg_undo', python3, args: [files('test_undo.py'), globalstate_exe], suite: 'integration', timeout: 300)
test('rpg_erasure', python3, args: [files('test_erasure.py'), globalstate_exe], suite: 'integration', timeout: 300)

rpg_copy = meson.current_build_dir() / 'game'
if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found()
  foreach name : ['audit', 'chain', 'readme']
    test('rpg_' + name, python3, args: [files('test_' + name + '.py'), globalstate_exe, rpg_copy],
      suite: 'integration', timeout: 900)
  endforeach
  test('rpg_suspensions', python3, suite: 'integration', timeout: 900,
    args: [files('through_suspensions.py'), globalstate_exe, '--folder', rpg_copy])
  # The faults from which a region recovers quickly.
  test('rpg_faults', python3, suite: 'chaos', timeout: 900,
    args: [files('under_faults.py'), globalstate_exe, '--folder', rpg_copy, '--seconds', '15',
      '--fault=kill', '--fault=hand-over', '--fault=partition', '--fault=partition-from-database'])
elif get_option('b_sanitize') == 'none'
  test('rpg_readme', unavailable, args: 'npm', suite: 'integration')
endif
