/* Predicts the state of an expired aggregate after its deletion. */
#ifndef GS_NODE_MODEL_DELETION_H
#define GS_NODE_MODEL_DELETION_H

#include <globalstate/aggregate.h>

/* In the prediction, all regions have spent their rights of the bounded counters. If the aggregate is deleted already,
 * those of `own` remain, which may be NULL. The caller frees `*ret_state`. Returns 0 or GS_ENOMEM. */
int gs_deletion_predict(const struct gs_aggregate *aggregate, const gs_origin *own, struct gs_aggregate **ret_state);

#endif
