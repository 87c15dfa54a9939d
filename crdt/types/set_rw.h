/* What code outside the table of types needs of a remove-wins set. */
#ifndef GS_CRDT_SET_RW_H
#define GS_CRDT_SET_RW_H

#include "crdt/types/type.h"

/* Copies a set into the empty store `copy`, with only the packed tombstones that operations on single elements need.
 * The copy has the same value, but must not be unset, joined or encoded. Returns 0 or GS_ENOMEM. */
int gs_set_rw_copy_for(union gs_store *copy, struct gs_memory *memory, const union gs_store *store,
                       const struct gs_op *const *ops, uint32_t count);
/* Returns the memory that the tombstones take, in bytes. */
size_t gs_set_rw_tombstone_bytes(const union gs_store *store);

/* True if the set has an add or a remove of the value. */
bool gs_set_rw_mentions(const union gs_store *store, struct gs_slice value);
/* The elements that have an add (elements.h), including those that a remove hides. */
const struct gs_ordered *gs_set_rw_adds(const union gs_store *store);
/* True if the set has enough removes to purge some. */
bool gs_set_rw_is_crowded(const union gs_store *store);
/* Sets the `dots` of a purge, in `arena`: the packed removes, except the newest of each origin. 0 or GS_ENOMEM. */
int gs_set_rw_plan_purge(const union gs_store *store, struct gs_arena *arena, struct gs_change *purge);

#endif
