#include "node/core/rules/check_ops.h"
#include "node/base/items.h"
#include "node/model/arena_take.h"

#include <globalstate/attempts.h>
#include <globalstate/json.h>

#include <string.h>

/* It has the length of "update", and the same position among the sorted names of operations. */
static const char unknown_name[] = "uodate";

/* Parses the JSON into the arena, and closes its buffer. */
static int parse(struct gs_buffer *json, struct gs_arena *arena, struct gs_slice *ret_ops) {
    struct gs_buffer ops = {0};
    const int error =
        gs_json_parse_rounded((const char *)json->bytes, json->length, GS_VALUE_DEPTH_MAX + 4, &ops, NULL);
    gs_buffer_close(json);
    if (error != 0) {
        gs_buffer_close(&ops);
        return error;
    }
    *ret_ops = gs_arena_take(arena, &ops);
    return 0;
}

/* The resulting delta can only be listed, not applied. */
static void replace_updates(const struct gs_check_ops *ops, struct gs_delta *delta) {
    struct gs_change *changes = gs_arena_alloc(ops->arena, 2 * (size_t)delta->count * sizeof *changes);
    uint32_t count = 0;
    for (uint32_t i = 0; i < delta->count; i++) {
        struct gs_change change = delta->changes[i];
        if (change.kind == GS_OP_UPDATE) {
            const struct gs_schema_field *declared = gs_schema_find(ops->schema, &change.path);
            struct gs_buffer values = {0};
            change.kind = GS_OP_DELETE_IDS;
            change.id_count = 1;
            changes[count++] = change;
            change.kind = GS_OP_RESTORE;
            change.keep = declared != NULL ? declared->keep : 0;
            gs_write_array(&values, 1);
            gs_buffer_append(&values, change.value.bytes, change.value.length);
            change.value = gs_arena_take(ops->arena, &values);
        }
        changes[count++] = change;
    }
    delta->changes = changes;
    delta->count = count;
}

static void write_disguised(struct gs_slice update, bool is_bare, struct gs_buffer *out) {
    struct gs_items each = gs_items_of(update);
    gs_write_map(out, is_bare ? 2 : each.left);
    while (gs_items_next(&each)) {
        const bool is_op = gs_slice_is(each.name, "op");
        if (is_bare && !is_op && !gs_slice_is(each.name, "path")) {
            continue;
        }
        gs_write_str(out, each.name.bytes, each.name.length);
        if (is_op && !is_bare) {
            gs_write_str(out, unknown_name, strlen(unknown_name));
        } else {
            gs_buffer_append(out, each.value.bytes, each.value.length);
        }
    }
}

static void disguise_updates(const struct gs_check_ops *ops, struct gs_slice *list) {
    struct gs_items each = gs_items_of(*list);
    struct gs_buffer out = {0};
    gs_write_array(&out, each.left);
    while (gs_items_next(&each)) {
        const struct gs_slice op = each.value;
        if (gs_slice_is(gs_map_text(op, "op"), "update")) {
            write_disguised(op, ops->listing == GS_UPDATE_BARE, &out);
        } else {
            gs_buffer_append(&out, op.bytes, op.length);
        }
    }
    *list = gs_arena_take(ops->arena, &out);
}

int gs_check_ops_list(void *context, struct gs_slice *ret_ops) {
    struct gs_check_ops *ops = context;
    struct gs_delta delta = *ops->delta;
    struct gs_buffer json = {0};
    ops->was_listed = true;
    if (ops->listing == GS_UPDATE_AS_REPLACEMENT) {
        replace_updates(ops, &delta);
    }
    gs_merges_write_delta(ops->merges, &delta, &json);
    const int error = parse(&json, ops->arena, ret_ops);
    const bool disguises = ops->listing == GS_UPDATE_RENAMED || ops->listing == GS_UPDATE_BARE;
    if (error == 0 && disguises) {
        disguise_updates(ops, ret_ops);
    }
    return error;
}

int gs_check_ops_list_attempts(void *context, struct gs_slice *ret_attempts) {
    const struct gs_check_ops *ops = context;
    struct gs_buffer json = {0};
    gs_attempts_write_json(ops->delta, &json);
    return parse(&json, ops->arena, ret_attempts);
}
