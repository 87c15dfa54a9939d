/* The part of a bounded counter that no origin holds yet. The pool stores named grants (once.h) and the amount that
 * each origin has *drawn*, that is, converted into its own rights.
 *
 * Causal lengths are only 0 or 1: a grant is never removed, because its amount may have been spent. A name that a
 * rollback has released counts again at another position (release.h). Amounts are positive, and the greater of two
 * under one name counts, so the sum only grows. The remainder is never negative as long as no two origins draw the same
 * amount, which the caller must ensure (rights.h). */
#ifndef GS_CRDT_POOL_H
#define GS_CRDT_POOL_H

#include "crdt/types/once.h"
#include "crdt/types/rights_cells.h"

struct gs_pool {
    struct gs_once granted;       /* The grants. All lines are series. */
    struct gs_rights_cells drawn; /* The amount that each origin has drawn, in cells with from = to. */
};

/* Returns the total ever granted. Here and below, a NULL pool is empty. */
gs_wide gs_pool_granted(const struct gs_pool *pool);
/* Returns the amount that no origin has drawn. */
gs_wide gs_pool_left(const struct gs_pool *pool);
/* What the origin has drawn. */
int64_t gs_pool_drawn(const struct gs_pool *pool, const gs_origin *origin);
/* True if something was granted under the name. */
bool gs_pool_has(const struct gs_pool *pool, const struct gs_once_name *name);
/* Returns the name for the first grant of a new or recreated field ("initial", "initial/2", …), in the arena. The
 * result is empty if memory or names run out. */
struct gs_slice gs_pool_name_first(const struct gs_pool *pool, struct gs_arena *arena);

/* True if the lines are valid grants for a pool. */
bool gs_pool_takes(const struct gs_once *once);
/* These make the pool if there is none. 0 or GS_ENOMEM. */
int gs_pool_grant(struct gs_pool **pool, struct gs_memory *memory, const struct gs_once *once);
int gs_pool_draw(struct gs_pool **pool, struct gs_memory *memory, const struct gs_rights_cell *cell);
int gs_pool_join(struct gs_pool **pool, struct gs_memory *memory, const struct gs_pool *other);
void gs_pool_close(struct gs_pool **pool, struct gs_memory *memory);

/* These encode and decode the pool's two members of the payload (crdt/FORMAT.md). */
void gs_pool_encode(const struct gs_pool *pool, const struct gs_encoding *encoding);
void gs_pool_decode(struct gs_pool **pool, struct gs_decoding *decoding);

#endif
