# openapi_routes runs with the quick suites: whoever adds a route documents it. The tooling needs npm.
test('openapi_routes', python3, args: [files('routes.py'), http_test_server, openapi_document[0]], suite: 'unit', timeout: 60)
test('openapi_contract', python3, args: [files('test_contract.py'), http_test_server, globalstate_exe], suite: 'integration', timeout: 240)
test('openapi_made_client', python3, args: [files('test_made_client.py'), globalstate_exe], suite: 'integration', timeout: 120)
test('openapi_empty_segments', python3, args: [files('test_empty_segments.py'), globalstate_exe], suite: 'integration', timeout: 120)
test('openapi_game_servers', python3, args: [files('test_game_servers.py'), globalstate_exe], suite: 'integration', timeout: 120)
test('openapi_players', python3, args: [files('test_players.py'), globalstate_exe], suite: 'integration', timeout: 120)
test('openapi_patterns', python3, args: [files('test_patterns.py'), globalstate_exe, get_option('b_sanitize') == 'none' ? [] : '--without-faketime'], suite: 'integration', timeout: 400)
if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found()
  test('openapi_tooling', python3, args: [files('tooling.py'), http_test_server, openapi_document[0], meson.current_build_dir() / 'tools'], suite: 'integration', timeout: 600)
elif get_option('b_sanitize') == 'none'
  test('openapi_tooling', unavailable, args: 'npm', suite: 'integration')
endif
