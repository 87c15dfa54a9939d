/* The stored format of a subscription's progress. All events before the cursor are acknowledged, except those listed.
 *
 *   place   [cursor, gone, written ms, [[lease, until ms], …],
 *            [[origin, lease, attempts, unanswered, due ms, seq, …], …]]
 *   parked  [[origin, seq, attempts, parked ms], …]
 *
 * Each value replaces the previous one and is self-contained, so no event is missed whichever version is read. Events
 * of one origin with the same delivery state are grouped, and each `seq` is delta-encoded. The leases of three workers
 * therefore take a few hundred bytes. */
#ifndef GS_NODE_SUBSCRIPTIONS_STATEMENT_H
#define GS_NODE_SUBSCRIPTIONS_STATEMENT_H

#include "node/service/subscriptions/work.h"

#include <globalstate/codec.h>

struct gs_place_statement {
    struct gs_slice cursor;
    uint64_t gone; /* as in struct gs_reach */
    uint64_t written_ms;
};

/* gs_statement_write_place appends a subscription's cursor, leases and events in progress to `out`, in their stored
 * format. gs_statement_write_parked does so for its parked events. */
void gs_statement_write_place(const struct gs_place_statement *statement, const struct gs_work *work,
                              struct gs_buffer *out);
void gs_statement_write_parked(const struct gs_work *work, struct gs_buffer *out);

/* gs_statement_read_place parses a subscription's stored progress into an empty `work`, and gs_statement_read_parked
 * adds its parked events. They do not look up the events in the log, so each event's `position` is 0 and it has no
 * `keys`. The cursor borrows from `value`. They return 0 or GS_ECORRUPT. */
int gs_statement_read_place(struct gs_slice value, struct gs_place_statement *ret_statement, struct gs_work *work);
int gs_statement_read_parked(struct gs_slice value, struct gs_work *work);

/* These two functions write and read an origin as hexadecimal text. Reading malformed text sets the reader's error. */
void gs_statement_write_origin(const gs_origin *origin, struct gs_buffer *out);
gs_origin gs_statement_read_origin(struct gs_reader *reader);

#endif
