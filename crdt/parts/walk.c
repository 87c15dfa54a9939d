#include "crdt/parts/walk.h"

#include "crdt/aggregate/impl.h"
#include "crdt/packed/pages.h"

#include <string.h>

struct walk {
    struct gs_buffer key;
    struct gs_slice until;
    gs_item_fn visit;
    void *context;
};

static int give(struct walk *walk, struct gs_item item) {
    if (walk->key.failed != 0) {
        return walk->key.failed;
    }
    item.key = gs_slice_make(walk->key.bytes, walk->key.length);
    bool is_past = walk->until.length > 0 && gs_slice_compare(item.key, walk->until) >= 0;
    return is_past ? 1 : walk->visit(walk->context, &item);
}

struct gs_slice gs_key_take(struct gs_slice *key, int *ret_type) {
    struct gs_slice name = gs_slice_make(key->bytes + 1, strlen((const char *)key->bytes + 1));
    *ret_type = key->bytes[name.length + 2];
    *key = gs_slice_make(key->bytes + name.length + 3, key->length - name.length - 3);
    return name;
}

/* Here and below, `from` is the rest of the start key after the walk's current key. */
static int walk_elements(struct walk *walk, const struct gs_field *field, struct gs_slice from) {
    struct gs_slice first = from.length > 0 ? gs_slice_make(from.bytes + 1, from.length - 1) : from;
    struct gs_ordered_cursor cursor = gs_elements_seek(&field->store.elements, first);
    const struct gs_element *element = NULL;
    size_t length = walk->key.length;
    int result = 0;
    while (result == 0 && (element = gs_ordered_next(&cursor))) {
        gs_buffer_byte(&walk->key, GS_KEY_BELOW);
        gs_buffer_append(&walk->key, element->bytes, element->length);
        result = give(walk, (struct gs_item){.kind = GS_ITEM_ELEMENT, .field = field, .element = element});
        walk->key.length = length;
    }
    return result;
}

static int walk_fields(struct walk *walk, const struct gs_dot_map *map, struct gs_slice from);

static int walk_field(struct walk *walk, const struct gs_field *field, struct gs_slice from) {
    if (!gs_type_is_walked(field->type)) {
        return give(walk, (struct gs_item){.kind = GS_ITEM_FIELD, .field = field});
    }
    const struct gs_dot_map *map = field->type == GS_TYPE_SET ? NULL : field->store.map;
    int result = from.length == 0 ? give(walk, (struct gs_item){.kind = GS_ITEM_HEAD, .field = field, .map = map}) : 0;
    if (result == 0 && (from.length == 0 || from.bytes[0] == GS_KEY_BELOW)) {
        result = map ? walk_fields(walk, map, from) : walk_elements(walk, field, from);
    }
    if (result == 0 && field->presence) {
        gs_buffer_byte(&walk->key, GS_KEY_END);
        result = give(walk, (struct gs_item){.kind = GS_ITEM_END, .field = field});
    }
    return result;
}

/* Unpacks the fields of the map that are within the walk's range. */
static void unpack_range(const struct walk *walk, const struct gs_dot_map *map, struct gs_slice from) {
    size_t length = walk->key.length;
    struct gs_slice until = walk->until;
    int type = 0;
    bool ends_here = until.length > length && until.bytes[length] == GS_KEY_BELOW &&
                     (length == 0 || memcmp(until.bytes, walk->key.bytes, length) == 0);
    struct gs_slice first = from.length > 0 ? gs_key_take(&from, &type) : from;
    struct gs_slice last = {0};
    if (ends_here) {
        until = gs_slice_make(until.bytes + length, until.length - length);
        last = gs_key_take(&until, &type);
    }
    gs_pages_unpack(map, first, ends_here ? &last : NULL);
}

