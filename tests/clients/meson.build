subdir('typed')
client_example = executable('client_example', '../../clients/c/example.c', dependencies: client)
executable('client_game_loop', '../../clients/c/game_loop.c', dependencies: client)
client_shell = executable('client_shell', 'shell.c', dependencies: client)
test('client_c', python3, suite: 'integration', timeout: 240, depends: [client_lib, crdt_lib],
  args: [files('test_c.py'), globalstate_exe, client_shell, client_example, get_option('b_sanitize') == 'none' ? meson.project_build_root() : 'none'])
if get_option('b_sanitize') == 'none' and find_program('go', required: false).found()
  test('client_go', python3, suite: 'integration', timeout: 600,
    args: [files('test_go.py'), globalstate_exe, meson.current_build_dir() / 'go'])
elif get_option('b_sanitize') == 'none'
  test('client_go', unavailable, args: 'go', suite: 'integration')
endif
test('client_c_portable', python3, suite: 'unit', timeout: 240, args: files('test_c_portable.py'))
client_async_checks = executable('client_async_checks', 'async_checks.c', dependencies: [client, cmocka])
test('client_c_async', python3, suite: 'integration', timeout: 300,
  args: [files('test_c_async.py'), globalstate_exe, client_async_checks, 'Checks'])
if get_option('b_sanitize') == 'none'
  test('client_c_projects', python3, suite: 'integration', timeout: 600,
    args: [files('test_c_async.py'), globalstate_exe, client_async_checks, 'Projects'])
endif
if get_option('b_sanitize') == 'none' and find_program('npm', required: false).found()
  test('client_typescript', python3, suite: 'integration', timeout: 600,
    args: [files('test_typescript.py'), globalstate_exe, meson.project_source_root() / 'clients' / 'typescript', openapi_document[0], meson.current_build_dir() / 'typescript'])
elif get_option('b_sanitize') == 'none'
  test('client_typescript', unavailable, args: 'npm', suite: 'integration')
endif
if get_option('b_sanitize') == 'none' and find_program('mcs', required: false).found()
  test('client_csharp', python3, suite: 'integration', timeout: 600, args: [files('test_csharp.py'), globalstate_exe])
elif get_option('b_sanitize') == 'none'
  test('client_csharp', unavailable, args: 'mono-mcs', suite: 'integration')
endif
if get_option('b_sanitize') == 'none'
  test('client_dotnet', python3, suite: 'integration', timeout: 900, args: [files('test_dotnet.py'), globalstate_exe])
endif
