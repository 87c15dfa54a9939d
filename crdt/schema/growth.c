#include "crdt/aggregate/impl.h"
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/encoding/number.h"
#include "crdt/types/type.h"

#include <globalstate/fields.h>
#include <globalstate/growth.h>
#include <globalstate/json.h>
#include <globalstate/timers.h>

enum {
    NAME_BYTES = 4,          /* a colon, a comma, and the brackets of a new collection */
    NUMBER_BYTES = 20,       /* of a new counter or flag */
    MEMBER_BYTES = 41,       /* {"member":,"score":}, with a comma and a number */
    PREVIEWED_MAX = 64,      /* changes; comparing the paths of more would cost more than a copy of the aggregate */
    SEPARATOR_BYTES = 2,     /* a colon and a comma */
    ENCODED_PER_JSON_MAX = 9 /* the bytes of an encoded value for each byte of its JSON */
};

struct measuring {
    const struct gs_aggregate *aggregate;
    struct gs_buffer value, json; /* scratch space */
};

static int finish(struct measuring *measuring) {
    const int error = measuring->value.failed != 0 || measuring->json.failed != 0 ? GS_ENOMEM : 0;
    gs_buffer_close(&measuring->value);
    gs_buffer_close(&measuring->json);
    return error;
}

static size_t count_json(struct measuring *measuring, struct gs_slice value) {
    measuring->json.length = 0;
    if (value.length > 0) {
        gs_json_write(value, &measuring->json);
    }
    return measuring->json.length;
}

/* Borrowed until the scratch value is written again. */
static struct gs_slice take_value(struct measuring *measuring) {
    struct gs_buffer *value = &measuring->value;
    const struct gs_slice taken = gs_slice_make(value->bytes, value->failed == 0 ? value->length : 0);
    value->length = 0;
    return taken;
}

static struct gs_slice encode_text(struct measuring *measuring, struct gs_slice text) {
    gs_write_str(&measuring->value, text.bytes, text.length);
    return take_value(measuring);
}

static bool is_fixed_size(struct gs_slice value) {
    return value.length > 0 && (gs_is_number(value) || gs_value_kind(value) == GS_KIND_BOOL);
}

/* The path up to its first name that does not exist. */
static struct gs_path find_top(const struct gs_aggregate *aggregate, struct gs_path path) {
    while (path.depth > 1 &&
           gs_aggregate_field(aggregate, &(struct gs_path){.depth = path.depth - 1, .names = path.names}, NULL) == 0) {
        path.depth--;
    }
    return path;
}

static bool holds(const struct gs_field *field, struct gs_slice value) {
    return field != NULL && gs_type_find(field->type)->has != NULL &&
           gs_type_find(field->type)->has(&field->store, value);
}

static size_t count_replacement(struct measuring *measuring, const struct gs_change *change, struct gs_growth *growth) {
    (void)gs_aggregate_field(measuring->aggregate, &change->path, &measuring->value);
    const struct gs_slice old = take_value(measuring);
    if (is_fixed_size(old) && is_fixed_size(change->value)) {
        return 0;
    }
    const size_t after = count_json(measuring, change->value);
    /* Many changes may replace one large value, so it is not written as JSON if it is certainly the larger one. */
    const size_t before = old.length / ENCODED_PER_JSON_MAX > after ? SIZE_MAX : count_json(measuring, old);
    growth->removes = growth->removes || after < before;
    return after > before ? after - before : 0;
}

/* What the change adds within its field, which is NULL if it is new. */
static size_t count_content(struct measuring *measuring, const struct gs_change *change, const struct gs_field *field,
                            struct gs_growth *growth) {
    const struct gs_kind_info *kind = gs_kind_find((int)change->kind);
    if (change->kind == GS_OP_SET || change->kind == GS_OP_WRITE) {
        return count_replacement(measuring, change, growth);
    }
    if (change->kind == GS_OP_ADD || change->kind == GS_OP_ADD_RW || change->kind == GS_OP_REMOVE_RW) {
        const bool is_new = !holds(field, change->value);
        growth->removes = growth->removes || change->kind == GS_OP_REMOVE_RW;
        growth->is_permanent = growth->is_permanent || (is_new && change->kind != GS_OP_ADD);
        return is_new ? count_json(measuring, change->value) + 1 : 0;
    }
    if ((kind->traits & GS_KIND_RUN) != 0 || change->kind == GS_OP_UPDATE) {
        growth->removes = growth->removes || change->dot_count > 0 || change->kind == GS_OP_UPDATE;
        return count_json(measuring, change->value);
    }
    if ((kind->parts & GS_PART_MEMBER) != 0) {
        const struct gs_slice member = encode_text(measuring, change->member);
        return holds(field, member) ? 0 : count_json(measuring, member) + MEMBER_BYTES;
    }
    return field != NULL || change->kind == GS_OP_MAKE_MAP ? 0 : NUMBER_BYTES;
}

/* Every value of the expiry register other than a time stands for a removal. */
static bool only_removes(const struct gs_change *change) {
    return (change->kind == GS_OP_SET && change->path.depth == 1 && gs_expiry_is_at(&change->path) &&
            gs_value_kind(change->value) != GS_KIND_INT) ||
           change->path.depth == 0 || change->kind == GS_OP_UNSET ||
           (gs_kind_find((int)change->kind)->traits & GS_KIND_TAKES) != 0;
}

