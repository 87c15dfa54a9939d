/* Names the fields in which two states of one aggregate differ: both are written as canonical values, whose maps are
 * sorted, and walked side by side. */
#include "node/base/items.h"
#include "node/core/compare/verify.h"

#include <globalstate/aggregate.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

enum { PATH_MAX_BYTES = 512, SHOWN_BYTES_MAX = 256 };

struct walk {
    struct gs_buffer *out;
    uint32_t left; /* that may still be shown */
    bool any;
    char path[PATH_MAX_BYTES];
    size_t path_length;
};

static void write_side(const char *name, struct gs_slice value, struct gs_buffer *out) {
    gs_json_value(out, name, value.length <= SHOWN_BYTES_MAX ? value : (struct gs_slice){0});
}

static void show(struct walk *walk, struct gs_slice ours, struct gs_slice theirs) {
    if (walk->left == 0) {
        return;
    }
    walk->left--;
    walk->any = true;
    gs_json_object(walk->out, NULL);
    gs_json_slice(walk->out, "path", gs_slice_make(walk->path, walk->path_length));
    write_side("local", ours, walk->out);
    write_side("remote", theirs, walk->out);
    gs_json_end_object(walk->out);
}

/* Appends "/name", escaped as RFC 6901 has it. False: there is no room. */
static bool push_name(struct walk *walk, struct gs_slice name) {
    if (walk->path_length + 1 + 2 * name.length > sizeof walk->path) {
        return false;
    }
    walk->path[walk->path_length++] = '/';
    for (size_t i = 0; i < name.length; i++) {
        char c = (char)name.bytes[i];
        if (c == '~' || c == '/') {
            walk->path[walk->path_length++] = '~';
            c = c == '~' ? '0' : '1';
        }
        walk->path[walk->path_length++] = c;
    }
    return true;
}

static void walk_values(struct walk *walk, struct gs_slice ours, struct gs_slice theirs);

static void walk_member(struct walk *walk, struct gs_slice name, struct gs_slice ours, struct gs_slice theirs) {
    size_t length = walk->path_length;
    if (!push_name(walk, name)) {
        show(walk, ours, theirs); /* under the path as far as it fits */
        return;
    }
    walk_values(walk, ours, theirs);
    walk->path_length = length;
}

/* Maps are walked like a merge; as deep as a value may be. */
static void walk_maps(struct walk *walk, struct gs_slice ours, struct gs_slice theirs) {
    struct gs_items left = gs_items_of(ours);
    struct gs_items right = gs_items_of(theirs);
    bool has_a = gs_items_next(&left);
    bool has_b = gs_items_next(&right);
    while ((has_a || has_b) && walk->left > 0) {
        int order = !has_a ? 1 : !has_b ? -1 : gs_slice_compare(left.name, right.name);
        walk_member(walk, order <= 0 ? left.name : right.name, order <= 0 ? left.value : (struct gs_slice){0},
                    order >= 0 ? right.value : (struct gs_slice){0});
        has_a = order <= 0 ? gs_items_next(&left) : has_a;
        has_b = order >= 0 ? gs_items_next(&right) : has_b;
    }
}

static void walk_values(struct walk *walk, struct gs_slice ours, struct gs_slice theirs) {
    if (gs_slice_compare(ours, theirs) == 0) {
        return;
    }
    if (gs_value_kind(ours) == GS_KIND_MAP && gs_value_kind(theirs) == GS_KIND_MAP) {
        walk_maps(walk, ours, theirs);
    } else {
        show(walk, ours, theirs);
    }
}

static void write_value(const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    if (aggregate != NULL) {
        gs_aggregate_write_value(aggregate, out);
    }
}

void gs_field_diff(const struct gs_aggregate *ours, const struct gs_aggregate *theirs, uint32_t max,
                   struct gs_buffer *out) {
    struct gs_buffer a = {0};
    struct gs_buffer b = {0};
    struct walk walk = {.out = out, .left = max};
    write_value(ours, &a);
    write_value(theirs, &b);
    struct gs_slice left = gs_slice_make(a.bytes, a.length);
    struct gs_slice right = gs_slice_make(b.bytes, b.length);
    gs_json_array(out, NULL);
    walk_values(&walk, left, right);
    if (!walk.any) {
        walk.path_length = 0;
        show(&walk, (struct gs_slice){0}, (struct gs_slice){0});
    }
    gs_json_end_array(out);
    gs_buffer_close(&a);
    gs_buffer_close(&b);
}
