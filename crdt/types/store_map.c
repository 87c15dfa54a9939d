/* The functions that maps and leaderboards share: a DotMap as a store. */
#include "crdt/delta/path.h"
#include "crdt/packed/pages.h"
#include "crdt/types/type.h"

#include <string.h>

int gs_store_map_open(union gs_store *store, struct gs_memory *memory) {
    store->map = gs_memory_zalloc(memory, sizeof(*store->map));
    return store->map ? 0 : GS_ENOMEM;
}

void gs_store_map_close(union gs_store *store, struct gs_memory *memory) {
    if (store->map) {
        gs_dot_map_close(store->map, memory);
        gs_memory_free(memory, store->map, sizeof(*store->map));
    }
}

bool gs_store_map_is_empty(const union gs_store *store) {
    return gs_dot_map_is_empty(store->map);
}

bool gs_store_map_is_alive(const union gs_store *store) {
    return gs_dot_map_is_alive(store->map);
}

int gs_store_map_join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining) {
    return gs_dot_map_join(store->map, other->map, joining);
}

void gs_store_map_retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen) {
    gs_dot_map_retain(store->map, memory, seen);
}

void gs_store_map_compact(union gs_store *store, const struct gs_compacting *compacting) {
    struct gs_dot_map *map = store->map;
    struct gs_field *next = gs_dot_map_next_unpacked(map, NULL);
    map->shown_count = 0;
    while (next) {
        struct gs_field *field = next;
        next = gs_dot_map_next_unpacked(map, field);
        if (gs_field_ops(field)->compact) {
            gs_field_ops(field)->compact(&field->store, compacting);
        }
        gs_dot_map_prune(map, compacting->memory, field);
    }
}

/* The next field that the form shows: all, or those that are alive. */
static const struct gs_field *next_encoded(struct gs_ordered_cursor *cursor, enum gs_encode_form form) {
    const struct gs_field *field = gs_ordered_next(cursor);
    while (field && form == GS_ENCODE_CANONICAL && !gs_field_is_alive(field)) {
        field = gs_ordered_next(cursor);
    }
    return field;
}

void gs_field_encode_name(const struct gs_field *field, struct gs_buffer *out) {
    gs_write_array(out, field->presence ? 4 : 3);
    gs_write_str(out, field->name, field->name_length);
    gs_write_uint(out, field->type);
}

void gs_field_encode(const struct gs_field *field, const struct gs_encoding *encoding) {
    gs_field_encode_name(field, encoding->out);
    gs_field_ops(field)->encode(&field->store, encoding);
    if (field->presence) {
        gs_dots_encode(gs_dot_set_dots(field->presence), field->presence->count, encoding);
    }
}

/* How many fields there are is known when they are written: to look at a million of them twice takes longer than to
 * move their bytes. */
static void put_count(uint32_t count, size_t at, struct gs_buffer *out) {
    uint8_t head[8];
    size_t end = out->length;
    gs_write_array(out, count);
    size_t length = out->length - end;
    if (!out->failed) {
        memcpy(head, out->bytes + end, length);
        memmove(out->bytes + at + length, out->bytes + at, end - at);
        memcpy(out->bytes + at, head, length);
    }
}

void gs_store_map_encode_own(const struct gs_dot_map *map, const struct gs_encoding *encoding) {
    if (map->season > 0) {
        gs_write_uint(encoding->out, map->season);
    } else {
        gs_dots_encode(gs_dot_set_dots(&map->presence), map->presence.count, encoding);
    }
}

void gs_store_map_encode(const union gs_store *store, const struct gs_encoding *encoding) {
    const struct gs_dot_map *map = store->map;
    struct gs_buffer *out = encoding->out;
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    const struct gs_field *field = NULL;
    uint32_t count = 0;
    gs_write_array(out, 2);
    gs_store_map_encode_own(map, encoding);
    size_t at = out->length;
    struct gs_slot slot = {0};
    const enum gs_page_format format = encoding->form == GS_ENCODE_FULL ? GS_PAGE_STATE : GS_PAGE_CANONICAL;
    if (map->pages && (encoding->used || !gs_packing_has_origins(map->pages->packing, encoding->origins))) {
        cursor = gs_dot_map_cursor(map);
    }
    for (; (field = next_encoded(&cursor, encoding->form)); count++) {
        if (map->pages) {
            struct gs_slice name = gs_field_name(field);
            gs_pages_copy(map->pages, format, &slot, &name, out);
        }
        gs_field_encode(field, encoding);
    }
    if (map->pages) {
        gs_pages_copy(map->pages, format, &slot, NULL, out);
        count += map->pages->fields;
    }
    put_count(count, at, out);
}

