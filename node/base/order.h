/* A sorted index of keys, so that listing a page takes time proportional to the page.
 *
 * It holds table entries (node/base/table.h) in blocks of up to GS_ORDER_BLOCK. A lookup takes O(log n) comparisons,
 * and an insertion or removal moves at most one block's pointers. Keys in ascending order, as a store supplies them at
 * startup, are appended. Each key takes 8 to 16 bytes. Zero-initialize the struct. */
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

/* An iterator's position, which is valid until the index changes. */
struct gs_order_place {
    uint32_t block;
    uint32_t index;
};

/* Frees the index, but not the entries, which it only borrows. */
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
/* Returns the first entry whose key is not less than `key`, or NULL. */
struct gs_table_entry *gs_order_from(const struct gs_order *order, struct gs_slice key,
                                     struct gs_order_place *ret_place);
/* Backwards: the last entry whose key is not greater than `key`, or NULL; then the one before it, and so on. */
struct gs_table_entry *gs_order_until(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place);
struct gs_table_entry *gs_order_previous(const struct gs_order *order, struct gs_order_place *place);
/* How many keys are greater than `after` and not greater than `last`; O(blocks between them). */
size_t gs_order_count(const struct gs_order *order, struct gs_slice after, struct gs_slice last);
/* Estimates gs_order_count in O(log n), for comparing costs. Small counts are exact. */
size_t gs_order_estimate(const struct gs_order *order, struct gs_slice after, struct gs_slice last);

#endif
