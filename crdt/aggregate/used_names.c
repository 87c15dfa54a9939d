/* Copies the used `once` names of one aggregate to another, through the text form of crdt/FORMAT.md. */
#include "crdt/aggregate/impl.h"
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/types/release.h"
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/once.h>

#include <sodium.h>

enum { HEX_SIZE = 2 * GS_SERIES_PREFIX_SIZE };

struct walk {
    const struct gs_schema *schema;
    struct gs_buffer *out;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

static void write_runs(const struct gs_once *set, struct gs_buffer *out) {
    const char *separator = "";
    for (uint32_t i = 0; i < set->count; i++) {
        const struct gs_line *line = &set->lines[i];
        for (uint32_t j = 0; j < line->count; j++) {
            if (gs_step_is_used(gs_line_at(line, j))) {
                gs_buffer_text(out, separator);
                gs_buffer_hex(out, line->id.bytes, GS_SERIES_PREFIX_SIZE);
                gs_buffer_byte(out, ':');
                gs_buffer_number(out, j > 0 ? gs_line_at(line, j - 1).to.seq + 1 : 1);
                gs_buffer_byte(out, '-');
                gs_buffer_number(out, gs_line_at(line, j).to.seq);
                separator = " ";
            }
        }
    }
}

static int write_item(const struct gs_path *path, const struct gs_once *set, struct gs_buffer *out) {
    struct gs_buffer pointer = {0};
    gs_path_write(path, &pointer);
    gs_buffer_byte(&pointer, '\0');
    int error = pointer.failed;
    if (error == 0) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "path", gs_slice_make(pointer.bytes, pointer.length - 1));
        gs_json_open_text(out, "names");
        write_runs(set, out);
        gs_json_close_text(out);
        gs_json_end_object(out);
    }
    gs_buffer_close(&pointer);
    return error;
}

/* Writes the names of the counters `field` in `parent`. At depth 0, these are the names of whole changes. */
static int write_field(struct walk *walk, const struct gs_dot_map *parent, struct gs_slice field, uint32_t depth) {
    const struct gs_names plain = gs_names_find(parent, field, false);
    const struct gs_names bounded = gs_names_find(parent, field, true);
    const struct gs_rename *rename = depth > 0 ? gs_schema_rename(walk->schema, walk->names[0]) : NULL;
    struct gs_once set = {0};
    int error = gs_names_collect(&plain, depth == 0, &set);
    error = error != 0 ? error : gs_names_collect(&bounded, depth == 0, &set);
    for (uint32_t i = 0; error == 0 && set.count > 0 && i < (rename ? rename->count : 1); i++) {
        walk->names[0] = rename ? rename->names[i] : walk->names[0];
        error = write_item(&(struct gs_path){.depth = depth, .names = walk->names}, &set, walk->out);
    }
    gs_once_close(&set, NULL);
    return error;
}

/* Names outlive their fields, so the walk includes what is not visible. Packed fields have no names. */
static int write_map(struct walk *walk, const struct gs_dot_map *map, uint32_t depth) {
    struct gs_slice done = {0};
    int error = 0;
    for (const struct gs_field *field = gs_dot_map_next_unpacked(map, NULL); error == 0 && field;
         field = gs_dot_map_next_unpacked(map, field)) {
        const struct gs_slice name = gs_field_name(field);
        bool may_have_names =
            field->type == GS_TYPE_BOUNDED_COUNTER || (field->type == GS_TYPE_COUNTER && field->store.counter.once);
        walk->names[depth] = name;
        if (field->type == GS_TYPE_MAP) {
            error = write_map(walk, field->store.map, depth + 1);
        } else if (may_have_names && (!done.bytes || gs_slice_compare(done, name) != 0)) {
            error = write_field(walk, map, name, depth + 1);
            done = name;
        }
    }
    return error;
}

int gs_aggregate_write_used_names(const struct gs_aggregate *aggregate, const struct gs_schema *schema,
                                  struct gs_buffer *out) {
    struct walk walk = {.schema = schema, .out = out};
    gs_json_array(out, NULL);
    int error = write_field(&walk, &aggregate->root, gs_change_names_path.names[0], 0);
    error = error != 0 ? error : write_map(&walk, &aggregate->root, 0);
    gs_json_end_array(out);
    return error != 0 ? error : out->failed;
}

