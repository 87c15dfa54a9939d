/* Finds the entries of a log field that are new to a reader.
 *
 * A position in the log cannot express this, because an entry from another region can arrive after newer ones. The
 * reader therefore gets a token that identifies the last write that it has seen from each origin. Every replica applies
 * the events of an origin in order, so a token is valid in all regions. */
#ifndef GS_CRDT_LOG_SINCE_H
#define GS_CRDT_LOG_SINCE_H

#include "crdt/types/entry_id.h"

/* Appends the JSON member "since": a token with which a reader can later request only the log entries written after
 * this call. Returns 0 or GS_ENOMEM. */
int gs_log_write_token(const union gs_store *store, struct gs_arena *arena, struct gs_buffer *out);
/* Appends the JSON member "entries", with up to `limit` log entries that were appended, restored or updated after
 * `token` was issued. Also appends "since", the next token, and "more" if entries remain. The token "0" selects all
 * entries. `store` may be NULL. Returns 0, GS_EINVAL for a malformed token, or GS_ENOMEM. */
int gs_log_write_since(const struct gs_merged_runs *merges, const union gs_store *store, struct gs_slice token,
                       uint32_t limit, struct gs_arena *arena, struct gs_buffer *out);

#endif
