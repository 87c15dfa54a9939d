/* Writes acknowledgments. If a node receives events but has none of its own to write, it occasionally writes an empty
 * event, so that the other regions learn what it has applied. */
#ifndef GS_NODE_CORE_RECEIVE_ACK_H
#define GS_NODE_CORE_RECEIVE_ACK_H

#include <stdbool.h>
#include <stdint.h>

struct gs_batch_head;
struct gs_core;
struct gs_event;
struct gs_update;

/* Writes an acknowledgment if one is due: an empty event that shows other regions what this node has applied. Returns 0
 * or an error that is fatal to the core. */
int gs_ack_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_ack_deadline(const struct gs_core *core);

/* Records a batch that a start replays. */
void gs_ack_note_replayed(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
/* Schedules the acknowledgment that the previous run still owed. Call it if the node continues its incarnation. */
void gs_ack_start(struct gs_core *core);
/* True if other regions wait for the acknowledgment of this batch, which is then more than an acknowledgment itself. */
bool gs_ack_is_needed(const struct gs_batch_head *head, const struct gs_event *events);

/* Schedules an empty event that acknowledges the applied batches, in `delay_ms`. If one is already scheduled,
 * `delay_ms` must be 0, so that it is never postponed. */
void gs_ack_schedule(struct gs_core *core, uint64_t delay_ms);
/* Cancels the scheduled acknowledgment. Call when this node has signed a batch, whose dependencies already show what
 * the node has applied. */
void gs_ack_note_sealed(struct gs_core *core);
/* True if an acknowledgment is scheduled. */
bool gs_ack_is_scheduled(const struct gs_core *core);

#endif
