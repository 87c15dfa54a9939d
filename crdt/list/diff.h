/* The edits that lead from a list to an array. */
#ifndef GS_CRDT_LIST_DIFF_H
#define GS_CRDT_LIST_DIFF_H

#include "crdt/list/list.h"
#include "crdt/types/type.h"

/* Scripts with more elements inserted and deleted than this are not looked for: the nth occurrences of a value are
 * then paired, and the most pairs that are in order stay. */
enum { GS_LIST_DIFF_MAX = 512 };

/* Appends the fewest inserts and deletes that make the list show `value`: O((N + M) D) for D of them (Myers, "An O(ND)
 * difference algorithm and its variations", 1986). 0, GS_ETYPE if `value` is no array, GS_ENOMEM. */
int gs_list_diff(const struct gs_list *list, const struct gs_path *path, struct gs_slice value, struct gs_op_list *ops);

/* In both functions, `partners` has for each element of `list` an index in the other sequence, or UINT32_MAX. They
 * return 0 or GS_ENOMEM. */

/* As gs_list_diff, but only elements with a partner stay: as many as are in order. */
int gs_list_diff_paired(const struct gs_list *list, const struct gs_path *path, struct gs_slice value,
                        const uint32_t *partners, struct gs_op_list *ops);
/* Pairs the nth occurrences of each value among the elements that have no partner yet. */
int gs_list_pair_equal(const struct gs_list *list, const struct gs_list *other, uint32_t *partners,
                       struct gs_arena *arena);

#endif
