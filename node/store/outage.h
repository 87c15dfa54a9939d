/* Lets every thread that waits for the database share the stall detection of the store thread (thread/stall.h).
 *
 * A reader alone cannot tell a slow query from a frozen server. A stall alone does not mean that reads fail, because
 * commits may be waiting for a synchronous standby. So a reader gives up if the store has stalled and its own wait has
 * lasted GS_OUTAGE_GRACE_MS. The state is process-wide, and any thread may call the functions. */
#ifndef GS_NODE_STORE_OUTAGE_H
#define GS_NODE_STORE_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

enum { GS_OUTAGE_GRACE_MS = 1000, GS_OUTAGE_CHECK_MS = 100, GS_OUTAGE_STOP_MS = 3000 };

/* Registers the function that reports whether the store hangs. It is called by threads that wait for the database.
 * `context` is borrowed until gs_outage_unwatch returns. */
void gs_outage_watch(bool (*is_stalled)(void *context), void *context);
void gs_outage_unwatch(const void *context);

/* True if the store currently hangs. Always false in a process that has not called gs_outage_watch, such as a
 * command-line tool. */
bool gs_outage_is_detected(void);
/* True if the caller should stop waiting for the database because the store hangs. The wait began at the monotonic time
 * `begun_ms`. Call it every GS_OUTAGE_CHECK_MS. After that long, a call also runs the stall detection, which therefore
 * works even while the event loop is the waiting thread. */
bool gs_outage_ends_wait(uint64_t begun_ms);

/* The process has begun to stop. No region is served until it has ended, so it does not wait long for derived data. */
void gs_outage_begin_stop(void);
/* True if the wait that began at `begun_ms` has delayed a stop for GS_OUTAGE_STOP_MS. */
bool gs_outage_delays_stop(uint64_t begun_ms);

/* A wait that polls in slices looks like progress to the stall detection, which counts how often its thread blocks. So
 * that thread registers a counter, which is odd during such a wait and changes with each one. The counter is borrowed
 * until the calling thread ends. On other threads, gs_outage_begin_wait and gs_outage_end_wait do nothing. */
void gs_outage_count_waits(_Atomic uint64_t *counter);
void gs_outage_begin_wait(void);
void gs_outage_end_wait(void);

#endif
