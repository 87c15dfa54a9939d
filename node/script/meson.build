# Checks and actions, in Lua. Only this folder knows Lua; the core gets function pointers.
lua = dependency('lua5.4', 'lua-5.4', 'lua54', 'lua', version: ['>=5.4', '<5.5'])
script_lib = static_library(
  'gs_script',
  files('language.c', 'pattern.c', 'room.c', 'script.c', 'proxy.c', 'tables.c', 'text.c', 'syntax.c',
    'action.c', 'allocator.c', 'constructors.c', 'context.c', 'diagnostics.c', 'fills.c', 'keys.c', 'lint.c', 'literal.c',
    'lint_keys.c', 'lint_shapes.c', 'outline.c', 'path_lint.c', 'places.c',
    'mistakes.c', 'modules.c', 'sort.c', 'values.c'),
  include_directories: [public_include, root_include],
  dependencies: [crdt, sodium, lua],
)
script = declare_dependency(link_with: script_lib, include_directories: root_include, dependencies: [crdt, sodium, lua])
