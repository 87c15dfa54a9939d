/* The entries of a log that are new to a reader.
 *
 * A position in the log cannot express this, because an entry from another region can arrive after younger ones. A
 * token therefore holds the last dot that the reader has seen of each origin. Every replica applies the events of an
 * origin in order, so a token is valid in all regions. */
#ifndef GS_CRDT_LOG_SINCE_H
#define GS_CRDT_LOG_SINCE_H

#include "crdt/types/type.h"

/* Appends the JSON member `since`: the token that covers the whole log. 0 or GS_ENOMEM. */
int gs_log_write_token(const union gs_store *store, struct gs_arena *arena, struct gs_buffer *out);
/* Appends `entries`, with up to `limit` entries that were appended, restored or updated after `token`, the next
 * `since`, and `more` if others remain. The token "0" covers nothing. `store` may be NULL. GS_EINVAL: the token is
 * malformed. GS_ENOMEM. */
int gs_log_write_since(const union gs_store *store, struct gs_slice token, uint32_t limit, struct gs_arena *arena,
                       struct gs_buffer *out);

#endif
