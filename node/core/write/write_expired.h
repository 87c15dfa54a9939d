/* Clients' writes to aggregates that have expired and are not deleted yet (node/core/state/expiry.h).
 *
 * The region deletes such an aggregate first, so the write is validated exactly as it would be after the deletion. The
 * write then waits, for as long as its command allows, until other regions have spent the rights of bounded counters
 * that the deletion left, and is rejected if they have not. It also waits for the aggregate's timers that were due
 * before the expiry. */
#ifndef GS_NODE_CORE_WRITE_WRITE_EXPIRED_H
#define GS_NODE_CORE_WRITE_WRITE_EXPIRED_H

#include "node/core/write/prepare.h"

/* Deletes the expired aggregates that the command's writes in [first, end) are about to change. Their states must be in
 * memory. Returns 0, GS_EBUSY if the command must be retried shortly, or a fatal error. */
int gs_write_delete_expired(struct gs_core *core, const struct gs_command *command, uint32_t first, uint32_t end);

/* Predicts the state of an expired and deleted aggregate after the other regions have spent their remaining rights of
 * its bounded counters. A change that is prepared against the prediction is valid for the real state, because a region
 * writes only its own part of a counter. The caller frees `*ret_state`. Returns 0, GS_ENOMEM, or GS_EOVERLOADED with
 * `problem` if the aggregate is not deleted yet. */
int gs_write_after_expiry(const struct gs_core *core, const struct gs_aggregate *aggregate,
                          struct gs_aggregate **ret_state, struct gs_problem *problem);

/* Rejects a delta that was prepared against such a prediction of `aggregate`, unless it only removes, or no region
 * will ever discard the rights. The new aggregate would show the old rights as part of its counters. Returns 0,
 * GS_ENOMEM, or GS_EBOUND with `problem`. */
int gs_write_check_recreation(struct gs_core *core, const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                              struct gs_problem *problem);

/* Rejects a PUT with a Base-Version if the aggregate has expired since that version and was not created again. Merging
 * the PUT with the deletion would leave the changed fields without an expiry time. Returns 0, or GS_EVERSIONCONFLICT
 * with details in `result`. */
int gs_write_check_base(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_write_target *target, struct gs_write_result *result);

#endif
