/* Hashes of what is kept beside the log, the same in every SQL engine. A row's hash covers all of its columns, so that
 * one that was damaged, or put into another's place, is noticed and never served. */
#ifndef GS_NODE_STORE_INDEX_KEPT_HASH_H
#define GS_NODE_STORE_INDEX_KEPT_HASH_H

#include "node/model/keep.h"
#include "node/store/history.h"
#include "node/store/log/base.h"
#include "node/store/log/row.h"

/* Type and id of at most GS_ID_BYTES_MAX bytes each. */
void gs_kept_state_hash(struct gs_slice type, struct gs_slice id, const struct gs_kept_state *state,
                        uint8_t ret_hash[GS_LOG_CHECKSUM_SIZE]);

/* The marks of a kept state, with a check that binds them to it by its hash. */
enum {
    GS_KEPT_MARKS_SIZE = GS_HASH_SIZE + 8 + 1 + 8,
    GS_KEPT_MARKS_WITH_TIMERS = GS_KEPT_MARKS_SIZE + 8 + 4, /* indexed values follow the timers */
    GS_KEPT_MARKS_MAX = GS_KEPT_MARKS_WITH_TIMERS + GS_KEEP_INDEXED_MAX
};
/* Returns their size. */
size_t gs_kept_marks_write(const struct gs_keep_state *state, uint8_t ret_marks[GS_KEPT_MARKS_MAX]);
/* Fills in `state->marks`, whose indexed values borrow from `bytes`. Bytes that are missing or damaged are no marks:
 * the state itself says what they would. */
void gs_kept_marks_read(struct gs_slice bytes, struct gs_keep_state *state);

/* At most three numbers, and bytes. */
void gs_kept_row_hash(const char *personal, const uint64_t *numbers, size_t count, struct gs_slice bytes,
                      uint8_t ret_hash[GS_LOG_CHECKSUM_SIZE]);

/* These verify a row against its stored hash, and pass it to the visitor. Otherwise they return GS_ECORRUPT. The
 * numbers of a checkpoint are its low and its position, which must not exceed the log's `last` one. Those of entries
 * are the journal, last and first. A damaged rewind point is skipped. */
int gs_kept_visit_checkpoint(const struct gs_kept_visitor *visitor, const uint64_t numbers[2], struct gs_slice hash,
                             struct gs_slice core, uint64_t last, struct gs_problem *problem);
int gs_kept_visit_entries(const struct gs_kept_visitor *visitor, const uint64_t numbers[3], struct gs_slice hash,
                          struct gs_slice entries, struct gs_problem *problem);

void gs_base_row_hash(uint64_t position, struct gs_slice body, uint8_t ret_hash[GS_LOG_CHECKSUM_SIZE]);
/* Replaces `*ret_base` with a row of log_base. Returns 0, GS_ECORRUPT or GS_EVERSION. */
int gs_base_row_load(uint64_t position, struct gs_slice hash, struct gs_slice body, struct gs_base *ret_base);

#endif
