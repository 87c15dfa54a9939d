generate_sources = files('csharp.c', 'generate.c', 'lua.c', 'model.c', 'names.c', 'output.c', 'typescript.c') + [
  custom_target(
    'generate_support',
    input: files('Support.cs', 'support.lua', 'support.ts', '../../../../deploy/production.env'),
    output: 'support.c',
    command: [find_program('python3'), files('embed.py'), '@OUTPUT@', '@INPUT@'],
  ),
]
