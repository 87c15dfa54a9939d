test('runner', python3, args: files('test_runner.py'), suite: 'tidy', timeout: 120)
