/* Writes that are concurrent with the deletion of an expired aggregate. They exist only if a write has reused the id
 * before all members had acknowledged the expiry, or if the deletion had no announcement (expiry_restoration.h).
 *
 * A deletion removes only what its region had applied, and it removes the expiry time too. A concurrent write would
 * therefore stay for ever. If its region knew the expiry time, further deletions remove it.
 *
 * - Before a region applies another region's deletion, it deletes the aggregate itself if that deletion misses one of
 *   its writes, and otherwise spends the rights that it holds. The batch waits until that event can be written, so both
 *   are stored together and no crash separates them. This alone guarantees that the write ends.
 * - After the deletion a region keeps a tombstone (expiry_tombstones.h). It recognises a late write by the dependencies
 *   of its batch, and removes exactly that write in the same step. So no reader sees it, an aggregate that was created
 *   again keeps its own fields, and the write ends even if its region is lost.
 *
 * A write whose region received the expiry time only after it had passed is not removed. A time
 * that replaces one that the region knew counts as known, because the write would otherwise stay without either. Types
 * with homes have no concurrent writes, but other regions may hold rights.
 *
 * If the deletion reuses the id, every concurrent write is removed, even a renewal, and the conflict ledger names
 * both events. After a deletion without an announcement, a renewal stays with its region's later writes, and the data
 * returns by a rollback (node/verdicts/postponement.h). */
#ifndef GS_NODE_CORE_STATE_EXPIRY_RACES_H
#define GS_NODE_CORE_STATE_EXPIRY_RACES_H

#include "gossip/batch.h"
#include "node/model/event_types.h"

struct gs_cell;
struct gs_core;
struct gs_vector;

/* Call before applying another region's batch, whose aggregates must be in memory. If the batch deletes an expired
 * aggregate but misses writes or rights of this region, removes those first. Returns 0, GS_EGAP if the batch
 * must wait (a retry is scheduled), or a fatal error. */
int gs_expiry_precede(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
/* Applies one change of a batch that was received from a peer or is replayed at startup. In addition to gs_cell_apply,
 * it tracks deletions of expired aggregates and the writes that are concurrent with them. Returns 0 or GS_ENOMEM. */
int gs_expiry_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_batch_head *head,
                    const struct gs_event *event, const struct gs_delta *delta);
/* Call it for each change that an earlier attempt of a merge has applied, because a restart forgets which of them are
 * still to be deleted. `past` is the causal past of its batch. Returns 0 or GS_ENOMEM. */
int gs_expiry_recall_merged(struct gs_core *core, const struct gs_vector *past, const struct gs_event_change *change);
/* True if a write has reused the aggregate's id, and `past` has no deletion of the old aggregate. */
bool gs_expiry_is_replaced_since(const struct gs_core *core, const struct gs_cell *cell, const struct gs_vector *past);
/* True if gs_tombstones_step has writes left to delete. */
bool gs_expiry_has_late_writes(const struct gs_core *core);
/* Deletes newly arrived writes that were concurrent with the deletion of an expired aggregate, and drops old
 * tombstones. Runs in each step of the core. Returns 0 or a fatal error. */
int gs_tombstones_step(struct gs_core *core);

#endif
