#include "node/service/history/rollback_difference.h"

#include "node/base/assertion.h"
#include "node/base/items.h"

#include <globalstate/fields.h>
#include <globalstate/json_document.h>

#include <stdlib.h>

struct listing {
    const struct gs_rollback_plan *plan;
    struct gs_buffer *out;
    size_t bytes_left;
    uint64_t omitted;
    bool omits_counters;
    struct gs_buffer path, before, after; /* of the current field; an absent value is empty */
};

static void write_item(struct listing *listing, struct gs_slice before, struct gs_slice after, bool is_element) {
    struct gs_buffer *out = listing->out;
    const size_t start = out->length;
    gs_json_object(out, NULL);
    gs_json_slice(out, "path", gs_contents_of(&listing->path));
    if (before.length > 0) {
        gs_json_value(out, "before", before);
    }
    if (after.length > 0) {
        gs_json_value(out, "after", after);
    }
    if (is_element) {
        gs_json_bool(out, "element", true);
    }
    gs_json_end_object(out);
    if (listing->bytes_left == SIZE_MAX) {
        return;
    }
    if (out->length - start > listing->bytes_left) {
        out->length = start;
        listing->omitted++;
    }
    listing->bytes_left -= out->length - start;
}

static int compare_values(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

/* The caller frees the result, which ends with an empty slice. */
static struct gs_slice *sort_elements(const struct gs_buffer *array) {
    struct gs_items each = gs_items_of(gs_contents_of(array));
    struct gs_slice *elements = calloc(each.left + (size_t)1, sizeof *elements);
    size_t count = 0;
    while (gs_items_next(&each)) {
        elements[count++] = each.value;
    }
    if (count > 1) {
        qsort(elements, count, sizeof *elements, compare_values);
    }
    return elements;
}

/* Compares two collections as multisets. Returns true if they differ. */
static bool write_elements(struct listing *listing) {
    const struct gs_slice none = {0};
    struct gs_slice *before = sort_elements(&listing->before);
    struct gs_slice *after = sort_elements(&listing->after);
    bool differs = false;
    for (size_t i = 0, j = 0; before[i].length + after[j].length > 0;) {
        const int order = before[i].length == 0 ? 1 : after[j].length == 0 ? -1 : gs_slice_compare(before[i], after[j]);
        if (order != 0) {
            write_item(listing, order < 0 ? before[i] : none, order > 0 ? after[j] : none, true);
            differs = true;
        }
        i += order <= 0;
        j += order >= 0;
    }
    free(before);
    free(after);
    return differs;
}

/* Like gs_aggregate_field, but the empty path is the whole aggregate. */
static int read_field(const struct gs_aggregate *state, const struct gs_path *path, struct gs_buffer *out) {
    if (!gs_aggregate_exists(state)) {
        return 0;
    }
    if (path->depth == 0 && out != NULL) {
        gs_aggregate_write_value(state, out);
    }
    return path->depth == 0 ? GS_TYPE_MAP : gs_aggregate_field(state, path, out);
}

/* An absent field counts as an empty collection, because a set can disappear with its last element. */
static bool has_elements(int type) {
    return type == 0 || type == GS_TYPE_SET || type == GS_TYPE_SET_RW || type == GS_TYPE_LIST || type == GS_TYPE_LOG ||
           type == GS_TYPE_LEADERBOARD;
}

static bool is_amount(int type) {
    return type == 0 || type == GS_TYPE_COUNTER || type == GS_TYPE_BOUNDED_COUNTER;
}

static void write_field(struct listing *listing, const struct gs_path *path) {
    listing->path.length = listing->before.length = listing->after.length = 0;
    gs_path_write(path, &listing->path);
    const int type_before = read_field(listing->plan->before, path, &listing->before);
    const int type_after = read_field(listing->plan->target, path, &listing->after);
    const struct gs_slice before = gs_contents_of(&listing->before);
    const struct gs_slice after = gs_contents_of(&listing->after);
    if (gs_slice_compare(before, after) == 0 ||
        (listing->omits_counters && is_amount(type_before) && is_amount(type_after))) {
        return;
    }
    if (!has_elements(type_before) || !has_elements(type_after) || !write_elements(listing)) {
        write_item(listing, before, after, false);
    }
}

/* Cuts the op's path at the first field that is not a map in both states. Returns false if no value can differ. */
static bool find_place(const struct gs_rollback_plan *plan, const struct gs_op *op, struct gs_path *place) {
    for (*place = (struct gs_path){.names = op->path.names};; place->depth++) {
        const bool stays_map = read_field(plan->before, place, NULL) == GS_TYPE_MAP &&
                               read_field(plan->target, place, NULL) == GS_TYPE_MAP;
        if (!stays_map || place->depth == op->path.depth) {
            return !stays_map || op->kind == GS_OP_UNSET;
        }
    }
}

/* Returns 0 if one path contains the other. */
static int compare_names(const struct gs_path *left, const struct gs_path *right) {
    int order = 0;
    for (uint32_t i = 0; order == 0 && i < left->depth && i < right->depth; i++) {
        order = gs_slice_compare(left->names[i], right->names[i]);
    }
    return order;
}

static int compare_paths(const void *a, const void *b) {
    const struct gs_path *left = a;
    const struct gs_path *right = b;
    const int order = compare_names(left, right);
    return order != 0 ? order : (int)left->depth - (int)right->depth;
}

void gs_rollback_write_differences(const struct gs_rollback_plan *plan, size_t bytes_max, bool omits_counters,
                                   struct gs_buffer *out) {
    GS_ASSERT(plan->op_count == 0 || (plan->before != NULL && plan->target != NULL));
    struct listing listing = {.plan = plan, .out = out, .bytes_left = bytes_max, .omits_counters = omits_counters};
    struct gs_path *places = calloc(plan->op_count + (size_t)1, sizeof *places);
    size_t count = 0;
    for (uint32_t i = 0; i < plan->op_count; i++) {
        count += find_place(plan, &plan->ops[i], &places[count]);
    }
    qsort(places, count, sizeof *places, compare_paths);
    gs_json_array(out, "differences");
    for (size_t i = 0, written = 0; i < count; i++) {
        if (i == 0 || compare_names(&places[written], &places[i]) != 0) {
            written = i;
            write_field(&listing, &places[i]);
        }
    }
    gs_json_end_array(out);
    if (listing.omitted > 0) {
        gs_json_uint(out, "differencesOmitted", listing.omitted);
    }
    free(places);
    gs_buffer_close(&listing.path);
    gs_buffer_close(&listing.before);
    gs_buffer_close(&listing.after);
}
