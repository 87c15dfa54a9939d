/* `require`: a condition that an event stands on. It is judged by the state that the ops before it leave, and makes no
 * change. A field that is not there is 0 for `min` and `max`, and holds nothing. */
#include "crdt/aggregate/preparing.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/types/type.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

static const char *const conditions[] = {"min", "max", "equals", "exists", "contains"};
enum { CONDITIONS = sizeof(conditions) / sizeof(conditions[0]), SHOWN_MAX = 60 };

/* The conditions as a map, each value as the client spelled it. */
static int read_require(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_buffer map = {0};
    uint32_t count = 0;
    for (int i = 0; i < CONDITIONS; i++) {
        struct gs_slice value = gs_asked_member(asked, conditions[i]);
        bool bound = i < 2;
        if (value.length > 0 && (bound ? !gs_is_number(value) : i == 3 && gs_value_kind(value) != GS_KIND_BOOL)) {
            char place[16];
            snprintf(place, sizeof(place), "/%s", conditions[i]);
            return gs_asked_refuse(asked, GS_ETYPE, place,
                                   bound ? "the bound must be a number" : "\"exists\" must be true or false");
        }
        count += value.length > 0;
    }
    if (count == 0) {
        return gs_asked_refuse(asked, GS_EINVAL, "",
                               "require lacks its condition: min, max, equals, exists or contains");
    }
    gs_write_map(&map, count);
    for (int i = 0; i < CONDITIONS; i++) {
        struct gs_slice value = gs_asked_member(asked, conditions[i]);
        if (value.length > 0) {
            gs_write_str(&map, conditions[i], strlen(conditions[i]));
            gs_buffer_append(&map, value.bytes, value.length);
        }
    }
    const void *copy = map.failed ? NULL : gs_arena_copy(gs_asked_arena(asked), map.bytes, map.length);
    op->value = gs_slice_make(copy, copy ? map.length : 0);
    gs_buffer_close(&map);
    return copy ? 0 : gs_asked_refuse(asked, GS_ENOMEM, "", gs_error_message(GS_ENOMEM));
}

static void write_require(const struct gs_op *op, struct gs_buffer *out) {
    for (int i = 0; i < CONDITIONS; i++) {
        struct gs_slice value = gs_map_get(op->value, conditions[i]);
        if (value.length > 0) {
            gs_json_value(out, conditions[i], value);
        }
    }
}

/* No log has such a change. */
static bool is_never_valid(const struct gs_change *change) {
    (void)change;
    return false;
}

static const struct gs_op_form form = {.may = {"min", "max", "equals", "exists", "contains"}, .read = read_require};

const struct gs_kind_info gs_kind_require = {
    .op = "require", .traits = GS_KIND_AT_ROOT, .form = &form, .is_valid = is_never_valid, .write_op = write_require};

static bool is_in(struct gs_slice shown, struct gs_slice wanted) {
    struct gs_reader reader;
    gs_reader_init(&reader, shown.bytes, shown.length);
    reader.nodes_left = UINT32_MAX;
    if (!gs_is_array(shown)) {
        return false;
    }
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && reader.error == 0; left--) {
        if (gs_value_same(gs_read_nested(&reader), wanted)) {
            return true;
        }
    }
    return false;
}

static bool holds(const struct gs_field *field, struct gs_slice shown, int condition, struct gs_slice wanted) {
    static const uint8_t zero[] = {0x00};
    struct gs_slice number = field ? shown : gs_slice_make(zero, sizeof(zero));
    const struct gs_type_ops *ops = field ? gs_type_find(field->type) : NULL;
    switch (condition) {
    case 0:
        return gs_is_number(number) && gs_number_compare(number, wanted) >= 0;
    case 1:
        return gs_is_number(number) && gs_number_compare(number, wanted) <= 0;
    case 2:
        return field && gs_value_same(shown, wanted);
    case 3: {
        static const uint8_t yes[] = {0xc3};
        return (field != NULL) == (wanted.length == 1 && wanted.bytes[0] == yes[0]);
    }
    default:
        return field && (ops->has ? ops->has(&field->store, wanted) : is_in(shown, wanted));
    }
}

/* What was found is told, the beginning of it. */
static int refuse(struct gs_preparing *preparing, const struct gs_op *op, const struct gs_field *field,
                  struct gs_slice shown, int condition, struct gs_slice wanted) {
    struct gs_buffer texts[2] = {{0}, {0}};
    char message[2 * SHOWN_MAX + 40];
    gs_json_write(wanted, &texts[0]);
    if (!field || condition == 4) {
        gs_buffer_text(&texts[1], field ? "there, without it" : "not there");
    } else {
        gs_json_write(shown, &texts[1]);
    }
    gs_buffer_byte(&texts[0], '\0');
    gs_buffer_byte(&texts[1], '\0');
    bool failed = texts[0].failed != 0 || texts[1].failed != 0;
    snprintf(message, sizeof(message), "is %.*s; required: %s %.*s", SHOWN_MAX,
             failed ? "?" : (const char *)texts[1].bytes, conditions[condition], SHOWN_MAX,
             failed ? "?" : (const char *)texts[0].bytes);
    gs_buffer_close(&texts[0]);
    gs_buffer_close(&texts[1]);
    return gs_preparing_fail(preparing, GS_EGUARD, "", &op->path, message);
}

int gs_preparing_require(struct gs_preparing *preparing, const struct gs_op *op) {
    const struct gs_field root = {.type = GS_TYPE_MAP, .store.map = (struct gs_dot_map *)(uintptr_t)preparing->view};
    const struct gs_field *at_root = gs_root_is_alive(preparing->view) ? &root : NULL;
    const struct gs_field *field = op->path.depth > 0 ? gs_dot_map_shown_at(preparing->view, &op->path) : at_root;
    struct gs_buffer value = {0};
    int error = 0;
    for (int i = 0; i < CONDITIONS && error == 0; i++) {
        struct gs_slice wanted = gs_map_get(op->value, conditions[i]);
        /* All of a large collection is not written to see that it is there, or has something. */
        bool looks = wanted.length > 0 && field && value.length == 0 &&
                     (i == 3 ? !holds(field, wanted, i, wanted) : i < 4 || !gs_type_find(field->type)->has);
        if (looks && field == &root) {
            gs_root_write_value(preparing->view, &value);
        } else if (looks) {
            gs_type_find(field->type)->write_value(&field->store, &value);
        }
        if (value.failed) {
            error = GS_ENOMEM;
        } else if (wanted.length > 0 && !holds(field, gs_slice_make(value.bytes, value.length), i, wanted)) {
            error = refuse(preparing, op, field, gs_slice_make(value.bytes, value.length), i, wanted);
        }
    }
    gs_buffer_close(&value);
    return error;
}
