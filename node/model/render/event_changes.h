/* Renders the parts of an event that need no history, for events that are not in the log too. */
#ifndef GS_NODE_MODEL_RENDER_EVENT_CHANGES_H
#define GS_NODE_MODEL_RENDER_EVENT_CHANGES_H

#include "gossip/batch.h"

#include <globalstate/merges.h>

/* Appends the operations of one of the event's deltas. A silent deletion shows only the rights that it spends, because
 * its announcement has shown the `unset`. */
void gs_render_event_ops(const struct gs_merged_runs *merges, const struct gs_event *event,
                         const struct gs_delta *delta, struct gs_buffer *out);
/* Appends [{"aggregateType":…,"aggregateId":…,"ops":[…]}, …], with the operations as history shows them. */
void gs_render_event_changes(const struct gs_merged_runs *merges, const struct gs_event *event, struct gs_buffer *out);
/* Appends the members "data", "metadata" and "dataErased" to an open object. */
void gs_render_event_data(const struct gs_event *event, struct gs_buffer *out);

#endif
