/* The part of a bounded counter that no origin holds yet. The pool stores named grants (once.h) and the amount that
 * each origin has *drawn*, that is, converted into its own rights.
 *
 * A grant is never removed, because its amount may have been spent, so its gs_step.turn is only 0 or 1. If a rollback
 * makes a name usable again, its next use is a separate grant (release.h). Amounts are positive, and the greater of two
 * under one name counts, so the sum only grows. The remainder is never negative as long as no two origins draw the same
 * amount, which the caller must ensure (rights.h). */
#ifndef GS_CRDT_POOL_H
#define GS_CRDT_POOL_H

#include "crdt/types/once.h"
#include "crdt/types/rights_cells.h"

struct gs_pool {
    struct gs_once granted; /* The named grants. It never holds reverted increments. */
    /* The amount that each origin has converted into its own rights. In each element, `from` and `to` are both that
     * origin. */
    struct gs_rights_cells drawn;
};

/* Returns the sum of all grants ever added to the pool. The functions that query a pool treat NULL as empty. */
gs_wide gs_pool_granted(const struct gs_pool *pool);
/* Returns the amount left in the pool, which no origin has converted into its own rights yet. */
gs_wide gs_pool_left(const struct gs_pool *pool);
/* Returns the amount that `origin` has converted from the pool into its own rights. */
int64_t gs_pool_drawn(const struct gs_pool *pool, const gs_origin *origin);
/* True if something was granted under the name. */
bool gs_pool_has(const struct gs_pool *pool, const struct gs_once_name *name);
/* Returns the name for the first grant of a new or recreated field ("initial", "initial/2", …), in the arena. The
 * result is empty if memory or names run out. */
struct gs_slice gs_pool_name_first(const struct gs_pool *pool, struct gs_arena *arena);

/* Returns true if a pool can accept `once`: it must hold only named grants that have positive amounts and were never
 * removed. */
bool gs_pool_takes(const struct gs_once *once);
/* These update a pool, and create it if `*pool` is NULL. gs_pool_grant adds grants, gs_pool_draw records the total that
 * an origin has converted into rights, and gs_pool_join merges another pool. They return 0 or GS_ENOMEM. */
int gs_pool_grant(struct gs_pool **pool, struct gs_memory *memory, const struct gs_once *once);
int gs_pool_draw(struct gs_pool **pool, struct gs_memory *memory, const struct gs_rights_cell *cell);
int gs_pool_join(struct gs_pool **pool, struct gs_memory *memory, const struct gs_pool *other);
void gs_pool_close(struct gs_pool **pool, struct gs_memory *memory);

/* These encode and decode the pool's part of a bounded counter: its grants, and the amounts that origins have converted
 * into rights (crdt/FORMAT.md). */
void gs_pool_encode(const struct gs_pool *pool, const struct gs_encoding *encoding);
void gs_pool_decode(struct gs_pool **pool, struct gs_decoding *decoding);

#endif
