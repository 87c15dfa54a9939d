/* Deletes damaged checkpointed states for which a newer state of the same aggregate exists.
 *
 * Only point-in-time reads use these rows, so neither startup nor loading an aggregate finds the damage, which would
 * make every backup fail. Without the row, a point-in-time read replays more events. An aggregate's newest state is
 * never deleted.
 *
 * A scan begins shortly after the store was opened, after a load has found damage, and daily. Each gs_sweeper_tick
 * hands one bounded step to the store's thread. */
#ifndef GS_NODE_RUNTIME_REPAIR_SWEEPER_H
#define GS_NODE_RUNTIME_REPAIR_SWEEPER_H

#include "node/store/state_sweep.h"
#include "node/store/thread/store_thread.h"

/* A zeroed value is valid. During a step, the store's thread owns `names`, `next` and `has_more`. */
struct gs_sweeper {
    struct gs_arena names; /* holds the names in `next` */
    struct gs_state_key next;
    bool has_more;
    struct gs_background job;
    uint64_t repeat_mono_ms; /* when to scan again because a load had to rebuild a state, or 0 */
    uint64_t rebuilt;        /* the number of rebuilt states when `repeat_mono_ms` was last set */
};

/* Starts the next step of the scan for damaged checkpointed states, if one is due. Call it several times a second.
 * `rebuilt` is the number of states that the loader has had to rebuild from the log so far. */
void gs_sweeper_tick(struct gs_sweeper *sweeper, struct gs_store_thread *store, uint64_t rebuilt);
/* Frees the sweeper's memory and zeroes the struct. Call it after the store's thread has ended. */
void gs_sweeper_close(struct gs_sweeper *sweeper);

#endif
