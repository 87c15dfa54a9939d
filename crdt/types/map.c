/* Map: fields by (name, type), and dots of its own that keep it visible when it is empty. Concurrent changes of
 * different fields never meet; an unset takes away what its writer saw, and whatever was changed concurrently survives
 * with the path to it. One name with two types is a conflict (type_precedence): both are kept, the least type number is
 * shown. Store: struct gs_dot_map. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/pages.h"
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

void gs_map_write_entry(struct gs_slice name, const struct gs_field *field, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_slice(out, "key", name);
    gs_json_name(out, "value");
    gs_field_ops(field)->write_json(&field->store, out);
    gs_json_end_object(out);
}

/* aggregate/entries.c reads the pages of maps itself, because the root also has aliases and a hidden name. */
static const struct gs_type_entries places = {.count = count_entries};

static void write_value(const union gs_store *store, struct gs_buffer *out) {
    write_fields(store->map, gs_dot_map_next_shown, out);
}

static void write_key(struct gs_slice name, struct gs_buffer *out) {
    gs_buffer_byte(out, ',');
    gs_json_write_string(name.bytes, name.length, out);
    gs_buffer_byte(out, ':');
}

void gs_map_write_member(struct gs_slice name, const struct gs_field *field, struct gs_buffer *out) {
    write_key(name, out);
    gs_field_ops(field)->write_json(&field->store, out);
}

static bool write_object(const struct gs_dot_map *map, bool is_root, const struct gs_shown_name *aliases,
                         uint32_t alias_count, struct gs_texts *texts, struct gs_buffer *out);

/* Caches a long collection, and a short map that a collection may keep from being packed. Returns true if the field is
 * or contains such a collection. */
static bool write_cached_member(const struct gs_field *field, struct gs_texts *texts, struct gs_buffer *out) {
    enum { COLLECTION_BYTES_MIN = 128 };
    const struct gs_type_ops *ops = gs_field_ops(field);
    const size_t begin = out->length;
    bool is_unpackable = ops->entries && field->type != GS_TYPE_SET;
    bool is_worthwhile = false;
    if (field->text > 0 && gs_texts_copy(texts, field, out)) {
        return true;
    }
    write_key(gs_field_name(field), out);
    if (field->type == GS_TYPE_MAP) {
        is_unpackable = write_object(field->store.map, false, NULL, 0, texts, out);
        is_worthwhile = is_unpackable && !field->store.map->pages && out->length - begin <= GS_SLOT_BYTES_MAX;
    } else {
        ops->write_json(&field->store, out);
        is_worthwhile = ops->entries && out->length - begin >= COLLECTION_BYTES_MIN;
    }
    if (is_worthwhile && !out->failed) {
        gs_texts_add(texts, field, gs_slice_make(out->bytes + begin, out->length - begin));
    }
    return is_unpackable || is_worthwhile;
}

/* Merges the unpacked fields, the packed ones and the aliases. The first member's comma becomes the opening brace.
 * `texts` may be NULL. Returns true if write_cached_member did for any member. */
static bool write_object(const struct gs_dot_map *map, bool is_root, const struct gs_shown_name *aliases,
                         uint32_t alias_count, struct gs_texts *texts, struct gs_buffer *out) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    struct gs_slot slot = {0};
    size_t begin = out->length;
    bool has_unpackable = false;
    for (const struct gs_field *field = step(&cursor, NULL); field || alias_count > 0;) {
        const bool is_alias = alias_count > 0 && (!field || gs_slice_compare(aliases->name, gs_field_name(field)) < 0);
        struct gs_shown_name member;
        if (is_alias) {
            member = *aliases++;
            alias_count--;
        } else {
            member = (struct gs_shown_name){.name = gs_field_name(field), .field = field};
            field = step(&cursor, field);
        }
        if (is_root && gs_expiry_is_name(member.name)) {
            continue;
        }
        if (map->pages) {
            gs_pages_copy(map->pages, GS_PAGE_JSON, &slot, &member.name, out);
        }
        if (texts && !is_alias) {
            has_unpackable |= write_cached_member(member.field, texts, out);
        } else {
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
    return has_unpackable;
}

static void write_json(const union gs_store *store, struct gs_buffer *out) {
    (void)write_object(store->map, false, NULL, 0, NULL, out);
}

void gs_root_write_value(const struct gs_dot_map *root, struct gs_buffer *out) {
    write_fields(root, gs_root_next_shown, out);
}

void gs_root_write_json(const struct gs_aggregate *aggregate, const struct gs_shown_name *aliases, uint32_t alias_count,
                        struct gs_buffer *out) {
    struct gs_texts *texts = aggregate->packing ? &aggregate->packing->texts : NULL;
    (void)write_object(&aggregate->root, true, aliases, alias_count, texts, out);
    if (texts) {
        gs_texts_sweep(texts);
    }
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
