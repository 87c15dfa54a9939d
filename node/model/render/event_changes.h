/* Renders the changes of an event that is not in the log, for the dry run of an action. */
#ifndef GS_NODE_MODEL_RENDER_EVENT_CHANGES_H
#define GS_NODE_MODEL_RENDER_EVENT_CHANGES_H

#include "gossip/batch.h"

/* Appends [{"aggregateType":…,"aggregateId":…,"ops":[…]}, …], with the operations as history shows them. */
void gs_render_event_changes(const struct gs_event *event, struct gs_buffer *out);

#endif
