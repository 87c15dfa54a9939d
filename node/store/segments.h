/* Moves old log records into compressed segments. Only the compact layout of PostgreSQL has segments
 * (postgres/compact/README.md). No other method of a store shows whether a record is in one. */
#ifndef GS_NODE_STORE_SEGMENTS_H
#define GS_NODE_STORE_SEGMENTS_H

#include "node/store/store.h"

enum gs_segments_scope {
    GS_SEGMENTS_DUE, /* indexed records that are old enough and fill a segment */
    GS_SEGMENTS_ALL
};

struct gs_segment_step {
    bool has_segments; /* false: this store never has any */
    bool more;         /* the call has done something, and there may be more to do */
    uint64_t position; /* up to which the log has been dealt with */
};

/* Writes at most one segment, atomically. Call it on the thread that calls `project`; other methods may run at the same
 * time. A damaged row stays as it is, and sets `met_damage`. Errors are reported as the job `log_segments`, and with
 * GS_SEGMENTS_ALL also in `store->trouble`. GS_ESTORE (may be tried again), GS_ECORRUPT, GS_ETOOBIG. */
int gs_store_write_segment(struct gs_store *store, enum gs_segments_scope scope, struct gs_segment_step *ret_step);

#endif
