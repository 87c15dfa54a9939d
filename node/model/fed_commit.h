/* The one copy of a commit that all followers of the log share (node/store/commit_feed.h). Any thread may read, retain
 * and release it. */
#ifndef GS_NODE_MODEL_FED_COMMIT_H
#define GS_NODE_MODEL_FED_COMMIT_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_fed_commit {
    struct gs_fed_commit *next; /* belongs to the queue of the live streams */
    _Atomic uint32_t references;
    uint32_t count;
    uint64_t position; /* the position of the first record */
    struct gs_slice records;
    struct gs_slice priors; /* the aggregates' versions and vector clocks before the commit (priors.h) */
    bool lacks_priors;
};

/* Returns a copy, including the bytes of the slices, that has one reference. */
struct gs_fed_commit *gs_fed_commit_copy(const struct gs_fed_commit *commit);
size_t gs_fed_commit_bytes(const struct gs_fed_commit *commit);
struct gs_fed_commit *gs_fed_commit_retain(struct gs_fed_commit *commit);
/* `commit` may be NULL. */
void gs_fed_commit_release(struct gs_fed_commit *commit);

#endif
