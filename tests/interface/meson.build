if get_option('b_sanitize') == 'none'
  interface_args = [files('test_interface.py'), globalstate_exe, meson.project_build_root()]
  test('version', python3, args: interface_args + ['Number', 'Removals', 'Interface.test_formats'], suite: 'tidy', timeout: 120)
  test('interface', python3, args: interface_args + ['Interface.test_api', 'Interface.test_command_line'],
    suite: 'integration', timeout: 120)
  foreach language, tool : {'c': 'clang-22', 'go': 'go', 'csharp': 'mcs', 'typescript': 'npm'}
    cases = ['Interface.test_' + language] + (language == 'c' ? ['Interface.test_c_functions_are_defined'] : [])
    if find_program(tool, required: false).found()
      test('interface_' + language, python3, args: interface_args + cases, depends: [crdt_lib, client_lib],
        suite: 'integration', timeout: 300)
    else
      test('interface_' + language, unavailable, args: tool, suite: 'integration')
    endif
  endforeach
endif
