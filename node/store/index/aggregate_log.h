/* Reads one aggregate's events and states through a history reader, also while the index is being written.
 *
 * It exists because the rows of the SQL tables are rendered before their events are indexed. It hides no erased values.
 * All other readers use node/history. */
#ifndef GS_NODE_STORE_INDEX_AGGREGATE_LOG_H
#define GS_NODE_STORE_INDEX_AGGREGATE_LOG_H

#include "node/store/history.h"

#include <globalstate/aggregate.h>

/* An index entry that the reader does not have yet. */
struct gs_unindexed {
    struct gs_history_entry entry;
    const struct gs_unindexed *previous; /* of the same aggregate, or NULL */
};

/* The caller zeroes it, and sets the first four members, which are borrowed. */
struct gs_aggregate_log {
    struct gs_history_reader *reader;
    struct gs_slice type, id;
    const struct gs_unindexed *newest; /* may be NULL */

    /* The current event and its change to the aggregate. They are valid until the next call. */
    const struct gs_event *event;
    const struct gs_delta *delta;
    struct gs_batch_head head;

    uint64_t position; /* private, like the following members; that of the decoded record, or 0 */
    struct gs_buffer record;
    struct gs_arena arena;
    struct gs_event *events;
};

/* These functions return GS_ENOTFOUND if retention has removed what they need, and the errors of the reader. */

/* Moves to the event that made `version`. */
int gs_aggregate_log_seek(struct gs_aggregate_log *log, uint64_t version);
/* Moves to the event with this id. */
int gs_aggregate_log_find(struct gs_aggregate_log *log, const gs_origin *origin, uint64_t seq);
/* Rebuilds the state of `version`, which the caller frees. */
int gs_aggregate_log_rebuild(struct gs_aggregate_log *log, uint64_t version, struct gs_aggregate **ret_state);
void gs_aggregate_log_close(struct gs_aggregate_log *log);

#endif
