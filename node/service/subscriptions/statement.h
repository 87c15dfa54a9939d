/* What is stored of a subscription's work: all before its place is done, but for the events that are named here.
 *
 *     place   [cursor, gone, written ms, [[lease, until ms], …], [[origin, lease, attempts, unanswered, due ms, seq,
 * …], …]] parked  [[origin, seq, attempts, parked ms], …]
 *
 * Each is one value that replaces the one before. It is true by itself, so whichever of several is read, nothing is
 * missed. Events of one origin that have the same fate stand together, each `seq` as the distance to the one before:
 * what three workers hold takes a few hundred bytes. */
#ifndef GS_NODE_SUBSCRIPTIONS_STATEMENT_H
#define GS_NODE_SUBSCRIPTIONS_STATEMENT_H

#include "node/service/subscriptions/work.h"

#include <globalstate/codec.h>

struct gs_place_statement {
    struct gs_slice cursor;
    uint64_t gone; /* gs_reach.gone */
    uint64_t written_ms;
};

/* Append canonical values. */
void gs_statement_write_place(const struct gs_place_statement *statement, const struct gs_work *work,
                              struct gs_buffer *out);
void gs_statement_write_parked(const struct gs_work *work, struct gs_buffer *out);

/* Read them into an empty `work`. Where the events are in this region's log is not known yet, nor what they changed:
 * `position` is 0, and there are no keys. The cursor borrows. GS_ECORRUPT, GS_ENOMEM. */
int gs_statement_read_place(struct gs_slice value, struct gs_place_statement *ret_statement, struct gs_work *work);
int gs_statement_read_parked(struct gs_slice value, struct gs_work *work);

/* An origin is stored as hexadecimal text. A malformed one sets the reader's error. */
void gs_statement_write_origin(const gs_origin *origin, struct gs_buffer *out);
gs_origin gs_statement_read_origin(struct gs_reader *reader);

#endif
