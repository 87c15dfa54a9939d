/* Records in an event what its changes do not show of its request (enum gs_event_flag). */
#ifndef GS_NODE_CORE_WRITE_FLAGS_H
#define GS_NODE_CORE_WRITE_FLAGS_H

#include "node/model/commands/write.h"

struct gs_core;

/* Sets the flags of the event that was prepared from `write`, unless a member could not read them. */
void gs_write_set_flags(const struct gs_core *core, const struct gs_write_request *request,
                        const struct gs_write *write, struct gs_event *event);

#endif
