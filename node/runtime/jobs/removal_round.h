/* The blocking steps of one round of the remover (remover.h). A round belongs to one thread at a time. */
#ifndef GS_NODE_RUNTIME_JOBS_REMOVAL_ROUND_H
#define GS_NODE_RUNTIME_JOBS_REMOVAL_ROUND_H

#include "node/history/removal.h"
#include "node/runtime/jobs/remover.h"

enum { GS_ROUND_AGGREGATES = 32 };

/* In the order in which they run, except that GS_STAGE_WRITE returns to GS_STAGE_READ. */
enum gs_removal_stage {
    GS_STAGE_SELECT,  /* thread pool: leaves out the aggregates whose removal is complete */
    GS_STAGE_WRITERS, /* loop: waits for writes that were queued before the erasure */
    GS_STAGE_STATES,  /* runs on the store thread */
    GS_STAGE_PIECES,  /* runs on the store thread */
    GS_STAGE_LEDGER,  /* runs on the store thread */
    GS_STAGE_READ,    /* runs on the thread pool */
    GS_STAGE_WRITE,   /* runs on the store thread */
    GS_STAGE_NOTES,   /* runs on the thread pool */
    GS_STAGE_ASIDES,  /* runs on the thread pool */
    GS_STAGE_SCRUB,   /* runs on the store thread */
    GS_STAGE_REDIS,   /* runs on the loop */
    GS_STAGE_MARK,    /* runs on the store thread */
    GS_STAGE_DONE
};

struct gs_removal_round {
    const struct gs_remover_config *config;
    enum gs_removal_stage stage;
    uint32_t count;
    struct gs_erased_state states[GS_ROUND_AGGREGATES]; /* GS_STAGE_SELECT sets the versions */
    struct gs_removal removals[GS_ROUND_AGGREGATES];
    uint32_t next_state;
    uint64_t ledger_after;
    struct gs_removal_walk walk;
    struct gs_removal_walk next_walk; /* replaces `walk` when `rewrites` are stored */
    struct gs_aside_cursor asides;
    struct gs_buffer rewrites; /* owned */
};

/* Each runs one step of the current stage, and advances the stage when it is finished. After an error, the step can be
 * repeated. The first is for the thread pool, the second for the store thread. */
int gs_removal_round_read(struct gs_removal_round *round);
int gs_removal_round_write(struct gs_removal_round *round, struct gs_store *store);

#endif
