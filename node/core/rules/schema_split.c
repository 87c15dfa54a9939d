#include "node/core/rules/schema_split.h"

#include "node/base/items.h"
#include "node/core/rules/rules.h"

#include <globalstate/json.h>

static void copy(struct gs_buffer *out, struct gs_slice bytes) {
    gs_buffer_append(out, bytes.bytes, bytes.length);
}

static void write_name(struct gs_buffer *out, struct gs_slice name) {
    gs_write_str(out, name.bytes, name.length);
}

/* A value that is not a map has no members. */
static struct gs_items members_of(struct gs_slice map) {
    return gs_items_of(gs_value_kind(map) == GS_KIND_MAP ? map : (struct gs_slice){0});
}

static bool is_in(struct gs_slice names, struct gs_slice name) {
    for (struct gs_items each = gs_items_of(names); !each.is_map && gs_items_next(&each);) {
        if (gs_slice_compare(gs_item_text(each.value), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Writes the field's definition with or without `index`. */
static void write_field(struct gs_slice field, bool with, struct gs_buffer *out) {
    static const uint8_t yes[] = {0xc3}; /* true, in MessagePack */
    struct gs_buffer changed = {0};
    copy(&changed, field);
    if (gs_value_kind(field) == GS_KIND_MAP) {
        gs_items_set(&changed, gs_characters_of("index"), gs_slice_make(yes, with ? 1 : 0));
    }
    copy(out, gs_contents_of(&changed));
    gs_buffer_close(&changed);
}

static bool may_have(struct gs_slice field) {
    struct gs_slice type = gs_map_text(field, "type");
    return type.length > 0 && !gs_slice_is(type, "map") && !gs_slice_is(type, "leaderboard");
}

static bool has_index(struct gs_slice field) {
    return gs_item_is_true(gs_map_get(field, "index"));
}

bool gs_schema_adds(struct gs_slice name) {
    return gs_slice_is(name, "indexes") || gs_slice_is(name, "homes") || gs_slice_is(name, "storedAs");
}

/* Writes the document without the members that GET adds. Only the fields in `names`, which may be NULL, get `index`. */
static void rewrite(struct gs_slice document, const struct gs_slice *names, struct gs_buffer *out) {
    struct gs_items each = members_of(document);
    gs_write_map(out, each.left - (gs_map_get(document, "indexes").length > 0 ? 1 : 0) -
                          (gs_map_get(document, "homes").length > 0 ? 1 : 0) -
                          (gs_map_get(document, "storedAs").length > 0 ? 1 : 0));
    while (gs_items_next(&each)) {
        if (gs_schema_adds(each.name)) {
            continue;
        }
        write_name(out, each.name);
        if (!gs_slice_is(each.name, "fields") || gs_value_kind(each.value) != GS_KIND_MAP) {
            copy(out, each.value);
            continue;
        }
        struct gs_items fields = gs_items_of(each.value);
        gs_write_map(out, fields.left);
        while (gs_items_next(&fields)) {
            const struct gs_slice field = fields.value;
            write_name(out, fields.name);
            write_field(field, names != NULL && may_have(field) && (has_index(field) || is_in(*names, fields.name)),
                        out);
        }
    }
}

void gs_schema_split(struct gs_slice document, struct gs_buffer *ret_plain, struct gs_buffer *ret_index) {
    struct gs_buffer names = {0};
    uint32_t count = 0;
    for (struct gs_items each = members_of(gs_map_get(document, "fields")); gs_items_next(&each);) {
        if (has_index(each.value)) {
            write_name(&names, each.name);
            count++;
        }
    }
    rewrite(document, NULL, ret_plain);
    if (count > 0) {
        gs_write_array(ret_index, count);
        copy(ret_index, gs_slice_make(names.bytes, names.length));
    }
    gs_buffer_close(&names);
}

void gs_schema_join(struct gs_slice plain, struct gs_slice index, struct gs_buffer *out) {
    if (gs_value_kind(plain) != GS_KIND_MAP || index.length == 0) {
        copy(out, plain);
        return;
    }
    rewrite(plain, &index, out);
}

void gs_schema_show(struct gs_slice document, struct gs_buffer *out) {
    gs_schema_join(gs_rules_entry(document, "schema"), gs_map_get(gs_map_get(document, "state"), "index"), out);
}
