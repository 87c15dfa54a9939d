/* Validates and applies the events of a peer's batch. */
#ifndef GS_NODE_CORE_RECEIVE_APPLY_H
#define GS_NODE_CORE_RECEIVE_APPLY_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;

/* Validates a batch before it is applied. Returns GS_EFORMAT if its timestamps are not later than its origin's previous
 * batch, or if it erases a type that cannot be erased. Returns GS_EOVERCLAIM if an event refers to events that its
 * origin had not applied. Otherwise returns 0 or an error of gs_rights_check or gs_closing_check. */
int gs_events_check(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events);
/* Validates a batch like gs_events_check, but accepts it despite an error if an operator has released it from
 * quarantine and that error may be overridden (gs_held_releasable). */
int gs_events_admit(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events);
/* Validates a batch's use of bounded counter rights. Returns GS_EOVERSPENT if it spends rights that its origin does not
 * hold. Returns GS_ECLOSING if it takes over another origin's rights, or begins or ends a drain, without being entitled
 * to. Otherwise returns 0. Every aggregate that the batch changes must have an entry in core->cells. */
int gs_rights_check(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
/* True if the delta contains a transfer or a grant, which may give rights to another origin. */
bool gs_rights_move(const struct gs_delta *delta);
/* True if the delta only transfers rights. */
bool gs_rights_only_move(const struct gs_delta *delta);
/* Applies the events of a validated batch. */
int gs_events_apply(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);

#endif
