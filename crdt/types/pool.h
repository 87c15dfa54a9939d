/* What a bounded counter has that no origin holds yet: amounts that count once under their names, as a plain counter's
 * do (once.h), and how much of them each origin has *drawn*, which are rights of its own from then on.
 *
 * Only places at turn 0 or 1 are there: a name that has counted stays, since what it gave may be spent (a name
 * that a rollback has released counts again at another place: release.h). Amounts are
 * greater than 0; of two under one name the greater counts. So the sum only grows, and what is left of it (the sum,
 * less all that was drawn) is never less than none as long as nobody draws what somebody else has drawn: who may is the
 * caller's to know (rights.h). */
#ifndef GS_CRDT_POOL_H
#define GS_CRDT_POOL_H

#include "crdt/types/once.h"
#include "crdt/types/rights_cells.h"

struct gs_pool {
    struct gs_once granted;       /* series only */
    struct gs_rights_cells drawn; /* from = to */
};

/* All that was ever granted. `pool` NULL: nothing; so below. */
gs_wide gs_pool_granted(const struct gs_pool *pool);
/* What nobody has drawn. */
gs_wide gs_pool_left(const struct gs_pool *pool);
/* What the origin has drawn. */
int64_t gs_pool_drawn(const struct gs_pool *pool, const gs_origin *origin);
/* True if something was granted under the name. */
bool gs_pool_has(const struct gs_pool *pool, const struct gs_once_name *name);
/* The name of the first grant of a field that is made, or made anew: "initial", "initial/2" …, in the arena. Empty when
 * out of memory, or of names. */
struct gs_slice gs_pool_name_first(const struct gs_pool *pool, struct gs_arena *arena);

/* True if the lines are such as a pool holds. */
bool gs_pool_takes(const struct gs_once *once);
/* These make the pool if there is none. 0 or GS_ENOMEM. */
int gs_pool_grant(struct gs_pool **pool, struct gs_memory *memory, const struct gs_once *once);
int gs_pool_draw(struct gs_pool **pool, struct gs_memory *memory, const struct gs_rights_cell *cell);
int gs_pool_join(struct gs_pool **pool, struct gs_memory *memory, const struct gs_pool *other);
void gs_pool_close(struct gs_pool **pool, struct gs_memory *memory);

/* Two members of the payload in crdt/FORMAT.md. */
void gs_pool_encode(const struct gs_pool *pool, const struct gs_encoding *encoding);
void gs_pool_decode(struct gs_pool **pool, struct gs_decoding *decoding);

#endif