/* Consumes the separator and a place. Returns 0 if the text does not begin with them. */
static uint64_t read_place(struct gs_slice *text, uint8_t separator) {
    uint64_t place = 0;
    size_t at = 1;
    if (text->length == 0 || text->bytes[0] != separator) {
        return 0;
    }
    for (; at < text->length && text->bytes[at] >= '0' && text->bytes[at] <= '9' && place <= GS_PLACE_MAX; at++) {
        place = place * 10 + (uint64_t)(text->bytes[at] - '0');
    }
    *text = gs_slice_make(text->bytes + at, text->length - at);
    return place <= GS_PLACE_MAX ? place : 0;
}

static int reserve_runs(const struct gs_names *plain, bool of_changes, struct gs_slice text, struct gs_once *markers) {
    struct gs_once_name previous = {.place = GS_PLACE_MAX}; /* which excludes the id of gs_once_restored */
    for (;;) {
        struct gs_once_name first = {0};
        if (text.length < HEX_SIZE || sodium_hex2bin(first.series.bytes, GS_SERIES_PREFIX_SIZE,
                                                     (const char *)text.bytes, HEX_SIZE, NULL, NULL, NULL) != 0) {
            return GS_EINVAL;
        }
        text = gs_slice_make(text.bytes + HEX_SIZE, text.length - HEX_SIZE);
        first.place = read_place(&text, ':');
        const uint64_t last = read_place(&text, '-');
        const int order = gs_origin_compare(&previous.series, &first.series);
        if (order > 0 || first.place <= (order == 0 ? previous.place : 0) || last < first.place ||
            (text.length > 0 && text.bytes[0] != ' ')) {
            return GS_EINVAL;
        }
        int error = gs_names_reserve(plain, of_changes, &first, last, markers);
        if (error != 0 || text.length == 0) {
            return error;
        }
        text = gs_slice_make(text.bytes + 1, text.length - 1);
        previous = (struct gs_once_name){.series = first.series, .place = last};
    }
}

static int use_item(const struct gs_dot_map *parent, struct gs_slice item, struct gs_op_list *list) {
    struct gs_path path;
    const struct gs_slice pointer = gs_map_get(item, "path");
    if (pointer.length == 0 || gs_value_kind(pointer) != GS_KIND_STR) {
        return GS_EINVAL;
    }
    int error = gs_path_parse(gs_map_text(item, "path"), list->arena, &path);
    if (error != 0 || gs_path_check(&path) != 0) {
        return error == GS_ENOMEM ? error : GS_EINVAL;
    }
    const bool of_changes = path.depth == 0;
    path = of_changes ? gs_change_names_path : path;
    for (uint32_t i = 0; parent && i + 1 < path.depth; i++) {
        const struct gs_field *below = gs_dot_map_find(parent, path.names[i], GS_TYPE_MAP);
        parent = below ? below->store.map : NULL;
    }
    const struct gs_names plain = gs_names_find(parent, path.names[path.depth - 1], false);
    struct gs_once markers = {0};
    error = reserve_runs(&plain, of_changes, gs_map_text(item, "names"), &markers);
    if (error == 0 && markers.count > 0) {
        const struct gs_once *copy = gs_once_copy(&markers, list->arena);
        error = copy ? gs_op_list_push_integer(list, GS_OP_INCREMENT_ONCE, &path, 0) : GS_ENOMEM;
        if (error == 0) {
            list->ops[list->count - 1].once = copy;
        }
    }
    gs_once_close(&markers, NULL);
    return error;
}

int gs_aggregate_use_names(const struct gs_aggregate *aggregate, struct gs_slice list, struct gs_arena *arena,
                           const struct gs_op **ops, uint32_t *count) {
    struct gs_op_list all = {.arena = arena};
    struct gs_reader reader;
    gs_reader_init(&reader, list.bytes, list.length);
    uint32_t left = gs_read_array(&reader, GS_CHANGES_PER_DELTA_MAX);
    int error = reader.error != 0 ? GS_EINVAL : 0;
    for (uint32_t i = 0; i < *count && error == 0; i++) {
        error = gs_op_list_append(&all, &(*ops)[i]);
    }
    for (; left > 0 && error == 0; left--) {
        const struct gs_slice item = gs_skip_value(&reader);
        bool is_map = reader.error == 0 && gs_value_kind(item) == GS_KIND_MAP;
        error = is_map ? use_item(&aggregate->root, item, &all) : GS_EINVAL;
    }
    if (error == 0) {
        *ops = all.ops;
        *count = all.count;
    }
    return error;
}
