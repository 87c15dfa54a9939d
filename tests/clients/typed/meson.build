test('typed_command', python3, suite: 'integration', timeout: 300, args: [files('test_command.py'), globalstate_exe])
if get_option('b_sanitize') == 'none'
  typed_output = [files('test_output.py'), globalstate_exe, meson.current_build_dir() / '..' / 'typescript' / 'package']
  foreach name, needs : {'TypeScript': ['npm', 'npm'], 'Mono': ['mcs', 'mono-mcs']}
    if find_program(needs[0], required: false).found()
      test('typed_' + name.to_lower(), python3, suite: 'integration', timeout: 600, args: typed_output + [name])
    else
      test('typed_' + name.to_lower(), unavailable, args: needs[1], suite: 'integration')
    endif
  endforeach
  # Debian has no package of the .NET SDK, so it is optional.
  if find_program('dotnet', required: false).found()
    test('typed_dotnet', python3, suite: 'integration', timeout: 600, args: typed_output + ['Dotnet'])
  endif
endif
