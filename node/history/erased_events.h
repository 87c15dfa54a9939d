/* What this region's store still holds of an erased aggregate. Both functions need a reader whose index has caught up.
 * Their errors are GS_EIO, GS_ECORRUPT and GS_ENOMEM. */
#ifndef GS_NODE_HISTORY_ERASED_EVENTS_H
#define GS_NODE_HISTORY_ERASED_EVENTS_H

#include "node/store/history.h"

/* Counts the aggregate's events whose operations are still in the log. It reads each record that has such an event. */
int gs_erased_count_events(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                           uint64_t *ret_count);

/* True once the newest version of the aggregate is checkpointed as erased. */
int gs_erased_is_complete(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id,
                          bool *ret_complete);

#endif
