/* The events of a peer's batch: what they claim is checked, then they are applied. */
#ifndef GS_NODE_CORE_RECEIVE_APPLY_H
#define GS_NODE_CORE_RECEIVE_APPLY_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;

/* 0 if a batch's clocks go on from its origin's last (else GS_EFORMAT), and its events claim nothing beyond
 * what their origin had applied (else GS_EOVERCLAIM) … */
int gs_events_check(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events);
/* The same, but for what an operator has released; see held.c. */
int gs_events_admit(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                    const struct gs_event *events);
/* the last of these checks: no delta spends rights of a bounded counter that its origin does not hold (else
 * GS_EOVERSPENT). All cells are there. */
int gs_rights_check(const struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
/* True if the delta may give rights to an origin that did not know of it. */
bool gs_rights_move(const struct gs_delta *delta);
/* True if it does nothing but transfer rights. */
bool gs_rights_only_move(const struct gs_delta *delta);
/* … and applies them. */
int gs_events_apply(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);

#endif