static int walk_fields(struct walk *walk, const struct gs_dot_map *map, struct gs_slice from) {
    if (map->pages) {
        unpack_range(walk, map, from);
    }
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    const struct gs_field *first = NULL;
    const struct gs_field *field = NULL;
    size_t length = walk->key.length;
    int result = 0;
    if (from.length > 0) {
        int type = 0;
        struct gs_slice name = gs_key_take(&from, &type);
        cursor = gs_dot_map_seek(map, name, type);
        first = from.length > 0 ? gs_dot_map_find(map, name, type) : NULL;
    }
    while (result == 0 && (field = gs_ordered_next(&cursor))) {
        uint8_t *step = gs_buffer_reserve(&walk->key, (size_t)field->name_length + 3);
        if (!step) {
            return GS_ENOMEM;
        }
        step[0] = GS_KEY_BELOW;
        memcpy(step + 1, field->name, field->name_length);
        step[field->name_length + 1] = 0;
        step[field->name_length + 2] = field->type;
        result = walk_field(walk, field, field == first ? from : (struct gs_slice){0});
        walk->key.length = length;
    }
    return result;
}

int gs_items_walk(const struct gs_aggregate *aggregate, struct gs_slice from, struct gs_slice until, gs_item_fn visit,
                  void *context) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct walk walk = {.key = {.memory = &memory}, .until = until, .visit = visit, .context = context};
    int result = from.length == 0 ? give(&walk, (struct gs_item){.kind = GS_ITEM_HEAD, .map = &aggregate->root}) : 0;
    result = result != 0 ? result : walk_fields(&walk, &aggregate->root, from);
    gs_buffer_close(&walk.key);
    return result < 0 ? result : 0;
}

bool gs_item_is_entry(const struct gs_item *item) {
    if (item->kind == GS_ITEM_HEAD) {
        return item->map && (item->map->presence.count > 0 || item->map->season > 0);
    }
    return item->kind != GS_ITEM_FIELD || gs_field_is_alive(item->field);
}

static void encode_dots(const struct gs_dot_set *dots, const struct gs_encoding *encoding) {
    gs_dots_encode(gs_dot_set_dots(dots), dots->count, encoding);
}

/* Encodes the item's own data, without its name or children. */
static void encode_own(const struct gs_item *item, const struct gs_encoding *encoding) {
    if (item->kind == GS_ITEM_HEAD) {
        gs_store_map_encode_own(item->map, encoding);
    } else if (item->kind == GS_ITEM_ELEMENT) {
        encode_dots(&item->element->dots, encoding);
    } else {
        if (item->kind == GS_ITEM_FIELD) {
            gs_field_ops(item->field)->encode(&item->field->store, encoding);
        }
        if (item->field->presence) {
            encode_dots(item->field->presence, encoding);
        }
    }
}

static void encode_head(const struct gs_item *item, const struct gs_encoding *encoding) {
    if (item->field) {
        gs_field_encode_name(item->field, encoding->out);
    }
    if (item->map) {
        gs_write_array(encoding->out, 2);
        encode_own(item, encoding);
        gs_write_array(encoding->out, gs_dot_map_count(item->map));
    } else if (item->field) {
        gs_write_array(encoding->out, 2 * gs_ordered_count(&item->field->store.elements));
    }
}

void gs_item_encode(const struct gs_item *item, const struct gs_encoding *encoding) {
    if (item->kind == GS_ITEM_HEAD) {
        encode_head(item, encoding);
        return;
    }
    if (item->kind == GS_ITEM_FIELD) {
        gs_field_encode_name(item->field, encoding->out);
    } else if (item->kind == GS_ITEM_ELEMENT) {
        gs_buffer_append(encoding->out, item->element->bytes, item->element->length);
    }
    encode_own(item, encoding);
}

void gs_item_write_entry(const struct gs_item *item, struct gs_buffer *out) {
    gs_write_bin(out, item->key.bytes, item->key.length);
    encode_own(item, &(struct gs_encoding){.form = GS_ENCODE_CANONICAL, .out = out});
}
