/* Map: fields by (name, type), and dots of its own that keep it visible when it is empty. Concurrent changes of
 * different fields never meet; an unset takes away what its writer saw, and whatever was changed concurrently survives
 * with the path to it. One name with two types is a conflict (type_precedence): both are kept, the least type number is
 * shown. Store: struct gs_dot_map. */
#include "crdt/dots/root.h"
#include "crdt/packed/members.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

/* Returns the visible field after `field`, or the first one for NULL. */
typedef struct gs_field *(*next_fn)(const struct gs_dot_map *map, const struct gs_field *field);

static void write_fields(const struct gs_dot_map *map, next_fn next, struct gs_buffer *out) {
    uint32_t count = 0;
    for (struct gs_field *f = next(map, NULL); f; f = next(map, f)) {
        count++;
    }
    gs_write_map(out, count);
    for (struct gs_field *f = next(map, NULL); f; f = next(map, f)) {
        gs_write_str(out, f->name, f->name_length);
        gs_field_ops(f)->write_value(&f->store, out);
    }
}

/* The fields that are shown, one after the other: of each name the first that is alive. */
static const struct gs_field *step(struct gs_ordered_cursor *cursor, const struct gs_field *before) {
    const struct gs_field *field = gs_ordered_next(cursor);
    while (field && (!gs_field_is_alive(field) ||
                     (before && gs_slice_compare(gs_field_name(field), gs_field_name(before)) == 0))) {
        field = gs_ordered_next(cursor);
    }
    return field;
}

static uint32_t count_entries(const union gs_store *store) {
    struct gs_ordered_cursor cursor = {.ordered = &store->map->fields};
    uint32_t count = store->map->pages ? store->map->pages->fields : 0;
    for (const struct gs_field *f = NULL; (f = step(&cursor, f));) {
        count++;
    }
    return count;
}

static bool find_entry(const union gs_store *store, struct gs_slice value, uint32_t *ret_place) {
    struct gs_slice name;
    if (!gs_text_read(value, &name) || !gs_dot_map_shown(store->map, name)) {
        return false;
    }
    struct gs_map_members members = gs_map_members_begin(store->map, false);
    uint32_t place = gs_map_members_skip_pages(&members, UINT32_MAX, &name);
    while (gs_map_members_next(&members) && gs_slice_compare(members.name, name) != 0) {
        place++;
    }
    *ret_place = place;
    return true;
}

void gs_map_write_entry(struct gs_slice name, const struct gs_field *field, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "key", name);
    gs_json_name(out, "value");
    gs_field_ops(field)->write_json(&field->store, out);
    gs_json_end_object(out);
}

static void write_entries(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out) {
    struct gs_map_members members = gs_map_members_begin(store->map, false);
    const uint32_t skipped = gs_map_members_skip_pages(&members, from, NULL);
    for (uint32_t i = skipped; i < from + count && gs_map_members_next(&members); i++) {
        if (i >= from && members.field) {
            gs_map_write_entry(members.name, members.field, out);
        } else if (i >= from) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "key", members.name);
            gs_json_raw(out, "value", members.json);
            gs_json_end_object(out);
        }
    }
}

/* The key is the name before the gap. */
static void mark(const union gs_store *store, uint32_t place, struct gs_buffer *out) {
    struct gs_map_members members = gs_map_members_begin(store->map, false);
    for (uint32_t i = gs_map_members_skip_pages(&members, place - 1, NULL); i < place; i++) {
        gs_map_members_next(&members);
    }
    gs_buffer_append(out, members.name.bytes, members.name.length);
}

static bool seek(const union gs_store *store, struct gs_slice key, uint32_t *ret_place) {
    struct gs_map_members members = gs_map_members_begin(store->map, false);
    uint32_t place = gs_map_members_skip_pages(&members, UINT32_MAX, &key);
    while (gs_map_members_next(&members) && gs_slice_compare(members.name, key) <= 0) {
        place++;
    }
    *ret_place = place;
    return true;
}

static const struct gs_type_entries places = {
    .count = count_entries, .find = find_entry, .write = write_entries, .mark = mark, .seek = seek};

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    write_fields(store->map, gs_dot_map_next_shown, out);
}

void gs_map_write_member(struct gs_slice name, const struct gs_field *field, struct gs_buffer *out) {
    gs_buffer_byte(out, ',');
    gs_json_write_string(name.bytes, name.length, out);
    gs_buffer_byte(out, ':');
    gs_field_ops(field)->write_json(&field->store, out);
}

