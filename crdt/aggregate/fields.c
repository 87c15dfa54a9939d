#include <globalstate/fields.h>

#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/outline.h"
#include "crdt/dots/root.h"
#include "crdt/packed/members.h"
#include "crdt/packed/value.h"
#include "crdt/types/elements.h"

#include <string.h>

enum { SMALL_BYTES = GS_SLOT_BYTES_MAX, SMALL_COLLECTION = 32 };

struct gs_preview {
    const struct gs_aggregate *aggregate;
    const struct gs_delta *delta;
    struct gs_memory memory;
    struct gs_dot_map fields; /* The copied top-level fields, with the delta applied. */
    struct gs_slice *names;   /* The names copied so far, including absent ones. */
    uint32_t count, capacity;
    bool is_whole; /* All names have been copied. */
    bool has_outline;
    struct gs_outline outline;
};

static const struct gs_field *find_field(const struct gs_dot_map *root, const struct gs_path *path) {
    return gs_expiry_is_at(path) ? NULL : gs_dot_map_shown_at(root, path);
}

static int write_field(const struct gs_field *field, struct gs_buffer *out) {
    if (field && out) {
        gs_type_find(field->type)->write_value(&field->store, out);
    }
    return field ? field->type : 0;
}

int gs_aggregate_field(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out) {
    return write_field(find_field(&aggregate->root, path), out);
}

int gs_aggregate_field_recent(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t limit,
                              struct gs_buffer *out) {
    const struct gs_field *field = find_field(&aggregate->root, path);
    if (!field || field->type != GS_TYPE_LOG) {
        return write_field(field, out);
    }
    gs_log_write_last(&field->store, limit, out);
    return GS_TYPE_LOG;
}

gs_hlc gs_aggregate_clock_at(const struct gs_aggregate *aggregate, const struct gs_path *path, gs_origin *ret_by) {
    const struct gs_field *field = gs_dot_map_shown_at(&aggregate->root, path);
    static const struct gs_entry none;
    const bool is_register = field && field->type == GS_TYPE_REGISTER;
    const struct gs_entry *entry = is_register ? gs_field_ops(field)->winner(&field->store.fun) : &none;
    *ret_by = entry->dot.origin;
    return entry->clock;
}

uint32_t gs_aggregate_count_entries(const struct gs_aggregate *aggregate, const struct gs_path *path) {
    return gs_field_count_entries(find_field(&aggregate->root, path));
}

struct gs_slice gs_aggregate_set_element(const struct gs_aggregate *aggregate, const struct gs_path *path,
                                         uint32_t index) {
    const struct gs_ordered *elements = &find_field(&aggregate->root, path)->store.elements;
    struct gs_ordered_cursor cursor = gs_ordered_cursor_at(elements, index);
    return gs_element_value(gs_ordered_next(&cursor));
}

bool gs_aggregate_set_begins_with(const struct gs_aggregate *aggregate, const struct gs_path *path, uint32_t limit,
                                  struct gs_slice value) {
    return gs_elements_begin_with(&find_field(&aggregate->root, path)->store.elements, limit, value);
}

static const struct gs_dot_map *find_map(const struct gs_dot_map *root, const struct gs_path *path) {
    const struct gs_field *field = path->depth > 0 ? gs_dot_map_shown_at(root, path) : NULL;
    return path->depth == 0 ? root : field && field->type == GS_TYPE_MAP ? field->store.map : NULL;
}

static void write_names(const struct gs_dot_map *root, const struct gs_path *path, struct gs_buffer *out) {
    const struct gs_dot_map *map = find_map(root, path);
    uint32_t count = 0;
    if (!map) {
        gs_write_array(out, 0);
        return;
    }
    struct gs_map_members members = gs_map_members_begin(map, path->depth == 0);
    for (struct gs_map_members ahead = members; gs_map_members_next(&ahead);) {
        count++;
    }
    gs_write_array(out, count);
    while (gs_map_members_next(&members)) {
        gs_write_str(out, members.name.bytes, members.name.length);
    }
}

uint32_t gs_aggregate_count_names(const struct gs_aggregate *aggregate, uint32_t limit) {
    struct gs_map_members members = gs_map_members_begin(&aggregate->root, true);
    uint32_t count = 0;
    while (count < limit && gs_map_members_next(&members)) {
        count++;
    }
    return count;
}

void gs_aggregate_names(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out) {
    write_names(&aggregate->root, path, out);
}

