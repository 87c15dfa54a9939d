#include "node/core/write/counted.h"
#include "node/base/items.h"
#include "node/core/write/prepare.h"
#include "node/model/op_properties.h"

#include <globalstate/once.h>
#include <globalstate/schema.h>

/* Compares the names from index `first` on. */
static bool has_path(const struct gs_op *op, const struct gs_change *change, uint32_t first) {
    bool same = op->path.depth == change->path.depth;
    for (uint32_t i = first; same && i < op->path.depth; i++) {
        same = gs_slice_compare(op->path.names[i], change->path.names[i]) == 0;
    }
    return same;
}

static bool is_same(const struct gs_op *op, const struct gs_change *change, uint32_t first) {
    const bool same = gs_slice_compare(op->member, change->member) == 0 && has_path(op, change, first);
    if (!same || change->kind != GS_OP_GRANT_ONCE) {
        return same;
    }
    /* The schema's `initial` is a grant as well, whose name a client may also use. */
    return gs_item_integer(op->value) == gs_change_gain(change);
}

void gs_counted_compare(uint32_t count, const struct gs_delta *delta, struct gs_arena *arena,
                        struct gs_change_result *result) {
    const struct gs_op *ops = result->stored_ops;
    bool *skipped = gs_arena_alloc(arena, count * sizeof *skipped);
    for (uint32_t i = 0; i < count; i++) {
        skipped[i] = ops[i].kind == GS_OP_INCREMENT_ONCE;
    }
    uint32_t first = 0; /* no op before it can still be matched */
    /* A named change begins with the marker of its name, which is not the effect of a grant with that name. */
    for (uint32_t i = gs_delta_name(delta).length > 0 ? 1 : 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (!gs_op_has(change->kind, GS_OPS_COUNTS_ONCE)) {
            continue;
        }
        while (first < count && !skipped[first]) {
            first++;
        }
        /* If no op has the change's path, a rename has been added or removed between the write and its retry. */
        bool is_renamed = true;
        for (uint32_t j = 0; is_renamed && j < count; j++) {
            is_renamed = !has_path(&ops[(first + j) % count], change, 0);
        }
        for (uint32_t j = first; j < count; j++) {
            if (skipped[j] && is_same(&ops[j], change, is_renamed ? 1 : 0)) {
                skipped[j] = false;
                break;
            }
        }
    }
    result->skipped = skipped;
}

void gs_counted_report(const struct gs_core *core, const struct gs_write_change *change,
                       const struct gs_aggregate *aggregate, const struct gs_delta *delta, struct gs_arena *arena,
                       struct gs_change_result *result) {
    bool any = false;
    for (uint32_t i = 0; change->kind == GS_WRITE_OPS && i < change->op_count && !any; i++) {
        any = change->ops[i].kind == GS_OP_INCREMENT_ONCE;
    }
    if (!any) {
        return;
    }
    const struct gs_op *ops = NULL;
    gs_write_stored_ops(core, change, aggregate, arena, &ops);
    /* A stored path may borrow from the schema, which can change before the answer is written. */
    struct gs_op *copy = gs_arena_copy(arena, ops, change->op_count * sizeof *ops);
    for (uint32_t i = 0; i < change->op_count; i++) {
        if (ops[i].kind == GS_OP_INCREMENT_ONCE) {
            gs_path_copy(&ops[i].path, arena, &copy[i].path);
        }
    }
    result->stored_ops = copy;
    if (delta != NULL) {
        gs_counted_compare(change->op_count, delta, arena, result);
    }
}
