test('spin', python3, args: files('test_model.py'), suite: 'spin', timeout: 600)
