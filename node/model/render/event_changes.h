/* Renders the parts of an event that need no history, for events that are not in the log too. */
#ifndef GS_NODE_MODEL_RENDER_EVENT_CHANGES_H
#define GS_NODE_MODEL_RENDER_EVENT_CHANGES_H

#include "gossip/batch.h"

#include <globalstate/merges.h>

/* True for the announcement of an expiry. The second function excludes those of types with "expiry":"confirmed". */
bool gs_event_announces_expiry(const struct gs_event *event);
bool gs_event_reports_announcement(const struct gs_event *event);

/* Appends the operations of one of the event's deltas. A silent deletion shows only the rights that it spends, because
 * its announcement has shown the `unset`. node/store/index/published_ops.h corrects the result for copies. */
void gs_render_event_ops(const struct gs_merged_runs *merges, const struct gs_event *event,
                         const struct gs_delta *delta, struct gs_buffer *out);
/* Appends [{"aggregateType":…,"aggregateId":…,"ops":[…]}, …], with the operations as history shows them. */
void gs_render_event_changes(const struct gs_merged_runs *merges, const struct gs_event *event, struct gs_buffer *out);
/* Appends the members "data", "metadata" and "dataErased" to an open object. */
void gs_render_event_data(const struct gs_event *event, struct gs_buffer *out);

#endif
