/* Validates and applies the events of a peer's batch. */
#ifndef GS_NODE_CORE_RECEIVE_APPLY_H
#define GS_NODE_CORE_RECEIVE_APPLY_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;

/* Validates a batch. Returns GS_EFORMAT unless its clocks follow its origin's last clock, and GS_EOVERCLAIM if an event
 * refers to events that its origin had not applied. */
int gs_events_check(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events);
/* Like gs_events_check, but makes an exception for batches that an operator has released; see held.c. */
int gs_events_admit(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events);
/* The last step of validation. Returns GS_EOVERSPENT if a delta spends rights that its origin does not hold. The cells
 * of all changes must exist. */
int gs_rights_check(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
/* True if the delta contains a transfer or a grant, which may give rights to another origin. */
bool gs_rights_move(const struct gs_delta *delta);
/* True if the delta only transfers rights. */
bool gs_rights_only_move(const struct gs_delta *delta);
/* Applies the events of a validated batch. */
int gs_events_apply(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);

#endif