int gs_store_map_visit_origins(const union gs_store *store, enum gs_encode_form form, gs_origin_visit_fn visit,
                               void *context) {
    struct gs_ordered_cursor cursor = {.ordered = &store->map->fields};
    const struct gs_field *field = NULL;
    int error = 0;
    while (error == 0 && (field = gs_ordered_next(&cursor))) {
        const struct gs_type_ops *ops = gs_field_ops(field);
        if (ops->visit_origins && (form == GS_ENCODE_FULL || gs_field_is_alive(field))) {
            error = ops->visit_origins(&field->store, form, visit, context);
        }
    }
    return error;
}

/* True if (name, type) comes after the field before it, or is the first. */
static bool in_order(const struct gs_field *before, struct gs_slice name, int type) {
    int order = before ? gs_slice_compare(gs_field_name(before), name) : -1;
    return order < 0 || (order == 0 && before->type < type);
}

static void decode_presence(struct gs_field *field, struct gs_decoding *decoding) {
    struct gs_dot_set *presence = gs_field_obtain_presence(field, decoding->memory);
    if (!presence) {
        gs_reader_fail(decoding->reader, GS_ENOMEM);
        return;
    }
    gs_dot_set_decode(presence, decoding);
    if (presence->count == 0 || !gs_type_has_presence(field->type)) {
        gs_reader_fail(decoding->reader, GS_EFORMAT);
    }
}

struct gs_field *gs_field_decode(struct gs_decoding *decoding, bool (*holds)(int type)) {
    struct gs_reader *reader = decoding->reader;
    uint32_t length = gs_read_array(reader, UINT32_MAX);
    struct gs_slice name = gs_read_str(reader, GS_NAME_BYTES_MAX);
    int type = (int)gs_read_u32(reader, UINT8_MAX);
    if (reader->error != 0) {
        return NULL;
    }
    bool fits = holds ? length == 3 && holds(type) : (length == 3 || length == 4) && gs_type_find(type);
    if (!fits || !gs_name_valid(name)) {
        gs_reader_fail(reader, GS_EFORMAT);
        return NULL;
    }
    struct gs_field *field = gs_field_new(decoding->memory, name, type);
    if (!field) {
        gs_reader_fail(reader, GS_ENOMEM);
        return NULL;
    }
    gs_field_ops(field)->decode(&field->store, decoding);
    if (length > 3) {
        decode_presence(field, decoding);
    }
    if (gs_field_is_empty(field)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    if (reader->error != 0) {
        gs_field_free(field, decoding->memory);
        return NULL;
    }
    return field;
}

void gs_store_map_decode(union gs_store *store, struct gs_decoding *decoding, bool (*holds)(int type)) {
    struct gs_reader *reader = decoding->reader;
    gs_read_array_exact(reader, 2);
    if (holds && gs_peek_kind(reader) == GS_KIND_INT) {
        store->map->season = gs_season_decode(reader);
    } else {
        gs_dot_set_decode(&store->map->presence, decoding);
    }
    uint32_t count = gs_read_array(reader, UINT32_MAX);
    bool too_deep = !holds && count > 0 && decoding->depth == GS_PATH_DEPTH_MAX;
    if (too_deep || (holds && store->map->presence.count > 0)) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    const struct gs_field *before = NULL;
    decoding->depth++;
    for (uint32_t i = 0; i < count && reader->error == 0; i++) {
        struct gs_field *field = gs_field_decode(decoding, holds);
        if (!field) {
            break;
        }
        int error = in_order(before, gs_field_name(field), field->type)
                        ? gs_ordered_append(&store->map->fields, decoding->memory, field)
                        : GS_EFORMAT;
        if (error != 0) {
            gs_field_free(field, decoding->memory);
            gs_reader_fail(reader, error);
            break;
        }
        before = field;
    }
    decoding->depth--;
}

int gs_store_map_collect(const union gs_store *store, struct gs_collecting *collecting,
                         struct gs_cleared *ret_cleared) {
    return gs_dot_map_collect(store->map, collecting, ret_cleared);
}

int gs_store_map_clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory) {
    return gs_dot_map_clear(store->map, cleared, memory);
}
