/* Undoes another region's deletion of an aggregate whose expiry this region had postponed or canceled.
 *
 * The deleting region had not received that write, and could not wait for it. This region still has the data when the
 * gs.expired event arrives, so it writes a rollback of that event in the same step. The rollback is an ordinary one. If
 * several regions write one, or a third region has spent its rights meanwhile, node/verdicts/repair.h corrects the
 * result. An aggregate that is too large for one event is not restored. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_UNDO_H
#define GS_NODE_CORE_STATE_EXPIRY_UNDO_H

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_core;

/* Builds the operation that sets an aggregate's expiry time, in `arena`. Returns 0 or GS_ENOMEM. */
int gs_expiry_make_set(uint64_t at_ms, struct gs_arena *arena, struct gs_op *ret_op);
/* Queues the rollback of `deletion`, which was just applied to `cell`. `before` is the state without it; both are
 * borrowed. A deletion without a visible effect is rolled back only if `cell->outlives_expiry` is set, and a queued
 * rollback sets that. Returns 0 or GS_ENOMEM. */
int gs_expiry_undo_add(struct gs_core *core, struct gs_cell *cell, const struct gs_aggregate *before,
                       const struct gs_delta *deletion);
/* Writes the queued rollbacks, or leaves them for a later step. Returns 0 or a fatal error. */
int gs_expiry_undo_step(struct gs_core *core);
void gs_expiry_undo_close(struct gs_core *core);

#endif
