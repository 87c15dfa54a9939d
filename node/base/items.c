#include "node/base/items.h"

#include <string.h>

struct gs_items gs_items_of(struct gs_slice container) {
    const enum gs_kind kind = gs_value_kind(container);
    struct gs_items items = {.is_map = kind == GS_KIND_MAP};
    gs_reader_init(&items.reader, container.bytes, container.length);
    items.reader.nodes_left = UINT32_MAX;
    items.left = items.is_map            ? gs_read_map(&items.reader, UINT32_MAX)
                 : kind == GS_KIND_ARRAY ? gs_read_array(&items.reader, UINT32_MAX)
                                         : 0;
    return items;
}

bool gs_items_next(struct gs_items *items) {
    if (items->left == 0) {
        return false;
    }
    items->left--;
    items->name = items->is_map ? gs_read_str(&items->reader, SIZE_MAX) : (struct gs_slice){0};
    items->value = gs_skip_value(&items->reader);
    return items->reader.error == 0;
}

struct gs_slice gs_items_find(struct gs_slice map, struct gs_slice name) {
    for (struct gs_items each = gs_items_of(map); gs_items_next(&each);) {
        if (gs_slice_compare(each.name, name) == 0) {
            return each.value;
        }
    }
    return (struct gs_slice){0};
}

static void write_member(struct gs_slice name, struct gs_slice value, struct gs_buffer *out) {
    if (value.length > 0) {
        gs_write_str(out, name.bytes, name.length);
        gs_buffer_append(out, value.bytes, value.length);
    }
}

void gs_items_set(struct gs_buffer *map, struct gs_slice name, struct gs_slice value) {
    struct gs_buffer out = {0};
    struct gs_items each = gs_items_of(gs_contents_of(map));
    const bool exists = gs_items_find(gs_contents_of(map), name).length > 0;
    gs_write_map(&out, each.left - (exists ? 1 : 0) + (value.length > 0 ? 1 : 0));
    while (gs_items_next(&each)) {
        const int order = gs_slice_compare(each.name, name);
        if (order >= 0) {
            write_member(name, value, &out);
            value.length = 0;
        }
        if (order != 0) {
            write_member(each.name, each.value, &out);
        }
    }
    write_member(name, value, &out);
    gs_buffer_close(map);
    *map = out;
}

struct gs_slice gs_item_text(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return gs_value_kind(value) == GS_KIND_STR ? gs_read_str(&reader, SIZE_MAX) : (struct gs_slice){0};
}

struct gs_slice gs_characters_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

int64_t gs_item_integer(struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 && gs_value_kind(value) == GS_KIND_INT ? gs_read_int(&reader) : 0;
}
