/* The index of one type, which maps the values of indexed fields to aggregates.
 *
 * Each field has a sorted list of items: one for each aggregate's value (or missing value), and one for each element of
 * a set, list or array. An item's key is the value's key (key.h) followed by the aggregate's id, so the matches of a
 * filter are contiguous.
 *
 * The index holds ids and keys, but no states. Its owner must report every change (gs_index_put, gs_index_remove).
 * find.h has the queries. The index takes about 60 bytes for each aggregate and 90 for each value or element, plus
 * their ids and strings. */
#ifndef GS_NODE_CORE_INDEX_INDEX_H
#define GS_NODE_CORE_INDEX_INDEX_H

#include "node/base/order.h"

enum { GS_INDEX_FIELDS_MAX = 16 };

/* Marks an index item as an element of a set, list or array. An item's *place* is its field's number, plus this flag
 * for an element. Elements thus sort after all whole values. */
#define GS_INDEX_ELEMENTS (UINT64_C(1) << 32)

struct gs_index_scan;

/* An aggregate in an index. */
struct gs_indexed {
    struct gs_table_entry entry; /* `key` is the aggregate's id, and `next` is its first item */
    char id[];
};

struct gs_index_item {
    /* `next` is the aggregate's next index item. `hash` is the field's number, plus GS_INDEX_ELEMENTS for an element.
     * `key` is the encoded value followed by the aggregate's id. */
    struct gs_table_entry entry;
    struct gs_indexed *of;
    uint8_t bytes[];
};

/* A value under which an aggregate is indexed. */
struct gs_index_value {
    uint64_t place;
    struct gs_slice key; /* the value as encoded by gs_index_key_write, without the aggregate's id */
};

struct gs_index {
    struct gs_order ids;
    struct gs_order fields[GS_INDEX_FIELDS_MAX];
    size_t bytes;                /* the memory that the whole index uses */
    struct gs_index_scan *scans; /* the list of open scans */
};

/* Replaces all indexed values of the aggregate `id`. `values` must be sorted by `place` and then by `key`, and include
 * one for each field. Of duplicates, the first counts. Sets `*ret_changed` if they differ from the old values. */
void gs_index_put(struct gs_index *index, struct gs_slice id, const struct gs_index_value *values, uint32_t count,
                  bool *ret_changed);
/* Removes the aggregate. Returns true if it was in the index. */
bool gs_index_remove(struct gs_index *index, struct gs_slice id);
struct gs_indexed *gs_index_get(const struct gs_index *index, struct gs_slice id);
/* Frees the index incrementally: each call frees the entries of up to `aggregates` aggregates, and returns true if more
 * remain. After the first call, the index must not be queried or updated. */
bool gs_index_clear(struct gs_index *index, uint32_t aggregates);

/* Returns the encoded value in the item's key, without the aggregate's id that follows it. */
static inline struct gs_slice gs_index_item_value(const struct gs_index_item *item) {
    return gs_slice_make(item->entry.key.bytes, item->entry.key.length - item->of->entry.key.length);
}

#endif
