/* Rehearses a rollback on a copy of the state, for its dry run. */
#include "node/history/rollback_plan.h"

#include <globalstate/codec.h>
#include <globalstate/rights.h>
#include <globalstate/whole.h>

struct rehearsal {
    struct gs_arena *arena;
    struct gs_op *ops;
    uint32_t count, capacity;
};

static int add_op(struct rehearsal *rehearsal, const struct gs_op *op) {
    const int error =
        gs_arena_grow(rehearsal->arena, &rehearsal->ops, rehearsal->count, &rehearsal->capacity, 8, sizeof *op);
    if (error == 0) {
        rehearsal->ops[rehearsal->count++] = *op;
    }
    return error;
}

/* A bounded counter can be removed only at its bound. */
static int spend_rights(void *context, const struct gs_rights *rights) {
    struct rehearsal *rehearsal = context;
    struct gs_op op = {.kind = GS_OP_INCREMENT};
    struct gs_buffer number = {0};
    int64_t amount = 0;
    if (__builtin_sub_overflow(rights->bound, rights->value, &amount)) {
        return GS_EOVERFLOW;
    }
    gs_write_int(&number, amount);
    op.value = gs_slice_make(number.failed == 0 ? gs_arena_copy(rehearsal->arena, number.bytes, number.length) : NULL,
                             number.length);
    gs_buffer_close(&number);
    const int error = op.value.bytes != NULL ? gs_path_copy(&rights->path, rehearsal->arena, &op.path) : GS_ENOMEM;
    return error != 0 ? error : add_op(rehearsal, &op);
}

/* Applies the operations as a new writer that takes over the rights of all others. */
static int rehearse(struct gs_rollback_plan *plan, gs_hlc now, struct gs_aggregate *state) {
    const struct gs_context *context = gs_aggregate_context(plan->before);
    gs_origin *origins = gs_arena_alloc(&plan->arena, (context->count + 1) * sizeof *origins);
    if (origins == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < context->count; i++) {
        origins[i] = context->entries[i].origin;
    }
    const struct gs_stamp stamp = {.origin.bytes = {1},
                                   .seq = 1,
                                   .clock = now,
                                   .draws = true,
                                   .overdraws = true,
                                   .takes_from = origins,
                                   .takes_count = context->count};
    struct gs_problem problem = {0};
    struct gs_delta delta;
    struct rehearsal rehearsal = {.arena = &plan->arena};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < plan->op_count; i++) {
        if (plan->ops[i].kind == GS_OP_UNSET) {
            error = gs_aggregate_visit_rights_below(plan->before, &plan->ops[i].path, spend_rights, &rehearsal);
        }
        error = error != 0 ? error : add_op(&rehearsal, &plan->ops[i]);
    }
    error = error != 0 ? error
                       : gs_aggregate_prepare(plan->before, rehearsal.ops, rehearsal.count, &stamp, "", &plan->arena,
                                              &delta, &problem);
    return error != 0 ? error : gs_aggregate_apply(state, &delta);
}

/* Only the core can decide whether the write is possible, so any other outcome of the rehearsal is ignored. */
int gs_rollback_plan_preview(struct gs_rollback_plan *plan, gs_hlc now) {
    struct gs_aggregate *state = gs_aggregate_clone(plan->before, NULL);
    struct gs_buffer reached = {0};
    struct gs_buffer wanted = {0};
    int error = state != NULL ? rehearse(plan, now, state) : GS_ENOMEM;
    error = error != 0 ? error : gs_aggregate_write_value(state, &reached);
    error = error != 0 ? error : gs_aggregate_write_value(plan->target, &wanted);
    if (error == 0 &&
        gs_value_same(gs_slice_make(reached.bytes, reached.length), gs_slice_make(wanted.bytes, wanted.length))) {
        gs_aggregate_free(plan->target);
        plan->target = state;
    } else {
        gs_aggregate_free(state);
    }
    gs_buffer_close(&reached);
    gs_buffer_close(&wanted);
    return error == GS_ENOMEM ? error : 0;
}
