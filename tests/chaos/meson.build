# Each judge fails on a corrupted history.
test('chaos_judges', python3, args: files('test_judges.py'), suite: 'tidy', timeout: 120)
test('observer_judges', python3, args: files('test_observer_judges.py'), suite: 'tidy', timeout: 120)

# Workers and copies follow PostgreSQL regions through suspensions, drains, erasures and snapshots.
test('observed', python3, args: [files('observed.py'), globalstate_exe], suite: 'chaos', timeout: 900)

# Sanitizers cannot run with libfaketime.
if get_option('b_sanitize') == 'none'
  test('chaos', files('run.sh'), args: ['--seed', '1', '--seconds', '120', '--program', globalstate_exe],
    suite: 'chaos', timeout: 900)
  # An interrupted run leaves no process, mount or namespace behind.
  test('chaos_interrupted', python3, args: [files('test_interrupted.py'), globalstate_exe], suite: 'chaos', timeout: 400)
endif
