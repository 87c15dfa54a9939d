/* Clients' writes to aggregates that have expired (node/core/state/expiry.h), and to removed bounded counters.
 *
 * A write to a hidden aggregate announces the expiry, and waits for its timers that were due earlier. It then waits up
 * to a second for the reachable regions, which revive or delete the aggregate. After that, it is validated against a
 * prediction of the deleted state. A valid write with an effect waits on for the deletion, and is finally rejected.
 *
 * A write that would revive the rights of a removed bounded counter waits until their holders have spent them, for as
 * long as its command allows. */
#ifndef GS_NODE_CORE_WRITE_WRITE_EXPIRED_H
#define GS_NODE_CORE_WRITE_WRITE_EXPIRED_H

#include "node/core/write/prepare.h"

/* Announces or deletes the expired aggregates that the command's writes in [first, end) are about to change. Their
 * states must be in memory. Returns 0, GS_EBUSY if the command must be retried shortly, or a fatal error. */
int gs_write_await_expiry(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end);
/* Call it if one of those writes was rejected with `awaits_removal`. Returns true if the command must be retried
 * shortly. Otherwise the rejection stands, and says what the write has waited for. */
bool gs_write_awaits_removal(struct gs_core *core, struct gs_command *command, uint32_t first, uint32_t end);

/* Lets those writes expect the version of a gs.expired event, although silent events have followed it. */
void gs_write_skip_silent_versions(const struct gs_core *core, struct gs_command *command, uint32_t first,
                                   uint32_t end);

/* True if the aggregate is hidden from the write, and is not deleted yet. `cell` may be NULL. */
bool gs_write_meets_expired(const struct gs_core *core, const struct gs_write *write, const struct gs_cell *cell);
/* True if the aggregate has or gets an expiry time, and no acting member has acknowledged this origin yet
 * (state/expiry_acks.h). `cell` may be NULL. */
bool gs_write_comes_too_early(const struct gs_core *core, const struct gs_cell *cell,
                              const struct gs_event_change *change);
/* Predicts the state of an expired aggregate after its deletion, and after the other regions have spent their rights of
 * its bounded counters. If it is deleted already, a change that is prepared against the prediction is valid for the
 * real state, because a region writes only its own part of a counter. The caller frees `*ret_state`. */
void gs_write_after_expiry(const struct gs_core *core, const struct gs_aggregate *aggregate,
                           struct gs_aggregate **ret_state);
/* Rejects an otherwise valid write with GS_EOVERLOADED and `awaits_removal`, if one of its changes has `awaits_expiry`.
 */
int gs_write_check_reuse(const struct gs_write *write, struct gs_write_result *result);

/* Rejects a delta that was prepared against such a prediction of `aggregate`, unless it only removes, or no region will
 * ever discard the rights. The new aggregate would show the old rights as part of its counters. Returns 0 or GS_EBOUND
 * with `problem`. */
int gs_write_check_recreation(struct gs_core *core, const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                              struct gs_problem *problem);
/* The same for a visible aggregate, where only a write to a removed counter is rejected, with `awaits_removal`. */
int gs_write_check_counters(struct gs_core *core, const struct gs_write_change *change,
                            const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                            struct gs_write_result *result);

/* Rejects a PUT with a Base-Version if the aggregate has expired since that version and was not created again. Merging
 * the PUT with the deletion would leave the changed fields without an expiry time. Returns 0, or GS_EVERSIONCONFLICT
 * with details in `result`. */
int gs_write_check_base(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_write_target *target, struct gs_write_result *result);

#endif