/* Appends the value of the current member. Returns false if it is not small, or if `out` grows beyond `end`. */
static bool write_small(const struct gs_map_members *member, size_t end, struct gs_buffer *out) {
    const struct gs_field *field = member->field;
    if (!field) {
        return gs_packed_write_value(member->json, out) && out->length <= end;
    }
    if (field->type != GS_TYPE_MAP) {
        /* Every collection that can be packed must count, so that the result does not depend on the packing. */
        const bool is_short = !gs_type_has(field->type, GS_TRAIT_COLLECTION) ||
                              (gs_field_ops(field)->is_settled && gs_field_count_entries(field) <= SMALL_COLLECTION);
        return is_short && write_field(field, out) != 0 && out->length <= end;
    }
    const uint32_t count = gs_field_count_entries(field);
    bool fits = count <= SMALL_BYTES / 2;
    gs_write_map(out, count);
    for (struct gs_map_members below = gs_map_members_begin(field->store.map, false);
         fits && gs_map_members_next(&below);) {
        gs_write_str(out, below.name.bytes, below.name.length);
        fits = write_small(&below, end, out);
    }
    return fits && out->length <= end;
}

void gs_aggregate_small_values(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice first,
                               uint32_t limit, struct gs_buffer *out) {
    const struct gs_dot_map *map = find_map(&aggregate->root, path);
    if (!map) {
        return;
    }
    struct gs_map_members members = gs_map_members_begin(map, path->depth == 0);
    gs_map_members_seek(&members, first);
    for (; limit > 0 && gs_map_members_next(&members); limit--) {
        const size_t start = out->length;
        uint16_t length = 0;
        gs_buffer_append(out, &length, sizeof length);
        if (write_small(&members, out->length + SMALL_BYTES, out)) {
            length = (uint16_t)(out->length - start - sizeof length);
        }
        if (out->failed != 0) {
            return;
        }
        memcpy(out->bytes + start, &length, sizeof length);
        out->length = start + sizeof length + length;
    }
}

static bool has_texts(const struct gs_field *field) {
    return field && (field->type == GS_TYPE_MAP || field->type == GS_TYPE_SET || field->type == GS_TYPE_SET_RW ||
                     field->type == GS_TYPE_REGISTER);
}

void gs_aggregate_texts(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_buffer *out) {
    const struct gs_field *field = find_field(&aggregate->root, path);
    struct gs_buffer value = {.memory = out->memory};
    struct gs_reader reader;
    if (!has_texts(field)) {
        return;
    }
    if (field->type == GS_TYPE_MAP) {
        write_names(&aggregate->root, path, &value);
    } else {
        (void)write_field(field, &value);
    }
    gs_reader_init(&reader, value.bytes, value.failed == 0 ? value.length : 0);
    reader.nodes_left = UINT32_MAX;
    uint32_t left = gs_peek_kind(&reader) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 1;
    for (; left > 0 && reader.error == 0; left--) {
        const bool is_text = gs_peek_kind(&reader) == GS_KIND_STR;
        const struct gs_slice element = gs_skip_value(&reader);
        gs_buffer_append(out, element.bytes, is_text ? element.length : 0);
    }
    out->failed = out->failed != 0 ? out->failed : value.failed;
    gs_buffer_close(&value);
}

bool gs_aggregate_holds_text(const struct gs_aggregate *aggregate, const struct gs_path *path, struct gs_slice text) {
    const struct gs_field *field = find_field(&aggregate->root, path);
    if (!has_texts(field) || field->type != GS_TYPE_REGISTER) {
        return has_texts(field) && gs_type_find(field->type)->has(&field->store, text);
    }
    struct gs_buffer texts = {0};
    struct gs_reader reader;
    bool found = false;
    gs_aggregate_texts(aggregate, path, &texts);
    gs_reader_init(&reader, texts.bytes, texts.failed == 0 ? texts.length : 0);
    reader.nodes_left = UINT32_MAX;
    while (!found && reader.error == 0 && reader.at != reader.end) {
        found = gs_slice_compare(gs_skip_value(&reader), text) == 0;
    }
    gs_buffer_close(&texts);
    return found;
}

static int visit_map(const struct gs_dot_map *map, struct gs_path *path, struct gs_slice *names, gs_field_fn visit,
                     void *context) {
    int result = 0;
    if (path->depth == GS_PATH_DEPTH_MAX) {
        return 0;
    }
    path->depth++;
    for (const struct gs_field *f = NULL; result == 0 && (f = gs_level_next_shown(map, f, path->depth - 1));) {
        names[path->depth - 1] = gs_field_name(f);
        result = visit(context, path, f->type);
        if (result == 0 && f->type == GS_TYPE_MAP) {
            result = visit_map(f->store.map, path, names, visit, context);
        }
    }
    path->depth--;
    return result;
}

int gs_aggregate_visit_fields(const struct gs_aggregate *aggregate, const struct gs_path *path, gs_field_fn visit,
                              void *context) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_path at = {.depth = path->depth, .names = names};
    const struct gs_dot_map *map = &aggregate->root;
    if (path->depth > 0) {
        const struct gs_field *field = gs_dot_map_shown_at(map, path);
        map = field && field->type == GS_TYPE_MAP ? field->store.map : NULL;
    }
    for (uint32_t i = 0; i < path->depth; i++) {
        names[i] = path->names[i];
    }
    return map ? visit_map(map, &at, names, visit, context) : 0;
}

