/* An aggregate as one run of entries, in the order of its encoding, which is that of their keys' bytes.
 *
 *     key of a field    that of its map ‖ 1 ‖ name ‖ 0 ‖ type      the root's is empty
 *     … of an element   that of its set ‖ 1 ‖ its value
 *     … of an end       that of its field ‖ 2 */
#ifndef GS_CRDT_PARTS_WALK_H
#define GS_CRDT_PARTS_WALK_H

#include "crdt/types/elements.h"

enum { GS_KEY_BELOW = 1, GS_KEY_END = 2 };

enum gs_item_kind {
    GS_ITEM_HEAD,    /* of a map, a leaderboard or a set: what stands before its contents */
    GS_ITEM_FIELD,   /* of another type, all of it */
    GS_ITEM_ELEMENT, /* of a set */
    GS_ITEM_END      /* the presence of a leaderboard or set, if it has any */
};

/* Borrowed for the visit. */
struct gs_item {
    enum gs_item_kind kind;
    struct gs_slice key;
    const struct gs_field *field;     /* NULL: the root */
    const struct gs_dot_map *map;     /* HEAD; NULL of a set */
    const struct gs_element *element; /* ELEMENT */
};

static inline bool gs_type_is_walked(int type) {
    return type == GS_TYPE_MAP || type == GS_TYPE_LEADERBOARD || type == GS_TYPE_SET;
}

/* Visits the items from the key `from` on and before `until` (empty: to the end); both are keys that items had. Stops
 * at the first result that is not 0, and returns it if it is an error. GS_ENOMEM. */
typedef int (*gs_item_fn)(void *context, const struct gs_item *item);
int gs_items_walk(const struct gs_aggregate *aggregate, struct gs_slice from, struct gs_slice until, gs_item_fn visit,
                  void *context);

/* Takes the first field's name and type from a key that begins with one. */
struct gs_slice gs_key_take(struct gs_slice *key, int *ret_type);

/* True if it holds more than bookkeeping that may go: then it is an entry. */
bool gs_item_is_entry(const struct gs_item *item);
/* Appends its bytes of the full encoding. */
void gs_item_encode(const struct gs_item *item, const struct gs_encoding *encoding);
/* Appends an entry as it is hashed. */
void gs_item_write_entry(const struct gs_item *item, struct gs_buffer *out);

#endif
