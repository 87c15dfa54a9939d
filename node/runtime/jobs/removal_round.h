/* The blocking steps that remove the values of erased aggregates from disk (remover.h). One *round* takes up to
 * GS_ROUND_AGGREGATES aggregates through all stages. Only one thread at a time may use a round. */
#ifndef GS_NODE_RUNTIME_JOBS_REMOVAL_ROUND_H
#define GS_NODE_RUNTIME_JOBS_REMOVAL_ROUND_H

#include "node/history/removal.h"
#include "node/runtime/jobs/remover.h"

enum { GS_ROUND_AGGREGATES = GS_REMOVAL_AGGREGATES_MAX };

/* The stages of removing erased aggregates' values. They run in this order, except that GS_STAGE_WRITE returns to
 * GS_STAGE_READ. */
enum gs_removal_stage {
    GS_STAGE_SELECT,  /* skips the aggregates whose removal is complete (thread pool) */
    GS_STAGE_WRITERS, /* waits for writes that were queued before the erasure (event loop) */
    GS_STAGE_STATES,  /* deletes the aggregates' older checkpointed states (store thread) */
    GS_STAGE_PIECES,  /* deletes stored chunks that no checkpointed state uses (store thread) */
    GS_STAGE_LEDGER,  /* empties the aggregates' entries in the conflict ledger (store thread) */
    GS_STAGE_READ,    /* reads log records, and prepares copies without the erased values (thread pool) */
    GS_STAGE_WRITE,   /* replaces log records with copies that lack the erased values (store thread) */
    GS_STAGE_NOTES,   /* removes the erased values from the notes of dropped fork branches (store thread) */
    GS_STAGE_ASIDES,  /* removes the erased values from logs that were set aside (thread pool) */
    GS_STAGE_SCRUB,   /* makes the database overwrite leftover copies of the values (store thread) */
    GS_STAGE_REDIS,   /* overwrites the aggregates' entries in Redis (event loop) */
    GS_STAGE_MARK,    /* records that the removal is complete (store thread) */
    GS_STAGE_DONE
};

struct gs_removal_round {
    const struct gs_remover_config *config;
    enum gs_removal_stage stage;
    uint32_t count;
    struct gs_erased_state states[GS_ROUND_AGGREGATES]; /* the erased aggregates; GS_STAGE_SELECT sets their versions */
    struct gs_removal removals[GS_ROUND_AGGREGATES];
    uint32_t next_state;
    uint64_t ledger_after;
    struct gs_removal_walk walk;
    struct gs_removal_walk next_walk; /* the scan position that replaces `walk` once `rewrites` are stored */
    struct gs_aside_cursor asides;
    struct gs_buffer rewrites; /* the replacement log records, without the erased values; owned */
    struct gs_problem problem; /* why the last step failed; the detail may be empty */
};

/* Each function runs one step of round->stage, and advances the stage when it is finished. After an error, the step can
 * be repeated. Call gs_removal_round_read on the thread pool, and gs_removal_round_write on the store thread. */
int gs_removal_round_read(struct gs_removal_round *round);
int gs_removal_round_write(struct gs_removal_round *round, struct gs_store *store);

#endif
