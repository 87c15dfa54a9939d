/* The events that an origin has written again after a suspension (node/core/origins/merged.h). The API shows such a
 * copy under the id of its original. */
#ifndef GS_NODE_MODEL_MERGED_RUNS_H
#define GS_NODE_MODEL_MERGED_RUNS_H

#include <globalstate/dot.h>

/* Such events take an aggregate past the versions that included a listed write. */
#define GS_SKIP_EVENT_TYPE "gs.version.skipped"

/* The merging origin's events from `copy_seq` on stand for `count` events of `origin`. */
struct gs_merged_run {
    gs_origin origin;
    uint64_t first_seq, count, copy_seq;
};

struct gs_merged_runs {
    const struct gs_merged_run *items; /* borrowed */
    uint32_t count;
    uint64_t applied_seq; /* of the merging origin, which may have ended before its last copy */
};

/* Replaces an event of the merging origin with its original, if it has one. */
void gs_merged_runs_to_original(const struct gs_merged_runs *runs, gs_origin *origin, uint64_t *seq);
/* Returns the seq that the runs give the event's copy, whether or not that is applied; or 0. */
uint64_t gs_merged_runs_find_copy(const struct gs_merged_runs *runs, const gs_origin *origin, uint64_t seq);

#endif
