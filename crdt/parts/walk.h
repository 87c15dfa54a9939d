/* Iterates over an aggregate as a flat sequence of items in encoding order, which is the byte order of their keys. The
 * root's key is empty, and the other keys are:
 *
 *     field      the map's key ‖ 1 ‖ name ‖ 0 ‖ type
 *     element    the set's key ‖ 1 ‖ value
 *     end        the field's key ‖ 2 */
#ifndef GS_CRDT_PARTS_WALK_H
#define GS_CRDT_PARTS_WALK_H

#include "crdt/types/elements.h"

enum { GS_KEY_BELOW = 1, GS_KEY_END = 2 };

enum gs_item_kind {
    GS_ITEM_HEAD,    /* The header of a map, leaderboard or set. */
    GS_ITEM_FIELD,   /* A whole field of any other type. */
    GS_ITEM_ELEMENT, /* An element of a set. */
    /* The metadata that keeps a leaderboard or set in existence while it is empty (gs_field.presence), if it has
     * any. */
    GS_ITEM_END
};

/* One piece of an aggregate that gs_items_walk visits, such as a field or a set element. It is valid only during the
 * visitor's call. */
struct gs_item {
    enum gs_item_kind kind;
    struct gs_slice key;
    const struct gs_field *field;     /* NULL for the aggregate's root map */
    const struct gs_dot_map *map;     /* The map of a GS_ITEM_HEAD; NULL for a set. */
    const struct gs_element *element; /* The element of a GS_ITEM_ELEMENT. */
};

static inline bool gs_type_is_walked(int type) {
    return type == GS_TYPE_MAP || type == GS_TYPE_LEADERBOARD || type == GS_TYPE_SET;
}

/* gs_items_walk calls `visit` for each item of the aggregate, such as a field or set element, whose key is in [from,
 * until). An empty `until` means no limit. Both bounds must be keys of current or former items. A nonzero result of
 * `visit` stops the walk. Returns 0, a negative result of `visit`, or GS_ENOMEM. */
typedef int (*gs_item_fn)(void *context, const struct gs_item *item);
int gs_items_walk(const struct gs_aggregate *aggregate, struct gs_slice from, struct gs_slice until, gs_item_fn visit,
                  void *context);

/* Removes the first path segment, which must name a field, from the item key `*key`. Returns the field's name, and
 * stores its type in `*ret_type`. */
struct gs_slice gs_key_take(struct gs_slice *key, int *ret_type);

/* True if the item is an entry, which means that it holds more than removable metadata. */
bool gs_item_is_entry(const struct gs_item *item);
/* Appends the bytes that the item contributes to its aggregate's full encoding. */
void gs_item_encode(const struct gs_item *item, const struct gs_encoding *encoding);
/* Appends the item's key and canonical data to `out`, as input for the aggregate's hash. */
void gs_item_write_entry(const struct gs_item *item, struct gs_buffer *out);

#endif
