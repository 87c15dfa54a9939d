#include "node/core/rules/schema_split.h"

#include "node/core/rules/rules.h"

#include <globalstate/json.h>

#include <string.h>

static void copy(struct gs_buffer *out, struct gs_slice bytes) {
    gs_buffer_append(out, bytes.bytes, bytes.length);
}

static void write_name(struct gs_buffer *out, struct gs_slice name) {
    gs_write_str(out, name.bytes, name.length);
}

static uint32_t open_map(struct gs_reader *reader, struct gs_slice map) {
    gs_reader_init(reader, map.bytes, map.length);
    return gs_value_kind(map) == GS_KIND_MAP && map.length > 0 ? gs_read_map(reader, UINT32_MAX) : 0;
}

static bool is_in(struct gs_slice names, struct gs_slice name) {
    struct gs_reader reader;
    gs_reader_init(&reader, names.bytes, names.length);
    for (uint32_t left = names.length > 0 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
        if (gs_slice_compare(gs_read_str(&reader, SIZE_MAX), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Writes the field's definition with or without `index`. */
static void write_field(struct gs_slice field, bool with, struct gs_buffer *out) {
    const struct gs_slice index = gs_slice_make("index", 5);
    struct gs_reader reader;
    uint32_t count = open_map(&reader, field);
    bool has = gs_map_get(field, "index").length > 0;
    bool due = with;
    if (gs_value_kind(field) != GS_KIND_MAP) {
        copy(out, field);
        return;
    }
    gs_write_map(out, count - (has ? 1 : 0) + (with ? 1 : 0));
    for (; count > 0; count--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_read_value(&reader);
        int order = gs_slice_compare(name, index);
        if (due && order >= 0) {
            write_name(out, index);
            gs_write_bool(out, true);
            due = false;
        }
        if (order != 0) {
            write_name(out, name);
            copy(out, value);
        }
    }
    if (due) {
        write_name(out, index);
        gs_write_bool(out, true);
    }
}

static bool may_have(struct gs_slice field) {
    struct gs_slice type = gs_map_text(field, "type");
    return type.length > 0 && !gs_slice_is(type, "map") && !gs_slice_is(type, "leaderboard");
}

static bool has_index(struct gs_slice field) {
    struct gs_slice index = gs_map_get(field, "index");
    return index.length == 1 && index.bytes[0] == 0xc3;
}

bool gs_schema_adds(struct gs_slice name) {
    return gs_slice_is(name, "indexes") || gs_slice_is(name, "homes") || gs_slice_is(name, "storedAs");
}

/* Writes the document without the members that GET adds. Only the fields in `names`, which may be NULL, get `index`. */
static void rewrite(struct gs_slice document, const struct gs_slice *names, struct gs_buffer *out) {
    struct gs_reader reader;
    struct gs_reader fields;
    uint32_t count = open_map(&reader, document);
    gs_write_map(out, count - (gs_map_get(document, "indexes").length > 0 ? 1 : 0) -
                          (gs_map_get(document, "homes").length > 0 ? 1 : 0) -
                          (gs_map_get(document, "storedAs").length > 0 ? 1 : 0));
    for (; count > 0; count--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_read_value(&reader);
        if (gs_schema_adds(name)) {
            continue;
        }
        write_name(out, name);
        if (!gs_slice_is(name, "fields") || gs_value_kind(value) != GS_KIND_MAP) {
            copy(out, value);
            continue;
        }
        uint32_t left = open_map(&fields, value);
        gs_write_map(out, left);
        for (; left > 0; left--) {
            struct gs_slice path = gs_read_str(&fields, SIZE_MAX);
            struct gs_slice field = gs_read_value(&fields);
            write_name(out, path);
            write_field(field, names != NULL && may_have(field) && (has_index(field) || is_in(*names, path)), out);
        }
    }
}

void gs_schema_split(struct gs_slice document, struct gs_buffer *ret_plain, struct gs_buffer *ret_index) {
    struct gs_reader reader;
    struct gs_buffer names = {0};
    uint32_t count = 0;
    for (uint32_t left = open_map(&reader, gs_map_get(document, "fields")); left > 0; left--) {
        struct gs_slice path = gs_read_str(&reader, SIZE_MAX);
        if (has_index(gs_read_value(&reader))) {
            write_name(&names, path);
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
