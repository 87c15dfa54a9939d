/* Holds the log of a newer backup in a temporary file, and continues the log of an older backup with it. Memory use is
 * bounded. The functions return 0, GS_EIO, GS_ECORRUPT or an error of the store. */
#ifndef GS_NODE_BACKUP_SAVED_LOG_H
#define GS_NODE_BACKUP_SAVED_LOG_H

#include "node/backup/point_in_time.h"

#include <stdio.h>

/* Zero-initialize it, and close it also after an error. */
struct gs_saved_log {
    FILE *file;
    struct gs_vector base; /* the heads after which the log is complete */
    struct gs_log_extent extent;
};

/* Saves all records of `store`. The file has no name in `folder`. */
int gs_saved_log_fill(struct gs_saved_log *log, const char *folder, struct gs_store *store);
/* Finds out whether the saved log continues one that ends at `heads`, without a gap. The batches' hash chains prove
 * that both logs then have the same history up to there. */
int gs_saved_log_continues(struct gs_saved_log *log, const struct gs_vector *heads, bool *ret_continues);
/* Appends the records up to `at_ms` that continue the log of `store`, and advances `heads`, where that log ends. From
 * the records that `store` has, it removes the event data that has been erased in the saved log, because no event
 * records such an erasure. */
int gs_saved_log_apply(struct gs_saved_log *log, uint64_t at_ms, struct gs_vector *heads, struct gs_store *store);
void gs_saved_log_close(struct gs_saved_log *log);

#endif