struct gs_preview *gs_preview_new(const struct gs_aggregate *aggregate, const struct gs_delta *delta) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct gs_preview *preview = gs_memory_zalloc(&memory, sizeof(*preview));
    if (preview) {
        preview->aggregate = aggregate;
        preview->delta = delta;
        preview->memory = memory;
        preview->outline = (struct gs_outline){.aggregate = aggregate, .delta = delta, .memory = &preview->memory};
        preview->has_outline = true;
        for (uint32_t i = 0; i < delta->count && preview->has_outline; i++) {
            preview->has_outline = delta->changes[i].path.depth > 0 || delta->changes[i].kind != GS_OP_UNSET;
        }
    }
    return preview;
}

void gs_preview_free(struct gs_preview *preview) {
    if (preview) {
        if (preview->memory.used != sizeof(*preview)) { /* most previews are never read */
            gs_outline_close(&preview->outline);
            gs_dot_map_close(&preview->fields, &preview->memory);
            gs_memory_free(&preview->memory, preview->names, preview->capacity * sizeof(*preview->names));
        }
        struct gs_memory memory = preview->memory;
        gs_memory_free(&memory, preview, sizeof(*preview));
    }
}

static int apply(struct gs_preview *preview, const struct gs_change *change) {
    const struct gs_delta *delta = preview->delta;
    const struct gs_applying applying = {.memory = &preview->memory,
                                         .dot = {.origin = delta->origin, .at = {delta->seq, change->index}},
                                         .clock = delta->clock,
                                         .change = change};
    return gs_dot_map_apply(&preview->fields, &applying);
}

/* Changes to the whole aggregate are reapplied for each new name, because the data that they remove is copied only
 * then. */
static int bring(struct gs_preview *preview, struct gs_slice name) {
    if (preview->is_whole) {
        return 0;
    }
    for (uint32_t i = 0; i < preview->count; i++) {
        if (gs_slice_compare(preview->names[i], name) == 0) {
            return 0;
        }
    }
    const struct gs_delta *delta = preview->delta;
    int error = gs_array_grow(&preview->memory, &preview->names, preview->count, &preview->capacity, 4,
                              sizeof(*preview->names));
    error =
        error != 0 ? error : gs_dot_map_copy_named(&preview->fields, &preview->memory, &preview->aggregate->root, name);
    for (uint32_t i = 0; i < delta->count && error == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->path.depth == 0 || gs_slice_compare(change->path.names[0], name) == 0) {
            error = apply(preview, change);
        }
    }
    if (error == 0) {
        preview->names[preview->count++] = name;
    }
    return error;
}

/* Copies the field of the root only if the outline cannot answer. */
static int find_coming(struct gs_preview *preview, const struct gs_path *path, bool reads, bool counts,
                       struct gs_outlined *ret_found) {
    if (path->depth == 0) {
        return GS_EINVAL;
    }
    if (preview->has_outline && !gs_expiry_is_at(path)) {
        int error = gs_outline_find(&preview->outline, path, counts, ret_found);
        preview->has_outline = error == 0;
        if (error != 0 || !reads || ret_found->is_complete) {
            return error;
        }
    }
    int error = bring(preview, path->names[0]);
    const struct gs_field *field = error == 0 ? find_field(&preview->fields, path) : NULL;
    *ret_found = (struct gs_outlined){.field = field, .entries = counts ? gs_field_count_entries(field) : 0};
    return error;
}

int gs_preview_field(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out) {
    struct gs_outlined found = {0};
    int error = find_coming(preview, path, out != NULL, false, &found);
    return error != 0 ? error : write_field(found.field, out);
}

int gs_preview_count_entries(struct gs_preview *preview, const struct gs_path *path, uint32_t *ret_count) {
    struct gs_outlined found = {0};
    int error = find_coming(preview, path, false, true, &found);
    if (error == 0) {
        *ret_count = found.entries;
    }
    return error;
}

/* Starts over and copies all names at once, because adding them one by one would search the list each time. */
static int bring_all(struct gs_preview *preview) {
    if (preview->is_whole) {
        return 0;
    }
    gs_dot_map_close(&preview->fields, &preview->memory);
    preview->fields = (struct gs_dot_map){0};
    int error = 0;
    const struct gs_dot_map *root = &preview->aggregate->root;
    for (const struct gs_field *f = NULL; error == 0 && (f = gs_dot_map_next_shown(root, f));) {
        error = gs_dot_map_copy_named(&preview->fields, &preview->memory, root, gs_field_name(f));
    }
    for (uint32_t i = 0; i < preview->delta->count && error == 0; i++) {
        error = apply(preview, &preview->delta->changes[i]);
    }
    preview->is_whole = error == 0;
    return error;
}

int gs_preview_names(struct gs_preview *preview, const struct gs_path *path, struct gs_buffer *out) {
    int error = path->depth > 0 ? bring(preview, path->names[0]) : bring_all(preview);
    if (error == 0) {
        write_names(&preview->fields, path, out);
    }
    return error;
}
