/* What this region's log still holds of an erased aggregate. */
#ifndef GS_NODE_HISTORY_ERASED_EVENTS_H
#define GS_NODE_HISTORY_ERASED_EVENTS_H

#include "node/store/history.h"

/* Counts the aggregate's events whose operations are still in the log. It reads each record that has an event
 * of the aggregate, and needs a reader whose index has caught up. GS_EIO, GS_ECORRUPT, GS_ENOMEM. */
int gs_erased_count_events(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                           uint64_t *ret_count);

#endif
