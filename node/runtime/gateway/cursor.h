/* A cursor is a position in a region's feed that other regions can also resolve.
 *
 *     POSITION.EVENT              before this event of this record of the region's log
 *     POSITION.EVENT.LOG.TOKEN    the same, with a causal token (causal_gate.h) for the events before it
 *
 * LOG is a prefix of the region's own origin, which changes whenever its log may have been replaced. If LOG matches,
 * the position is exact. Otherwise reading continues at the first record with an event that the token does not cover.
 * No event is skipped, but covered events may be repeated.
 *
 * A cursor may carry an *annex*: bytes with which its issuer refines the position. The annex is stored in TOKEN as
 * entries with sequence number 0, which cover no event.
 *
 * Sequence numbers do not distinguish the histories of a fork. Further entries of that kind therefore have a *prefix*
 * for each origin: 24 bits of the hash of the batch with its last covered event, which depends on all earlier batches.
 * Cursors of earlier releases, and those with more than 184 entries, have no prefixes and are not checked. */
#ifndef GS_NODE_SERVE_CURSOR_H
#define GS_NODE_SERVE_CURSOR_H

#include "node/runtime/gateway/causal_gate.h"
#include "node/store/history.h"

struct gs_gateway;
struct gs_located;
struct gs_origin_name;

enum { GS_CURSOR_LOG_SIZE = 4, GS_CURSOR_MAX = GS_CAUSAL_TOKEN_MAX + 64, GS_CURSOR_ANNEX_MAX = 1400 };

struct gs_cursor {
    uint64_t position; /* the position of a record in the log, starting at 1 */
    uint64_t event;
    bool has_cut;
    bool is_displaced; /* gs_cursor_check has found that the position does not fit this log */
    uint8_t log[GS_CURSOR_LOG_SIZE];
    /* the causal token for the events before the cursor, without the entries that encode `annex` */
    struct gs_causal_token cut;
    uint32_t annex_length;
    uint8_t annex[GS_CURSOR_ANNEX_MAX];
};

/* The identity of a log, which distinguishes it from those of other regions and incarnations. */
struct gs_cursor_log {
    uint8_t id[GS_CURSOR_LOG_SIZE];
    const struct gs_origin_name *origins; /* the result of GS_COMMAND_ORIGINS; borrowed */
    uint32_t origin_count;
    struct gs_shard shard;       /* the shard that this log's cursors name in their causal tokens */
    bool is_successor;           /* a split created the shard */
    struct gs_causal_gate *gate; /* translates merged events; borrowed, and may be NULL */
};

/* The prefix of a batch's hash. 0 stands for an unknown one. */
static inline uint32_t gs_cursor_prefix(const gs_hash *hash) {
    return (uint32_t)hash->bytes[0] << 16 | (uint32_t)hash->bytes[1] << 8 | hash->bytes[2];
}

/* Returns the identity of the log of `region`, for writing and resolving cursors. `origins` must include the region's
 * newest origin, and the result borrows it. */
struct gs_cursor_log gs_cursor_log_of(const char *region, const struct gs_origin_name *origins, uint32_t count,
                                      struct gs_gateway *gateway);

/* Parses `text` into `ret_cursor`. Returns false if the text is not a cursor. */
bool gs_cursor_parse(struct gs_slice text, struct gs_cursor *ret_cursor);
/* Returns true if the cursor was issued by neither the gate's shard nor an ancestor. A cursor without a token names no
 * shard. */
bool gs_cursor_is_foreign(struct gs_slice text, const struct gs_causal_gate *gate);
/* Appends the text of a cursor to `out`. `token` is the causal token for the events before the position, or empty if
 * they are unknown. */
void gs_cursor_write(uint64_t position, uint64_t event, const struct gs_cursor_log *log, struct gs_slice token,
                     struct gs_buffer *out);

/* Embeds `annex`, extra bytes that refine a cursor's position, in the causal token for that cursor. If the token would
 * become too long, origins are omitted, so it covers fewer events. Returns GS_ETOOBIG if the annex has more than
 * GS_CURSOR_ANNEX_MAX bytes. */
int gs_cursor_add_annex(struct gs_causal_token *token, struct gs_slice annex);

/* Returns true if the cursor was issued for this log or names no log. Otherwise this region must have all events of the
 * cursor's causal token (`cut`) before it calls gs_cursor_find. */
bool gs_cursor_is_of(const struct gs_cursor *cursor, const struct gs_cursor_log *log);
/* A cursor from another log may count the events of a fork's other history. Unless it also covers the fork's
 * resolution, this moves it back to where the histories part, and returns true. It also replaces merged events with
 * their copies, and returns true if writes may repeat for that reason. Call it before gs_cursor_find. */
bool gs_cursor_rewind(struct gs_cursor *cursor, const struct gs_cursor_log *log, struct gs_history_reader *reader);
/* Compares a prefix with the log. Returns GS_EGONE if another history has the event `seq` here, and GS_EINVAL if the
 * event has not arrived. A removed or damaged record counts as equal. `found` is zeroed, and may receive the record. */
int gs_cursor_check_event(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq, uint32_t prefix,
                          struct gs_located *found);
/* Does that for all prefixes of a cursor; call it after gs_cursor_rewind. A copy of the issuing node has the same LOG,
 * but may have another order of records. If the events do not precede the position, the cursor counts as foreign. */
int gs_cursor_check(struct gs_cursor *cursor, struct gs_history_reader *reader);
/* Finds the position at which to continue in the log of `reader`. Returns GS_EGONE if retention has removed later
 * events, or GS_EINVAL if the cursor is beyond the log's end; other errors are GS_ECORRUPT and GS_EIO. */
int gs_cursor_find(const struct gs_cursor *cursor, const struct gs_cursor_log *log, struct gs_history_reader *reader,
                   uint64_t *ret_position, uint64_t *ret_event);
/* Finds the log position at which a cursor continues, like gs_cursor_find, for a caller that reads only some aggregate
 * types. All events of those types must be retained after the position `floor` (gs_base_floor). The result can precede
 * the log's truncation point, and records of other types may be missing up to that point. */
int gs_cursor_find_above(const struct gs_cursor *cursor, const struct gs_cursor_log *log,
                         struct gs_history_reader *reader, uint64_t floor, uint64_t *ret_position, uint64_t *ret_event);

/* Returns the origin's last sequence number that the token covers, or 0. */
uint64_t gs_causal_token_seq(const struct gs_causal_token *token, const gs_origin *origin);
/* Extends the token to cover the events of `origin` up to `seq`. A new origin is ignored if the token already has
 * GS_CAUSAL_ORIGINS_MAX origins. */
void gs_causal_token_raise(struct gs_causal_token *token, const gs_origin *origin, uint64_t seq, uint32_t prefix);
void gs_causal_token_text(const struct gs_causal_token *token, char ret_text[GS_CAUSAL_TOKEN_MAX + 1]);

#endif
