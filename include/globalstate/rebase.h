/* Moves deltas of one aggregate to another origin (crdt/SEMANTICS.md, "Rebasing deltas").
 *
 * The deltas are the ends of histories that no replica has applied. The caller passes each one in causal order, either
 * to gs_rebase_move or to gs_rebase_omit. A moved delta has the effect of its original in every state that has the
 * original's causal past, but lacks the omitted deltas. No state is needed. This header is not installed. */
#ifndef GLOBALSTATE_REBASE_H
#define GLOBALSTATE_REBASE_H

#include <globalstate/delta.h>

struct gs_rebase;

/* Returns NULL when out of memory. The result lives in `arena`, and needs gs_rebase_close before the arena ends. */
struct gs_rebase *gs_rebase_new(struct gs_arena *arena);
/* NULL is allowed. */
void gs_rebase_close(struct gs_rebase *rebase);

/* False if the delta must be omitted: it uses rights of a bounded counter, reverts increments, or would have been
 * another delta without an omitted one in a way that it does not record. */
bool gs_rebase_can_move(const struct gs_rebase *rebase, const struct gs_delta *delta);
/* Turns a delta that can move into one with the origin, seq and clock that the caller has set in `moved`. The result is
 * in `arena`, and borrows from `delta`. The target origin may change between calls, but never returns to an earlier
 * one. Returns 0, GS_EOVERFLOW or GS_ENOMEM; after an error, the rebase can only be closed. */
int gs_rebase_move(struct gs_rebase *rebase, const struct gs_delta *delta, struct gs_arena *arena,
                   struct gs_delta *moved);
/* Sets `previous` of a new delta without changes, which follows the moved ones. */
void gs_rebase_append(struct gs_rebase *rebase, struct gs_delta *delta);
/* Records that no replica will apply the delta. Returns 0 or GS_ENOMEM. */
int gs_rebase_omit(struct gs_rebase *rebase, const struct gs_delta *delta);

#endif
