/* Determines, for each event that a rollback replays, which earlier events its region had applied when it wrote the
 * event.
 *
 * A batch lists only the dependencies that changed since its writer's previous batch, so the log is searched backward.
 * If the search reaches its size limit, the writer is assumed to have applied all events with earlier timestamps. */
#ifndef GS_NODE_HISTORY_ROLLBACK_CAUSALITY_H
#define GS_NODE_HISTORY_ROLLBACK_CAUSALITY_H

#include "node/history/past.h"
#include "node/history/rollback_supersede.h"

/* The events that a rollback has replayed, and their causal dependencies. Zero-initialize this struct, and free it with
 * gs_causality_close. */
struct gs_causality {
    struct gs_arena arena;
    struct gs_replayed_event *events; /* the replayed events in order, beginning with a canceled one */
    uint32_t event_count, event_capacity;
    struct gs_dependency *dependencies; /* for each pair of origins, how many events of one the other had applied */
    uint32_t dependency_count, dependency_capacity;
    uint64_t first_position;
    size_t bytes_read;
    struct gs_vector seen_events;
    struct gs_buffer seen_stamps;
    struct gs_seen seen;
};

/* Records that `delta`, an event of `record`, was replayed. Synthetic corrections to the replay (gs_replay_stamp) since
 * the previous call count as part of this event. Returns 0 or GS_ENOMEM. */
int gs_causality_add(struct gs_causality *causality, const struct gs_past_record *record, const struct gs_delta *delta,
                     const struct gs_replay *replay, bool is_canceled);
/* Finds the replayed events that a region had applied when it wrote `delta`, an event of `record`. `*ret_seen`
 * describes them until the next call, or is NULL if none of them is canceled. Returns 0, GS_ENOMEM or an error of the
 * reader. */
int gs_causality_find(struct gs_causality *causality, struct gs_history_reader *reader,
                      const struct gs_past_record *record, const struct gs_delta *delta,
                      const struct gs_seen **ret_seen);
/* Frees the memory of `causality`, and leaves it empty and reusable. */
void gs_causality_close(struct gs_causality *causality);

#endif
