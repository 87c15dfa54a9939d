/* Iterates over canonical MessagePack arrays and maps, and edits maps. */
#ifndef GS_NODE_BASE_ITEMS_H
#define GS_NODE_BASE_ITEMS_H

#include <globalstate/json.h>

/* for (struct gs_items each = gs_items_of(value); gs_items_next(&each);) { … } */
struct gs_items {
    struct gs_slice name, value; /* of the current item; `name` is empty in an array */
    struct gs_reader reader;
    uint32_t left;
    bool is_map;
};

/* Borrows `container`. A value that is neither an array nor a map has no items. */
struct gs_items gs_items_of(struct gs_slice container);
bool gs_items_next(struct gs_items *items);

/* Returns the member `name` of a map, or an empty slice. */
struct gs_slice gs_items_find(struct gs_slice map, struct gs_slice name);
/* Sets a member of the map in `map`, or removes it if `value` is empty. An empty buffer counts as an empty map. */
void gs_items_set(struct gs_buffer *map, struct gs_slice name, struct gs_slice value);

/* Returns the text of a string value, or an empty slice for any other value. */
struct gs_slice gs_item_text(struct gs_slice value);

/* Returns the value of an integer, or 0 for any other value. */
int64_t gs_item_integer(struct gs_slice value);

static inline bool gs_item_is_true(struct gs_slice value) {
    return value.length == 1 && value.bytes[0] == 0xc3;
}

static inline struct gs_slice gs_contents_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

struct gs_slice gs_characters_of(const char *text);

#endif