/* Merges the unpacked fields, the packed ones and the aliases. The first member's comma becomes the opening brace. */
static void write_object(const struct gs_dot_map *map, bool is_root, const struct gs_shown_name *aliases,
                         uint32_t alias_count, struct gs_buffer *out) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    struct gs_slot slot = {0};
    size_t begin = out->length;
    for (const struct gs_field *field = step(&cursor, NULL); field || alias_count > 0;) {
        struct gs_shown_name member;
        if (alias_count > 0 && (!field || gs_slice_compare(aliases->name, gs_field_name(field)) < 0)) {
            member = *aliases++;
            alias_count--;
        } else {
            member = (struct gs_shown_name){.name = gs_field_name(field), .field = field};
            field = step(&cursor, field);
        }
        if (map->pages) {
            gs_pages_copy(map->pages, GS_PAGE_JSON, &slot, &member.name, out);
        }
        if (!is_root || !gs_expiry_is_name(member.name)) {
            gs_map_write_member(member.name, member.field, out);
        }
    }
    if (map->pages) {
        gs_pages_copy(map->pages, GS_PAGE_JSON, &slot, NULL, out);
    }
    if (out->length > begin) {
        out->bytes[begin] = '{';
    } else {
        gs_buffer_byte(out, '{');
    }
    gs_buffer_byte(out, '}');
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    write_object(store->map, false, NULL, 0, out);
}

void gs_root_write_value(const struct gs_dot_map *root, struct gs_buffer *out) {
    write_fields(root, gs_root_next_shown, out);
}

void gs_root_write_json(const struct gs_dot_map *root, const struct gs_shown_name *aliases, uint32_t alias_count,
                        struct gs_buffer *out) {
    write_object(root, true, aliases, alias_count, out);
}

static bool has(const union gs_store *store, struct gs_slice value) {
    struct gs_slice name;
    return gs_text_read(value, &name) && gs_dot_map_shown(store->map, name) != NULL;
}

static void decode(union gs_store *store, struct gs_decoding *decoding) {
    gs_store_map_decode(store, decoding, NULL);
}

static int apply(union gs_store *store, const struct gs_applying *applying) {
    struct gs_dot_set *presence = &store->map->presence;
    bool seen = applying->seen && gs_context_contains(applying->seen, &applying->dot);
    if (!seen && gs_dot_set_add(presence, applying->memory, &applying->dot) != 0) {
        return GS_ENOMEM;
    }
    gs_dot_set_subtract(presence, applying->memory, applying->change->dots, applying->change->dot_count);
    return 0;
}

/* Make map: gives presence to a map that has none. */
static int resolve(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *ret_change) {
    (void)op;
    (void)writer;
    (void)arena;
    (void)ret_change;
    return !store || store->map->presence.count == 0;
}

static const struct gs_op first = {.kind = GS_OP_MAKE_MAP};

const struct gs_type_ops gs_type_map = {
    .name = "map",
    .traits = GS_TRAIT_COLLECTION | GS_TRAIT_SETTABLE | GS_TRAIT_ROSTER,
    .first = &first,
    .clears = GS_CLEARS_TREE,
    .open = gs_store_map_open,
    .close = gs_store_map_close,
    .is_empty = gs_store_map_is_empty,
    .is_alive = gs_store_map_is_alive,
    .join = gs_store_map_join,
    .retain = gs_store_map_retain,
    .compact = gs_store_map_compact,
    .entries = &places,
    .has = has,
    .write_value = write_value,
    .write_json = write_json,
    .encode = gs_store_map_encode,
    .decode = decode,
    .visit_origins = gs_store_map_visit_origins,
    .apply = apply,
    .collect = gs_store_map_collect,
    .clear = gs_store_map_clear,
    .resolve = resolve,
};

static void write_op(const struct gs_op *op, struct gs_buffer *out) {
    (void)op;
    gs_buffer_text(out, ",\"value\":{}");
}

static void write_change(const struct gs_change *change, struct gs_buffer *out) {
    (void)change;
    gs_buffer_text(out, ",\"value\":{}");
}

const struct gs_kind_info gs_kind_make_map = {
    .op = "set",
    .type = GS_TYPE_MAP,
    .parts = GS_PART_DOTS,
    .traits = GS_KIND_AT_ROOT,
    .write_op = write_op,
    .write_change = write_change,
};
