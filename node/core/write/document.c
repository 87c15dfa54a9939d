/* Turns a whole document into operations. A PUT and a `set` at the empty path both do that here. */
#include "node/core/write/ops_preview.h"
#include "node/core/write/prepare.h"

#include <globalstate/schema.h>
#include <globalstate/timers.h>

int gs_document_resolve(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_slice document,
                        struct gs_arena *arena, const struct gs_op **ret_ops, uint32_t *ret_count,
                        struct gs_problem *problem) {
    struct gs_op *ops = NULL;
    int error = gs_schema_store_document(schema, seen, arena, &document, problem);
    error = error != 0 ? error : gs_aggregate_diff(seen, document, arena, &ops, ret_count, problem);
    *ret_ops = ops;
    if (error == 0) {
        gs_write_keep_given(schema, seen, arena, ret_ops, ret_count);
    }
    return error;
}

struct expansion {
    const struct gs_aggregate *aggregate;
    struct gs_arena *arena;
    struct gs_ops_preview preview;
    struct gs_op *ops;
    uint32_t *numbers;
    uint32_t count, op_capacity, number_capacity;
    bool has_spent;   /* one of them also spends rights, by operations that are added later (spend.h) */
    bool has_changes; /* one of the operations so far may change a visible field */
};

static void append(struct expansion *expansion, const struct gs_op *op, uint32_t number) {
    gs_arena_grow(expansion->arena, &expansion->ops, expansion->count, &expansion->op_capacity, 8, sizeof *op);
    gs_arena_grow(expansion->arena, &expansion->numbers, expansion->count, &expansion->number_capacity, 8,
                  sizeof number);
    expansion->ops[expansion->count] = *op;
    expansion->numbers[expansion->count++] = number;
    expansion->has_spent =
        expansion->has_spent || (op->kind == GS_OP_UNSET && (op->leaves_rights || op->path.depth == 0));
    expansion->has_changes = expansion->has_changes ||
                             (op->kind != GS_OP_REQUIRE && op->kind != GS_OP_EXPIRE && !gs_path_is_timer(&op->path));
}

/* A `set` that fails anyway stays as it is, so that preparing the change reports the first error in the usual form. */
static int expand(struct expansion *expansion, const struct gs_op *set, uint32_t number, struct gs_problem *problem) {
    struct gs_ops_preview *preview = &expansion->preview;
    const struct gs_schema *schema = preview->stamp.schema;
    struct gs_op stored = *set;
    if (expansion->has_spent) { /* the preview would still show the removed bounded counters */
        const int error =
            gs_schema_store_document(schema, expansion->aggregate, expansion->arena, &stored.value, problem);
        if (error == 0) {
            append(expansion, &stored, number);
        }
        return error;
    }
    if (expansion->has_changes && !preview->has_failed) {
        gs_ops_preview_advance(preview, expansion->aggregate, expansion->ops, expansion->count);
    }
    if (preview->has_failed) {
        append(expansion, set, number);
        return 0;
    }
    const struct gs_aggregate *seen = preview->state != NULL ? preview->state : expansion->aggregate;
    const struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_problem cause = {0};
    int error = gs_schema_store_document(schema, seen, expansion->arena, &stored.value, problem);
    if (error != 0) {
        return error;
    }
    error = gs_document_resolve(schema, seen, stored.value, expansion->arena, &ops, &count, &cause);
    if (error != 0) {
        append(expansion, &stored, number);
        return 0;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct gs_op op = ops[i];
        op.leaves_rights = op.leaves_rights || (op.kind == GS_OP_UNSET && gs_document_is_empty(set->value));
        append(expansion, &op, number);
    }
    return 0;
}

int gs_document_expand_sets(const struct gs_aggregate *aggregate, const struct gs_stamp *stamp, struct gs_arena *arena,
                            const struct gs_op **ops, uint32_t *count, const uint32_t **ret_numbers,
                            struct gs_problem *problem) {
    uint32_t first = 0;
    while (first < *count && !gs_op_sets_document(&(*ops)[first])) {
        first++;
    }
    /* Beside a name, only a type with homes allows the operation, whatever it would change. */
    if (first == *count || (stamp->once.length > 0 && !stamp->is_sole_writer)) {
        return 0;
    }
    struct expansion expansion = {.aggregate = aggregate, .arena = arena, .preview = gs_ops_preview_begin(stamp)};
    int error = 0;
    for (uint32_t i = 0; i < *count && error == 0; i++) {
        const struct gs_op *op = &(*ops)[i];
        if (gs_op_sets_document(op)) {
            error = expand(&expansion, op, i, problem);
        } else {
            append(&expansion, op, i);
        }
    }
    gs_aggregate_free(expansion.preview.state);
    if (error == 0) {
        *ops = expansion.count > 0 ? expansion.ops : *ops;
        *count = expansion.count;
        *ret_numbers = expansion.numbers;
    }
    return error;
}
