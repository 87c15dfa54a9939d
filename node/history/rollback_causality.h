/* Determines which of the replayed events the writer of a later event had applied.
 *
 * A batch lists only the dependencies that changed since its writer's previous batch, so the log is searched backward.
 * The search is bounded. Where it gives up, a writer is assumed to have applied the events with earlier timestamps. */
#ifndef GS_NODE_HISTORY_ROLLBACK_CAUSALITY_H
#define GS_NODE_HISTORY_ROLLBACK_CAUSALITY_H

#include "node/history/past.h"
#include "node/history/rollback_supersede.h"

/* Zero-initialize this struct, and free it with gs_causality_close. */
struct gs_causality {
    struct gs_arena arena;
    struct gs_replayed_event *events; /* oldest first; the first one is canceled */
    uint32_t event_count, event_capacity;
    struct gs_dependency *dependencies; /* one for each pair of origins */
    uint32_t dependency_count, dependency_capacity;
    uint64_t first_position;
    size_t bytes_read;
    struct gs_vector seen_events;
    struct gs_buffer seen_stamps;
    struct gs_seen seen;
};

/* Records an event of `record` after it was replayed. The stamps since the previous call count as its writes. 0 or
 * GS_ENOMEM. */
int gs_causality_add(struct gs_causality *causality, const struct gs_past_record *record, const struct gs_delta *delta,
                     const struct gs_replay *replay, bool is_canceled);
/* What the writer of `delta`, an event of `record`, would have seen; NULL if it knew of no canceled event. The result
 * is valid until the next call. 0, GS_ENOMEM or an error of the reader. */
int gs_causality_find(struct gs_causality *causality, struct gs_history_reader *reader,
                      const struct gs_past_record *record, const struct gs_delta *delta,
                      const struct gs_seen **ret_seen);
/* Leaves it empty and reusable. */
void gs_causality_close(struct gs_causality *causality);

#endif
