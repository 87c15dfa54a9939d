/* Renders the parts of an event that need no history, for events that are not in the log too. */
#ifndef GS_NODE_MODEL_RENDER_EVENT_CHANGES_H
#define GS_NODE_MODEL_RENDER_EVENT_CHANGES_H

#include "gossip/batch.h"

/* Appends [{"aggregateType":…,"aggregateId":…,"ops":[…]}, …], with the operations as history shows them. */
void gs_render_event_changes(const struct gs_event *event, struct gs_buffer *out);
/* Appends the members "data", "metadata" and "dataErased" to an open object. */
void gs_render_event_data(const struct gs_event *event, struct gs_buffer *out);

#endif