/* True if the previous change has written at or below the same first names, which are then counted already. */
static bool shares_parent(const struct gs_delta *delta, uint32_t index, uint32_t depth) {
    const struct gs_change *change = &delta->changes[index];
    return index > 0 && !only_removes(&change[-1]) && change[-1].path.depth >= depth &&
           gs_path_compare(&(struct gs_path){.depth = depth, .names = change[-1].path.names},
                           &(struct gs_path){.depth = depth, .names = change->path.names}) == 0;
}

int gs_growth_estimate(const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                       struct gs_growth *ret_growth) {
    struct measuring measuring = {.aggregate = aggregate};
    struct gs_growth growth = {0};
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        const struct gs_path *path = &change->path;
        if (only_removes(change)) {
            growth.removes = true;
            continue;
        }
        const struct gs_field *field = gs_dot_map_shown_at(&aggregate->root, path);
        const size_t before = growth.added;
        growth.removes = growth.removes || (field != NULL && gs_path_is_timer(path)); /* its old value is hidden */
        for (uint32_t at = field != NULL ? path->depth : find_top(aggregate, *path).depth - 1; at < path->depth; at++) {
            if (!shares_parent(delta, i, at + 1)) {
                growth.added += count_json(&measuring, encode_text(&measuring, path->names[at])) + NAME_BYTES;
                growth.values += at + 1 < path->depth ? 1 : 0;
            }
        }
        growth.added += count_content(&measuring, change, field, &growth);
        growth.values += growth.added > before ? gs_change_last_index(change) - change->index + 1 : 0;
    }
    const int error = finish(&measuring);
    if (error == 0) {
        *ret_growth = growth;
    }
    return error;
}

int gs_growth_measure_state(const struct gs_aggregate *aggregate, size_t *ret_bytes) {
    struct gs_buffer json = {0};
    const struct gs_field *timers = gs_dot_map_find_alive(&aggregate->root, gs_expiry_path.names[0], GS_TYPE_MAP);
    if (timers != NULL) {
        gs_map_write_member(gs_field_name(timers), timers, &json);
    }
    const int error = gs_aggregate_write_json(aggregate, &json) != 0 || json.failed != 0 ? GS_ENOMEM : 0;
    if (error == 0) {
        *ret_bytes = json.length;
    }
    gs_buffer_close(&json);
    return error;
}

static int measure_copy(const struct gs_aggregate *aggregate, const struct gs_delta *delta, int64_t *ret_bytes) {
    size_t before = 0;
    size_t after = 0;
    struct gs_aggregate *copy = gs_aggregate_clone(aggregate, NULL);
    int error = copy != NULL ? gs_aggregate_apply(copy, delta) : GS_ENOMEM;
    error = error != 0 ? error : gs_growth_measure_state(aggregate, &before);
    error = error != 0 ? error : gs_growth_measure_state(copy, &after);
    gs_aggregate_free(copy);
    if (error == 0) {
        *ret_bytes = (int64_t)after - (int64_t)before;
    }
    return error;
}

/* True if another path is above this one, or an earlier one equals it. */
static bool is_covered(const struct gs_path *paths, uint32_t count, uint32_t index) {
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_path start = {.depth = paths[i].depth, .names = paths[index].names};
        if (paths[i].depth + (i < index ? 0 : 1) <= paths[index].depth && gs_path_compare(&paths[i], &start) == 0) {
            return true;
        }
    }
    return false;
}

/* The field that has been read into the scratch value, with its name. */
static int64_t count_field(struct measuring *measuring, const struct gs_path *path, int type) {
    const size_t bytes = type > 0 ? count_json(measuring, take_value(measuring)) + SEPARATOR_BYTES : 0;
    measuring->value.failed = type < 0 ? type : measuring->value.failed;
    return type > 0 ? (int64_t)(bytes + count_json(measuring, encode_text(measuring, path->names[path->depth - 1])))
                    : 0;
}

int gs_growth_measure(const struct gs_aggregate *aggregate, const struct gs_delta *delta, int64_t *ret_bytes) {
    struct gs_path paths[PREVIEWED_MAX];
    const uint32_t count = delta->count;
    for (uint32_t i = 0; i < count; i++) {
        if (i == PREVIEWED_MAX || delta->changes[i].path.depth == 0 || gs_path_is_timer(&delta->changes[i].path)) {
            return measure_copy(aggregate, delta, ret_bytes);
        }
        paths[i] = find_top(aggregate, delta->changes[i].path);
    }
    struct measuring measuring = {.aggregate = aggregate};
    struct gs_preview *preview = gs_preview_new(aggregate, delta);
    int64_t bytes = 0;
    if (preview == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!is_covered(paths, count, i)) {
            bytes -= count_field(&measuring, &paths[i], gs_aggregate_field(aggregate, &paths[i], &measuring.value));
            bytes += count_field(&measuring, &paths[i], gs_preview_field(preview, &paths[i], &measuring.value));
        }
    }
    gs_preview_free(preview);
    const int error = finish(&measuring);
    if (error == 0) {
        *ret_bytes = bytes;
    }
    return error;
}
