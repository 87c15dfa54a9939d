/* The store of one bounded counter: who has made, given away and spent how many rights.
 *
 * A right is the permission to take one from the value. Balegas et al. 2015 (arXiv 1503.09052) keep a matrix R, where
 * R[i][i] are the rights that origin i has made and R[i][j] those it gave to j, and a vector U of those spent; only
 * origin i writes row i, and every cell only grows. So a join takes the greater of each cell, whatever the order, and
 * nobody but i can lower the rights of i: i never overspends, therefore nobody does.
 *
 * Beyond the paper: one other origin may act for an origin that has stopped spending. T[i][j] are the rights that i
 * took over from j; only i writes them, they only grow, and they never exceed what j held. And what is granted under a
 * name, to count once, are nobody's rights until somebody draws them (pool.h). */
#ifndef GS_CRDT_BOUNDED_COUNTER_H
#define GS_CRDT_BOUNDED_COUNTER_H

#include "crdt/types/pool.h"
#include "crdt/types/rights_cells.h"

struct gs_change;
struct gs_op;
union gs_store;

struct gs_bounded_counter {
    int64_t bound;                 /* the least that any change has named */
    struct gs_rights_cells rights; /* R */
    struct gs_rights_cells spent;  /* U: from = to */
    struct gs_rights_cells taken;  /* T: `from` writes it, and has what `to` held */
    struct gs_pool *pool;          /* owned; NULL: nothing was granted under a name */
};

/* Those that `origin` holds. */
gs_wide gs_bounded_counter_rights_of(const struct gs_bounded_counter *counter, const gs_origin *origin);
/* bound + rights, those included that nobody has drawn. */
gs_wide gs_bounded_counter_value(const struct gs_bounded_counter *counter);
/* A copy of the counter in which `origin` has drawn all that is left, in `*ret_store` (to be closed as the type's
 * stores are), and the change that does so in `ret_change`, whose path is there. 1; 0: nothing is left to draw;
 * GS_ENOMEM. */
int gs_bounded_counter_draw(const union gs_store *store, const gs_origin *origin, struct gs_memory *memory,
                            struct gs_change *ret_change, union gs_store *ret_store);
/* The same for a copy in which `origin` has taken over all that ret_change->target holds. */
int gs_bounded_counter_take(const union gs_store *store, const gs_origin *origin, struct gs_memory *memory,
                            struct gs_change *ret_change, union gs_store *ret_store);
/* Resolves a decrement or a transfer as if `writer` held all rights of the counter, which may be NULL. 1, GS_EBOUND if
 * even these are too few, or GS_EOVERFLOW. */
int gs_bounded_counter_overdraw(const struct gs_bounded_counter *counter, const struct gs_op *op,
                                const gs_origin *writer, struct gs_change *change);

#endif
