#include "node/core/actions/names.h"

#include "node/core/home/home.h"
#include "node/core/replica.h"

#include <globalstate/once.h>

enum { COMPARISONS_PER_STEP = 4, NAME_STEPS = 20 };

int gs_action_name_find(struct gs_action_run *run, struct gs_action_target *target, struct gs_slice name,
                        bool *ret_is_used) {
    target->is_read = true;
    const int error = gs_action_run_load(run, target);
    if (error != 0) {
        return error;
    }
    /* Names outlast the aggregate's fields, so they are not looked up in `target->state`. */
    bool is_used = target->cell != NULL && gs_aggregate_has_applied(target->cell->aggregate, name);
    for (uint32_t i = 0; !is_used && i < target->name_count; i++) {
        is_used = gs_slice_compare(target->names[i].name, name) == 0;
    }
    run->steps += NAME_STEPS + target->name_count / COMPARISONS_PER_STEP;
    *ret_is_used = is_used;
    return 0;
}

int gs_action_name_check_repeat(const struct gs_action_target *target, struct gs_action_name named,
                                struct gs_problem *problem) {
    for (uint32_t i = 0; i < target->name_count; i++) {
        if (gs_slice_compare(target->names[i].name, named.name) == 0 &&
            gs_slice_compare(target->names[i].ops, named.ops) != 0) {
            return gs_problem_set(problem, GS_ECHECK, "",
                                  "ctx.change: this call has used the name for other operations of the aggregate: give "
                                  "all of them to one ctx.change");
        }
    }
    return 0;
}

void gs_action_name_add(struct gs_action_run *run, struct gs_action_target *target, struct gs_action_name named,
                        uint32_t op_count) {
    gs_arena_grow(run->arena, &target->names, target->name_count, &target->name_capacity, 2, sizeof named);
    target->names[target->name_count++] = named;
    target->named_op_count += op_count;
    const struct gs_home_type *homes = gs_home_type_find(run->core, target->key.aggregate_type);
    if (run->homeless == NULL && (homes == NULL || !homes->wanted)) {
        run->homeless = target;
    }
}

int gs_action_names_check(const struct gs_action_run *run, struct gs_problem *problem) {
    const struct gs_action_target *target = run->homeless;
    if (target == NULL ||
        (run->change_count == 1 && target->name_count == 1 && target->named_op_count == target->change->op_count)) {
        return 0;
    }
    return gs_problem_set(problem, GS_ECHECK, "",
                          "a change with \"once\" must be the only change of the call, unless the schema of %.*s has "
                          "\"writes\":\"home\"",
                          (int)target->key.aggregate_type.length, (const char *)target->key.aggregate_type.bytes);
}

/* A delta has one name, which the history shows. Operations use the others. */
int gs_action_names_finish(struct gs_action_run *run, struct gs_problem *problem) {
    int error = gs_action_names_check(run, problem);
    for (struct gs_action_target *target = run->targets; target != NULL && error == 0; target = target->next) {
        if (target->name_count > 0) {
            target->change->once = target->names[0].name;
        }
        for (uint32_t i = 1; i < target->name_count && error == 0; i++) {
            const struct gs_aggregate *state = target->cell != NULL ? target->cell->aggregate : run->core->cells.empty;
            struct gs_op op;
            gs_aggregate_make_name_op(state, target->names[i].name, run->arena, &op);
            error = gs_action_run_add_ops(run, target, &op, 1, problem);
        }
    }
    return error;
}
