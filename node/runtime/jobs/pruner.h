/* Deletes the checkpointed states of foreign aggregates after a split, and their rows in the reporting tables. The log
 * and its history index are unchanged.
 *
 * The pruner works in short steps on the store's thread, between commits, and uses a bounded part of that thread's
 * time. It stores no progress: each recovery reads the keys of all states anyway, and reports whether foreign ones
 * remain (node/core/log/foreign_rows.h). States are therefore deleted last. */
#ifndef GS_NODE_RUNTIME_JOBS_PRUNER_H
#define GS_NODE_RUNTIME_JOBS_PRUNER_H

#include "node/store/state_sweep.h"
#include "node/store/thread/store_thread.h"

struct gs_core;

/* The part of the pruner that the store's thread owns during a step. */
struct gs_prune_scan {
    struct gs_shard own;
    uint64_t cursor; /* of `prepare_pruning` */
    bool is_prepared, states_done;
    bool has_loose_pieces;
    struct gs_arena names; /* holds the names in `next` */
    struct gs_state_key next;
    uint32_t step_rows; /* the most states that the next step deletes */
    uint64_t deleted;
};

/* A zeroed value is valid. */
struct gs_pruner {
    enum { GS_PRUNER_NEW, GS_PRUNER_WAITING, GS_PRUNER_DELETING, GS_PRUNER_DONE } phase;
    struct gs_prune_scan scan;
    struct gs_background job;
    uint64_t pause_mono_ms; /* when the current run of steps ends */
};

/* Starts the next run of steps, if one is due. Call it several times a second. */
void gs_pruner_tick(struct gs_pruner *pruner, struct gs_store_thread *store, const struct gs_core *core);
/* True while the store of `core` may have foreign rows. */
bool gs_pruner_is_pending(const struct gs_pruner *pruner, const struct gs_core *core);
/* Frees the pruner's memory and zeroes the struct. Call it after the store's thread has ended. */
void gs_pruner_close(struct gs_pruner *pruner);

#endif
