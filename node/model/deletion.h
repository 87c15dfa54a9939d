/* Inspects the states and changes of an expiry, and predicts the state after the deletion. */
#ifndef GS_NODE_MODEL_DELETION_H
#define GS_NODE_MODEL_DELETION_H

#include <globalstate/aggregate.h>

/* True if the aggregate exists, and not only for the rights of removed bounded counters. It may be hidden. */
bool gs_aggregate_has_data(const struct gs_aggregate *state);
/* The time whose announcement hides the state, and the time that a change sets or announces. Both functions return 0
 * if there is none, and 1 for the time 0. */
uint64_t gs_aggregate_announced_ms(const struct gs_aggregate *state);
uint64_t gs_change_expiry_ms(const struct gs_change *change);
/* True for the change of an `expire` operation. */
bool gs_change_sets_or_cancels_expiry(const struct gs_change *change);
bool gs_delta_supersedes(const struct gs_delta *delta, gs_dot dot);

/* In the prediction, all regions have spent their rights of the bounded counters. If the aggregate is deleted already,
 * those of `own` remain, which may be NULL. The caller frees `*ret_state`. */
void gs_deletion_predict(const struct gs_aggregate *aggregate, const gs_origin *own, struct gs_aggregate **ret_state);

#endif
