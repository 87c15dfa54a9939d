/* Clients' writes to aggregates that have expired and are not deleted yet (node/core/state/expiry.h).
 *
 * The region deletes such an aggregate first, so the write is validated exactly as it would be after the deletion. The
 * write then waits, for as long as its command allows, until other regions have spent the rights of bounded counters
 * that the deletion left. */
#ifndef GS_NODE_CORE_WRITE_WRITE_EXPIRED_H
#define GS_NODE_CORE_WRITE_WRITE_EXPIRED_H

#include "node/core/write/prepare.h"

/* Deletes the expired aggregates that the writes from `first` to `end` change; their states are in memory. 0;
 * GS_EBUSY: the command has to try again shortly; else a failure of the core. */
int gs_write_delete_expired(struct gs_core *core, const struct gs_command *command, uint32_t first, uint32_t end);

/* For a hidden aggregate of which only rights are left: the state that it will have when the other regions have spent
 * theirs. A change that is prepared against it is valid for the real state, because a region writes only its own part
 * of a bounded counter. The caller frees `*ret_state`. 0; GS_ENOMEM; GS_EOVERLOADED with `problem` if the aggregate
 * could not be deleted. */
int gs_write_after_expiry(const struct gs_core *core, const struct gs_aggregate *aggregate,
                          struct gs_aggregate **ret_state, struct gs_problem *problem);

/* Rejects a PUT whose base state has expired and was not replaced. Merging it with the deletion would leave the changed
 * fields without an expiry time. Returns 0, or GS_EVERSIONCONFLICT with `result`. */
int gs_write_check_base(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_write_target *target, struct gs_write_result *result);

#endif
