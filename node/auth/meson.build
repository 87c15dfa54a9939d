# Tokens and principals. libsodium verifies the node's own tokens, and libcrypto those of an identity provider.
libcrypto = dependency('libcrypto', version: '>=3.0')
auth_lib = static_library(
  'gs_auth',
  files(
    'auth.c',
    'claims.c',
    'deny_list.c',
    'flaw.c',
    'jwks.c',
    'jwt.c',
    'jwt_mint.c',
    'key_file.c',
    'pattern.c',
    'scope.c',
    'signature_cache.c',
    'verifier.c',
    'weakness.c',
    'words.c',
  ),
  include_directories: [public_include, root_include],
  dependencies: [base, crdt, sodium, libcrypto, math],
)
auth = declare_dependency(
  link_with: auth_lib,
  include_directories: root_include,
  dependencies: [base, crdt, sodium, libcrypto, math],
)
