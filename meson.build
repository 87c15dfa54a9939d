project(
  'globalstate', 'c',
  version: files('VERSION'),
  meson_version: '>=1.0.0',
  default_options: ['warning_level=2', 'buildtype=debugoptimized'],
)

cc = meson.get_compiler('c')
if not cc.version().version_compare(cc.get_id() == 'clang' ? '>=22' : '>=16')
  error('Global State needs GCC 16 or Clang 22, but CC selects @0@ @1@.'.format(cc.get_id(), cc.version()))
endif
add_project_arguments(
  '-std=c23', # Debian 12's Meson does not accept this value for c_std.
  cc.get_supported_arguments([
    '-Wconversion', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wvla', '-Wundef', '-Wpointer-arith',
    '-Wformat=2', '-fno-common', '-fstack-protector-strong', '-fno-omit-frame-pointer',
    '-fno-semantic-interposition', # Without it, -fPIC prevents the inlining of any function that is not static.
  ]),
  '-ffp-contract=off', # Fused multiplications would round differently from one architecture to another.
  '-D_XOPEN_SOURCE=700',
  language: 'c',
)
if cc.get_id() == 'clang' # These warnings reject idioms that GCC accepts.
  add_project_arguments(
    '-Wno-enum-compare-conditional', '-Wno-enum-float-conversion', '-Wno-format-nonliteral', '-Wno-format-zero-length',
    '-Wno-missing-field-initializers', '-Wno-missing-format-attribute', '-Wno-string-concatenation',
    '-Wno-string-conversion',
    language: 'c',
  )
endif
if get_option('b_sanitize') != 'none'
  add_project_arguments('-fno-sanitize-recover=all', language: 'c')
endif
if get_option('b_pgo') == 'generate' # See deploy/optimize.sh.
  add_project_arguments('-fprofile-update=atomic', language: 'c')
elif get_option('b_pgo') == 'use' and cc.get_id() == 'gcc'
  # By default, GCC optimizes for size all code that the training omits, and the last 1% of the code that it runs.
  add_project_arguments('-fprofile-partial-training', language: 'c')
  add_project_link_arguments('--param=hot-bb-count-ws-permille=999', language: 'c')
endif
if get_option('tests') and cc.get_linker_id() == 'ld.lld'
  add_project_link_arguments('-Wl,-O0,--threads=1', language: 'c') # Both shorten each of the hundreds of small links.
endif
sanitizer_sources = []
if get_option('b_sanitize') == 'thread'
  sanitizer_sources = files('tests/support/seen_close.c', 'tests/support/seen_longjmp.c')
endif

public_include = include_directories('include')
root_include = include_directories('.')
sodium = dependency('libsodium')
math = cc.find_library('m')

subdir('include/globalstate')
subdir('crdt')
subdir('gossip')
subdir('node')
subdir('clients/c/src')
if get_option('tests')
  subdir('tests')
endif
