/* Deletes checkpointed states that are damaged and have a newer state after them.
 *
 * Only reads of the past use these rows, so neither a start nor a load finds their damage, which would make every
 * backup fail. Without the row, such a read replays more events. An aggregate's newest state is never deleted.
 *
 * A pass begins shortly after the store was opened, after a load has found damage, and daily. Each tick hands one
 * bounded step to the store's thread. */
#ifndef GS_NODE_RUNTIME_REPAIR_SWEEPER_H
#define GS_NODE_RUNTIME_REPAIR_SWEEPER_H

#include "node/store/state_sweep.h"
#include "node/store/thread/store_thread.h"

/* A zeroed value is valid. While `is_working`, the store's thread owns `names`, `next` and `has_more`. */
struct gs_sweeper {
    struct gs_arena names; /* holds the names in `next` */
    struct gs_state_key next;
    bool has_more;
    bool is_working;
    uint64_t due_mono_ms;
    uint64_t repeat_mono_ms; /* when the pass that follows a rebuilt state is due, or 0 */
    uint64_t rebuilt;        /* the count for which that pass was scheduled */
};

/* Call it several times a second. `rebuilt` counts the states that loads had to rebuild. */
void gs_sweeper_tick(struct gs_sweeper *sweeper, struct gs_store_thread *store, uint64_t rebuilt);
/* Call it when the store's thread has closed. It leaves a zeroed value. */
void gs_sweeper_close(struct gs_sweeper *sweeper);

#endif
