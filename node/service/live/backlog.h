/* An index by aggregate of the records that live queries have missed. One scan of the log builds it (gs_scan_index),
 * and all queries share it. This header is private to its folder. */
#ifndef GS_NODE_SERVICE_LIVE_BACKLOG_H
#define GS_NODE_SERVICE_LIVE_BACKLOG_H

#include "node/service/live/change.h"

/* Zero-initialize it, and free `facts`. */
struct gs_backlog {
    struct gs_shown facts;
    uint64_t first, last; /* the positions of the indexed records, or 0 */
    uint64_t used_ms;     /* monotonic */
};

/* Adds the record before `first` or after `last`. */
void gs_backlog_add(struct gs_backlog *backlog, const struct gs_journal_record *record);
/* Returns the aggregate's last indexed version, or 0. */
uint64_t gs_backlog_newest(const struct gs_backlog *backlog, uint64_t hash);
/* True if the aggregate's `version` is indexed, and all of its indexed changes are plain (gs_journal_change). */
bool gs_backlog_is_plain(const struct gs_backlog *backlog, uint64_t hash, uint64_t version);
/* Like gs_history_methods.entries, for a descending range. It reads the store unless it has all of the entries. */
int gs_backlog_entries(const struct gs_change_ask *ask, const struct gs_history_range *range,
                       struct gs_history_entry *ret_entries, uint32_t max, uint32_t *ret_count);

#endif
