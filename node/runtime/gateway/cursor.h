/* Cursors: places in the feed of a region, which mean something in the other regions, too.
 *
 *     POSITION.EVENT              before this event of this record of the region's log
 *     POSITION.EVENT.LOG.TOKEN    … and what the log held up to there, as a causal token (causal_gate.h)
 *
 * LOG is the beginning of the region's own origin, which changes whenever its log may have become another one. Where it
 * is the same, the place is exact. Elsewhere it is before the first record with an event that the token does not stand
 * for: nothing is skipped, and what the token stands for may come again.
 *
 * A cursor may carry an annex: bytes of its issuer, which only refine the place. The annex is stored in TOKEN, as
 * entries with the number 0, which stand for no event. So a node that does not know annexes accepts the cursor. */
#ifndef GS_NODE_SERVE_CURSOR_H
#define GS_NODE_SERVE_CURSOR_H

#include "node/runtime/gateway/causal_gate.h"
#include "node/store/history.h"

struct gs_gateway;
struct gs_origin_name;

enum { GS_CURSOR_LOG_SIZE = 4, GS_CURSOR_MAX = GS_CAUSAL_TOKEN_MAX + 64, GS_CURSOR_ANNEX_MAX = 1400 };

struct gs_cursor {
    uint64_t position; /* from 1 */
    uint64_t event;
    bool has_cut;
    uint8_t log[GS_CURSOR_LOG_SIZE];
    struct gs_causal_token cut; /* without the annex */
    uint32_t annex_length;
    uint8_t annex[GS_CURSOR_ANNEX_MAX];
};

/* What tells a log apart from those of other regions and times. */
struct gs_cursor_log {
    uint8_t id[GS_CURSOR_LOG_SIZE];
    const struct gs_origin_name *origins; /* of GS_COMMAND_ORIGINS; borrowed */
    uint32_t origin_count;
    struct gs_shard shard; /* whose mark the tokens of its cursors have */
};

/* The log of `region`, whose newest origin is among `origins`. */
struct gs_cursor_log gs_cursor_log_of(const char *region, const struct gs_origin_name *origins, uint32_t count,
                                      struct gs_gateway *gateway);

/* False: it is not one. */
bool gs_cursor_parse(struct gs_slice text, struct gs_cursor *ret_cursor);
/* True if the cursor was issued by another shard than `own`. A cursor without a token names no shard. */
bool gs_cursor_is_foreign(struct gs_slice text, struct gs_shard own);
/* `token` empty: it is unknown what the log held. */
void gs_cursor_write(uint64_t position, uint64_t event, const struct gs_cursor_log *log, struct gs_slice token,
                     struct gs_buffer *out);

/* Stores `annex` in a token that is about to be written into a cursor. If the token would become too long, origins are
 * left out, so that it stands for less. GS_ETOOBIG: the annex has more than GS_CURSOR_ANNEX_MAX bytes. */
int gs_cursor_add_annex(struct gs_causal_token *token, struct gs_slice annex);

/* Is it of this log? Else the region must have all that `cut` stands for before it is looked for. */
bool gs_cursor_is_of(const struct gs_cursor *cursor, const struct gs_cursor_log *log);
/* Does it stand for events that no region will ever have, because their origin was closed before them, or because
 * this node has no peer that could send them? Waits for the core. False also where that cannot be told now. */
bool gs_cursor_is_lost(const struct gs_cursor *cursor, struct gs_gateway *gateway);
/* Where to go on in the log of `reader`. GS_EGONE: some of what comes next is no longer kept; GS_EINVAL: it lies after
 * the log's end; GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_cursor_find(const struct gs_cursor *cursor, const struct gs_cursor_log *log, struct gs_history_reader *reader,
                   uint64_t *ret_position, uint64_t *ret_event);
/* The same for a reader of some types, whose events are all retained after the record at `floor` (gs_base_floor).
 * Records from the result up to the log's base may be missing. */
int gs_cursor_find_above(const struct gs_cursor *cursor, const struct gs_cursor_log *log,
                         struct gs_history_reader *reader, uint64_t floor, uint64_t *ret_position, uint64_t *ret_event);

/* What the token has of an origin; 0: nothing. */
uint64_t gs_causal_token_seq(const struct gs_causal_token *token, const gs_origin *origin);
/* It has this, too, from now on; one origin more than GS_CAUSAL_ORIGINS_MAX is left out. */
void gs_causal_token_raise(struct gs_causal_token *token, const gs_origin *origin, uint64_t seq);
void gs_causal_token_text(const struct gs_causal_token *token, char ret_text[GS_CAUSAL_TOKEN_MAX + 1]);

#endif
