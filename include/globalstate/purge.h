/* Purges the positions of deleted list elements, and the removed elements of remove-wins sets.
 *
 * A purge travels in the delta of an ordinary write, so that all replicas purge the same tombstones. A delta with a
 * purge must be applied in causal order, and the result must not be joined with another replica's state. See "Purging
 * tombstones" in crdt/SEMANTICS.md. This header is not installed. */
#ifndef GLOBALSTATE_PURGE_H
#define GLOBALSTATE_PURGE_H

#include <globalstate/aggregate.h>

enum { GS_PURGES_BYTES_MAX = 160 * 1024 }; /* that the purges add to one encoded delta */

/* True if the delta is an occasion to purge. The cost is that of the delta. */
bool gs_aggregate_wants_purge(const struct gs_aggregate *aggregate, const struct gs_delta *delta);
/* Adds purges, if there are any, to a delta that was prepared against `aggregate` without a base. Every member must
 * have applied all events of `aggregate`. Returns 0, or GS_ENOMEM and leaves the delta unchanged. */
int gs_aggregate_add_purges(const struct gs_aggregate *aggregate, struct gs_arena *arena, struct gs_delta *delta);

/* False if the delta's `attempts` are empty, or are only purges and cancellations of timers. */
bool gs_delta_has_attempts(const struct gs_delta *delta);

/* Tells a base state (gs_stamp.base) of an event that it lacks, so that a removal in that event defeats a write on this
 * base even if the removal has been purged. Pass all such events in causal order. Returns 0 or GS_ENOMEM. */
int gs_aggregate_note_missed(struct gs_aggregate *base, const struct gs_delta *delta);
/* Tells a base state that an event which it lacks is a rollback. A write on this base then fails with GS_ETYPE if it
 * removes something that would stay because of that rollback. Returns 0 or GS_ENOMEM. */
int gs_aggregate_note_rollback(struct gs_aggregate *base, const struct gs_delta *delta);

#endif
