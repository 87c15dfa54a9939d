/* Acknowledgments. A node that only receives writes an empty event now and then, so that the other regions learn
 * what it has applied. */
#ifndef GS_NODE_CORE_RECEIVE_ACK_H
#define GS_NODE_CORE_RECEIVE_ACK_H

#include <stdbool.h>
#include <stdint.h>

struct gs_core;
struct gs_update;

/* Adds an acknowledgment to the open batch if one is due. 0 or a failure of the core. */
int gs_ack_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_ack_deadline(const struct gs_core *core);

/* Schedules an acknowledgment. A delay is allowed only if none is scheduled, so that none is postponed. */
void gs_ack_schedule(struct gs_core *core, uint64_t delay_ms);
/* Cancels the scheduled acknowledgment, because a batch of this node now acknowledges everything. */
void gs_ack_note_sealed(struct gs_core *core);
/* True if an acknowledgment is scheduled. */
bool gs_ack_is_scheduled(const struct gs_core *core);

#endif
