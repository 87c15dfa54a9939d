/* Reports fatal signals: SIGSEGV, SIGBUS, SIGILL, SIGFPE and SIGABRT.
 *
 * The handler saves a report in the data directory, waits for the queued log lines, and logs the report. The process
 * then dies by the same signal, within 8 s even if the log or the disk blocks. A stack overflow is reported if the
 * thread has a signal stack. A build with ASan or TSan handles only SIGABRT, so that the sanitizer reports faults. */
#ifndef GS_NODE_BASE_SYSTEM_CRASH_H
#define GS_NODE_BASE_SYSTEM_CRASH_H

#include "node/base/work.h"

#include <signal.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define GS_CRASH_HANDLES_FAULTS 0
#else
#define GS_CRASH_HANDLES_FAULTS 1
#endif

enum { GS_SIGNAL_STACK_SIZE = 64 * 1024 };

struct gs_crash_config {
    const char *version, *commit;        /* static */
    const char *region, *data_directory; /* copied */
    int shard;                           /* negative without shards */
};

/* Installs the handler, and gives the calling thread a signal stack. Call it once, on the main thread, after
 * gs_output_start. It logs and removes the report of the previous run, and returns true if a timer has crashed that. */
bool gs_crash_watch(const struct gs_crash_config *config, struct gs_timer_identity *ret_timer);

/* Aborts because an allocation of `size` > 0 bytes has failed. Before gs_crash_watch, one line replaces the report. */
_Noreturn void gs_crash_out_of_memory(size_t size);

/* Returns all other signals, which a thread may block. The kernel calls no handler for a blocked fault. */
sigset_t gs_crash_blockable_signals(void);

#endif
