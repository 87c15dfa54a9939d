test('api_model', python3, args: [files('test_api_model.py'), globalstate_exe], suite: 'integration', timeout: 400)
