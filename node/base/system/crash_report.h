/* The text of a crash report, and the file that carries it to the next start. Only gs_crash_report_take is not
 * async-signal-safe. One thread at a time may call these functions. */
#ifndef GS_NODE_BASE_SYSTEM_CRASH_REPORT_H
#define GS_NODE_BASE_SYSTEM_CRASH_REPORT_H

#include "node/base/work.h"

enum { GS_CRASH_FRAMES_MAX = 48 };

struct gs_crash_report {
    const char *version, *commit, *region;
    int shard; /* negative without shards */
    const char *signal;
    bool is_sent;        /* by another process */
    size_t failed_bytes; /* of the allocation whose failure caused the crash, or 0 */
    const char *thread;
    const struct gs_work *work;
    uintptr_t frames[GS_CRASH_FRAMES_MAX]; /* the innermost first */
    size_t frame_count;
};

/* Replaces the file at `path`. A failure is ignored. */
void gs_crash_report_save(const struct gs_crash_report *report, const char *path);
/* Writes the log event `crash` to standard error, in one call that can block. */
void gs_crash_report_log(const struct gs_crash_report *report);
/* Logs a saved report as the event `previous_crash`, and removes its file. Returns true if a timer was in progress. */
bool gs_crash_report_take(const char *path, struct gs_timer_identity *ret_timer);

#endif
