# For programs of others: the client's header, and those of the CRDT library.
install_headers('client.h', subdir: 'globalstate')
install_headers(
  'aggregate.h',
  'codec.h',
  'context.h',
  'delta.h',
  'dot.h',
  'entries.h',
  'error.h',
  'fields.h',
  'hlc.h',
  'json.h',
  'json_document.h',
  'leaderboard.h',
  'memory.h',
  'parts.h',
  'rights.h',
  'schema.h',
  'seasons.h',
  'text.h',
  'traits.h',
  subdir: 'globalstate',
)
