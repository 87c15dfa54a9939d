/* The index of one type: each aggregate under what its indexed fields hold.
 *
 * A field has a sorted list of items, one for the value that an aggregate has there (or for having none), and one for
 * each element of a set, list or array. An item's key is the value's key (key.h) and the aggregate's id. So everything
 * that a filter finds stands in one run of a list, however many aggregates there are.
 *
 * It knows ids and keys, not states: whoever owns it tells it of every change (gs_index_put, gs_index_remove).
 * Questions are find.h's. About 60 bytes an aggregate and 90 a value or element, beside their ids and texts. */
#ifndef GS_NODE_CORE_INDEX_INDEX_H
#define GS_NODE_CORE_INDEX_INDEX_H

#include "node/base/order.h"

enum { GS_INDEX_FIELDS_MAX = 16 };

/* Elements stand behind all fields' own values: a place is a field's number, or that and this. */
#define GS_INDEX_ELEMENTS (UINT64_C(1) << 32)

struct gs_finding;

/* An aggregate. */
struct gs_indexed {
    struct gs_table_entry entry; /* key: its id; next: its first item, … */
    char id[];
};

struct gs_index_item {
    struct gs_table_entry entry; /* … next: its next one; hash: the place; key: the value's key and the id */
    struct gs_indexed *of;
    uint8_t bytes[];
};

/* What an aggregate is to be found under. */
struct gs_index_value {
    uint64_t place;
    struct gs_slice key; /* of the value alone */
};

struct gs_index {
    struct gs_order ids;
    struct gs_order fields[GS_INDEX_FIELDS_MAX];
    size_t bytes;                /* that all of it takes */
    struct gs_finding *findings; /* that are under way */
};

/* The aggregate has these values from now on, sorted by place, then key; of equal ones the first counts. Each field has
 * one at its place. `ret_changed`: they are not those that it had. 0 or GS_ENOMEM (then it may be found under some). */
int gs_index_put(struct gs_index *index, struct gs_slice id, const struct gs_index_value *values, uint32_t count,
                 bool *ret_changed);
/* It is gone; true if it was there. */
bool gs_index_remove(struct gs_index *index, struct gs_slice id);
struct gs_indexed *gs_index_get(const struct gs_index *index, struct gs_slice id);
/* Frees some of it, from the end; true: there is more. Nothing may be asked or told any more. */
bool gs_index_clear(struct gs_index *index, uint32_t aggregates);

/* The item's value without the id. */
static inline struct gs_slice gs_index_item_value(const struct gs_index_item *item) {
    return gs_slice_make(item->entry.key.bytes, item->entry.key.length - item->of->entry.key.length);
}

#endif
