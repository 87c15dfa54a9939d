/* Names in their order: what a list is read from, so that a page costs what it shows and not what there is.
 *
 * A sorted sequence of table entries (node/base/table.h) in blocks of up to GS_ORDER_BLOCK. Finding a place takes
 * O(log n) comparisons, putting in and taking out moves a block's pointers at most; names that come in ascending order,
 * as a store hands them over at a start, are appended. 8 to 16 bytes a name. Zero-initialise. */
#ifndef GS_NODE_BASE_ORDER_H
#define GS_NODE_BASE_ORDER_H

#include "node/base/table.h"

enum { GS_ORDER_BLOCK = 256 };

struct gs_order_block;

struct gs_order {
    struct gs_order_block **blocks; /* owned, none of them empty */
    uint32_t block_count, block_capacity;
    size_t count;
};

/* Where a walk is. Valid until the order changes. */
struct gs_order_place {
    uint32_t block;
    uint32_t index;
};

/* Forgets all names; entries belong to their owner. */
void gs_order_close(struct gs_order *order);
/* Adds an entry, which is borrowed as long as it is in the order. Nothing happens if its key is there already.
 * 0 or GS_ENOMEM. */
int gs_order_insert(struct gs_order *order, struct gs_table_entry *entry);
/* Takes the entry with this key out, if there is one. */
void gs_order_remove(struct gs_order *order, struct gs_slice key);
/* The first entry whose key is greater than `key`, or NULL; then the one after it, and so on. */
struct gs_table_entry *gs_order_after(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place);
struct gs_table_entry *gs_order_next(const struct gs_order *order, struct gs_order_place *place);
/* The same from the first entry whose key is not less than `key`. */
struct gs_table_entry *gs_order_from(const struct gs_order *order, struct gs_slice key,
                                     struct gs_order_place *ret_place);
/* Backwards: the last entry whose key is not greater than `key`, or NULL; then the one before it, and so on. */
struct gs_table_entry *gs_order_until(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place);
struct gs_table_entry *gs_order_previous(const struct gs_order *order, struct gs_order_place *place);
/* How many keys are greater than `after` and not greater than `last`; O(blocks between them). */
size_t gs_order_count(const struct gs_order *order, struct gs_slice after, struct gs_slice last);
/* About as many, in O(log n): for who compares costs. Exact where they are few. */
size_t gs_order_guess(const struct gs_order *order, struct gs_slice after, struct gs_slice last);

#endif
