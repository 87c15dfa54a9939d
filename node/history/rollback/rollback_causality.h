/* Determines from the log whether the writer of one event had applied another.
 *
 * A batch lists only the dependencies that changed since its writer's previous batch, so the writer's batches are
 * searched. Results are cached for each pair of origins, and cost least for events in ascending order. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_CAUSALITY_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_CAUSALITY_H

#include "node/history/past.h"

struct gs_logged {
    gs_origin origin;
    uint64_t seq;
    uint64_t position; /* of the event's record */
};

/* The caller zeroes this struct, and sets `past`, which is borrowed. */
struct gs_causality {
    const struct gs_past *past;
    bool has_assumed; /* a search reached its size limit, or a batch that retention has removed */
    struct gs_dependency *dependencies;
    uint32_t count, capacity;
    size_t bytes_read;
    struct gs_buffer bytes;
};

/* Returns 1 if the writer of `event` had applied `earlier`, or if that must be assumed; 0 if it had not; or an error
 * of the reader. `earlier` precedes `event` in the log. Its position may be 0 for unknown, and it then counts as
 * applied if retention has reached it. */
int gs_causality_has_seen(struct gs_causality *causality, const struct gs_logged *event, struct gs_logged earlier);
/* True if the searches have reached their size limit. With `bytes_read` set to 0, they continue where they stopped. */
bool gs_causality_is_exhausted(const struct gs_causality *causality);
void gs_causality_close(struct gs_causality *causality);

#endif
