/* Detects a store that hangs, as opposed to one that is slow.
 *
 * An operation has stalled when the store's thread has been blocked in it for GS_STALL_MS. The limit allows for:
 * - the node's own work: time does not count while the thread runs or waits for a processor;
 * - size: a commit gets one more millisecond for every GS_STALL_BYTES_PER_MS;
 * - overload: on a machine with too few processors, which a database may share, time counts at down to a third;
 * - a store that is always slow: a commit also gets twice the blocked time of the faster of the last two commits;
 * - a pause of the whole process: one sample counts for GS_STALL_SAMPLE_MS at most.
 * A stall lasts until the store answers an operation.
 *
 * Pure: time and samples are inputs, and the caller provides the lock. */
#ifndef GS_NODE_STORE_THREAD_STALL_H
#define GS_NODE_STORE_THREAD_STALL_H

#include "node/store/thread/thread_sample.h"

#include <stddef.h>

enum {
    GS_STALL_MS = 1200,
    GS_STALL_BACKGROUND_MS = 3000,
    GS_STALL_BYTES_PER_MS = 2000,
    GS_STALL_SAMPLE_MS = 250,
    GS_STALL_SLOWDOWN_MAX = 3
};

enum gs_stall_kind {
    GS_STALL_UNLIMITED, /* no operation, or one that may take any time */
    GS_STALL_COMMIT,
    GS_STALL_PROBE,
    GS_STALL_BACKGROUND /* an operation of many steps: each wait within it may take GS_STALL_BACKGROUND_MS */
};

/* The state of the detector for a hanging store. Zero it before use. */
struct gs_stall {
    bool stalled;
    enum gs_stall_kind kind; /* The kind of the current operation. */
    uint64_t limit_ms, blocked_ms;
    bool sampled; /* The current operation has been sampled, so `sampled_ms` and `waits` are valid. */
    uint64_t sampled_ms, waits;
    uint64_t commits_ms[2]; /* How long the store's thread was blocked in each of the last two commits. */
};

/* Starts timing a store operation. `bytes` is the size of a commit, and 0 for other operations. */
void gs_stall_begin(struct gs_stall *stall, enum gs_stall_kind kind, size_t bytes);
/* Stops timing the current store operation. `answered` is false if it ended because the store was unavailable. */
void gs_stall_end(struct gs_stall *stall, bool answered);
/* Uses a sample of the store thread's scheduler state to decide whether the current operation hangs. Call it several
 * times a second. `now_ms` is monotonic time. */
void gs_stall_sample(struct gs_stall *stall, const struct gs_thread_sample *sample, uint64_t now_ms);

#endif
