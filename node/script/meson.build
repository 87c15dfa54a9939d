# Checks and actions, in Lua. Only this folder knows Lua; the core gets function pointers.
lua = dependency('lua5.4', 'lua-5.4', 'lua54', 'lua', version: ['>=5.4', '<5.5'])
lua_headers = lua.partial_dependency(compile_args: true, includes: true)
script_lib = static_library(
  'gs_script',
  files(
    'action.c',
    'allocator.c',
    'constructors.c',
    'context.c',
    'diagnostics.c',
    'fills.c',
    'keys.c',
    'keys_own.c',
    'language.c',
    'literal.c',
    'mistakes.c',
    'modules.c',
    'pattern.c',
    'places.c',
    'proxy.c',
    'room.c',
    'script.c',
    'sort.c',
    'syntax.c',
    'tables.c',
    'text.c',
    'values.c',
    'analysis/facts.c',
    'analysis/lint.c',
    'analysis/lint_conversions.c',
    'analysis/lint_keys.c',
    'analysis/lint_shapes.c',
    'analysis/outline.c',
    'analysis/path_lint.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [crdt, sodium, lua_headers],
)
script = declare_dependency(link_with: script_lib, include_directories: root_include, dependencies: [crdt, sodium, lua])
# The installed program contains Lua if its archive links. `static: true` would also select the archive of libm.
lua_archive = lua.get_variable(pkgconfig: 'libdir', default_value: '') / 'lib' + lua.name() + '.a'
static_lua = declare_dependency(link_args: [lua_archive, '-lm'], dependencies: lua_headers)
has_static_lua = cc.links('#include <lauxlib.h>\nint main(void) { return !luaL_newstate(); }', dependencies: [lua_headers, static_lua], name: 'static Lua')
installed_script = declare_dependency(link_with: script_lib, include_directories: root_include, dependencies: [crdt, sodium, has_static_lua ? static_lua : lua])
