/* Reads one aggregate's events and states through a history reader, also while the index is being written.
 *
 * It exists because the rows of the SQL tables are rendered before their events are indexed. It hides no erased values.
 * Readers that show values use node/history. */
#ifndef GS_NODE_STORE_INDEX_AGGREGATE_LOG_H
#define GS_NODE_STORE_INDEX_AGGREGATE_LOG_H

#include "node/store/history.h"

#include <globalstate/aggregate.h>

/* An index entry that the reader does not have yet. */
struct gs_unindexed {
    struct gs_history_entry entry;
    const struct gs_unindexed *previous; /* of the same aggregate, or NULL */
};

/* A rebuild can read GS_KEEP_SPACING records, and a smaller cache would evict each before the next rebuild needs it. */
enum { GS_DECODED_RECORDS = 320, GS_DECODED_BYTES_MAX = 1024 * 1024, GS_DECODED_TOTAL_MAX = 8 * 1024 * 1024 };

/* Recently used records, because many aggregates expire in the same batches. Zero-initialize it, and clear it before
 * the reader's transaction ends. Of the records above GS_DECODED_BYTES_MAX, it holds only one. */
struct gs_decoded_records {
    struct gs_decoded_record {
        uint64_t position; /* 0 if the slot is empty */
        struct gs_buffer bytes;
        struct gs_arena arena;
        struct gs_batch_head head;
        struct gs_event *events;
    } slots[GS_DECODED_RECORDS + 1];
    uint32_t next; /* the slot to replace */
};

void gs_decoded_records_clear(struct gs_decoded_records *records);

/* The caller sets the first five members, which are borrowed. */
struct gs_aggregate_log {
    struct gs_history_reader *reader;
    struct gs_decoded_records *records;
    struct gs_slice type, id;
    const struct gs_unindexed *newest; /* may be NULL */

    /* The current event, its batch, and its change to the aggregate. They are valid until the next call. */
    const struct gs_event *event;
    const struct gs_batch_head *head;
    const struct gs_delta *delta;
};

/* These functions return GS_ENOTFOUND if retention has removed what they need, and the errors of the reader. */

/* Moves to the event that made `version`. */
int gs_aggregate_log_seek(struct gs_aggregate_log *log, uint64_t version);
/* Moves to the event with this id. */
int gs_aggregate_log_find(struct gs_aggregate_log *log, const gs_origin *origin, uint64_t seq);
/* Rebuilds the state of `version`, which the caller frees. */
int gs_aggregate_log_rebuild(struct gs_aggregate_log *log, uint64_t version, struct gs_aggregate **ret_state);

#endif
