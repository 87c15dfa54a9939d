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
    struct gs_order_block **blocks; /* the blocks of entries in key order; owned, and none is empty */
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
/* Adds an entry to the sorted index, which borrows it until it is removed. Does nothing if the key is already
 * present. */
void gs_order_insert(struct gs_order *order, struct gs_table_entry *entry);
/* Removes the entry with this key from the index, if there is one. */
void gs_order_remove(struct gs_order *order, struct gs_slice key);
/* Returns the first entry whose key is greater than `key`, or NULL. gs_order_next continues from `ret_place` in
 * ascending order. */
struct gs_table_entry *gs_order_after(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place);
struct gs_table_entry *gs_order_next(const struct gs_order *order, struct gs_order_place *place);
/* Returns the first entry whose key is not less than `key`, or NULL. */
struct gs_table_entry *gs_order_from(const struct gs_order *order, struct gs_slice key,
                                     struct gs_order_place *ret_place);
/* Returns the last entry whose key is not greater than `key`, or NULL. gs_order_previous continues from `ret_place` in
 * descending order. */
struct gs_table_entry *gs_order_until(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place);
struct gs_table_entry *gs_order_previous(const struct gs_order *order, struct gs_order_place *place);
/* Counts the keys that are greater than `after` and not greater than `last`. The time is proportional to the number of
 * index blocks in that range. */
size_t gs_order_count(const struct gs_order *order, struct gs_slice after, struct gs_slice last);
/* Estimates the number of keys in the range (`after`, `last`] in O(log n), for comparing costs. Small counts are
 * exact. */
size_t gs_order_estimate(const struct gs_order *order, struct gs_slice after, struct gs_slice last);

#endif
