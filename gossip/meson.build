# see HACKING.md
# The pure part: identities, the signed log, messages. It links crdt, libsodium and libzstd only; that no clock, socket or entropy
# is in it is what tests/tidy checks.
zstd = dependency('libzstd', version: '>=1.4')
gossip_lib = static_library(
  'gs_gossip',
  files(
    'ask_message.c',
    'attestation.c',
    'batch_decode.c',
    'batch_head.c',
    'batch_seal.c',
    'batch_write.c',
    'body.c',
    'compare.c',
    'compress.c',
    'event_check.c',
    'event_decode.c',
    'event_encode.c',
    'fork.c',
    'frame.c',
    'handshake.c',
    'identity.c',
    'joint.c',
    'link.c',
    'member.c',
    'member_message.c',
    'message.c',
    'packet.c',
    'record.c',
    'rotation.c',
    'run.c',
    'sealed_read.c',
    'sealed_remove.c',
    'sealed_write.c',
    'snapshot.c',
    'snapshot_sign.c',
    'statement.c',
    'trust.c',
    'vector.c',
    'volatile_message.c',
  ),
  include_directories: root_include,
  dependencies: [crdt, sodium, zstd],
)
gossip = declare_dependency(link_with: gossip_lib, include_directories: root_include, dependencies: [crdt, sodium, zstd])

# Links over TCP: the one part of gossip that knows libuv, kept in a library of its own so that the pure part never links it.
uv = dependency('libuv')
gossip_uv_lib = static_library(
  'gs_gossip_uv',
  files(
    'transport_uv.c',
    'transport_uv_accept.c',
    'transport_uv_address.c',
    'transport_uv_connection.c',
    'transport_uv_learn.c',
    'transport_uv_queue.c',
    'transport_uv_seed.c',
  ),
  include_directories: root_include,
  dependencies: [gossip, uv],
)
gossip_uv = declare_dependency(link_with: gossip_uv_lib, include_directories: root_include, dependencies: [gossip, uv])
