#include "node/core/actions/losses.h"

#include "node/base/items.h"
#include "node/core/actions/run.h"
#include "node/core/actions/times.h"
#include "node/core/rules/rules.h"

#include <globalstate/fields.h>

enum { BYTES_PER_STEP = 16 };

static int load(struct gs_action_run *run, const struct gs_script_target *name, struct gs_action_target **ret_target,
                struct gs_problem *problem) {
    const int error = gs_action_run_find(run, name, ret_target, problem);
    return error != 0 ? error : gs_action_run_load(run, *ret_target);
}

int gs_action_has_field(void *context, const struct gs_script_target *name, struct gs_slice field, bool *ret_has,
                        struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    const int error = load(run, name, &target, problem);
    if (error != 0) {
        return error;
    }
    const struct gs_rules *rules = gs_rules_find(run->core, name->type);
    *ret_has = target->state != NULL && gs_aggregate_field(target->state, &(struct gs_path){1, &field}, NULL) != 0;
    for (uint32_t i = 0; rules != NULL && i < rules->schema.count; i++) {
        *ret_has = *ret_has || gs_slice_compare(rules->schema.fields[i].declared, field) == 0;
    }
    return 0;
}

/* True if one of the operations writes at, above or below the path. */
static bool writes_near(const struct gs_op *ops, uint32_t count, const struct gs_path *path) {
    bool overlaps = false;
    for (const struct gs_op *op = ops; op < ops + count && !overlaps; op++) {
        overlaps = op->kind != GS_OP_REQUIRE && op->kind != GS_OP_EXPIRE;
        for (uint32_t i = 0; overlaps && i < op->path.depth && i < path->depth; i++) {
            overlaps = gs_slice_compare(op->path.names[i], path->names[i]) == 0;
        }
    }
    return overlaps;
}

/* True if `value` has a place for each member and element of `old`, at any depth. */
static bool keeps_shape(struct gs_slice old, struct gs_slice value, uint64_t *steps) {
    struct gs_items each = gs_items_of(old);
    if (!each.is_map) {
        const struct gs_items elements = gs_items_of(value);
        return each.left <= (elements.is_map ? 0 : elements.left);
    }
    bool keeps = true;
    while (keeps && gs_items_next(&each)) {
        const struct gs_slice member = gs_items_find(value, each.name);
        *steps += 1 + (value.length / BYTES_PER_STEP);
        keeps = member.length > 0 && *steps < GS_SCRIPT_STEPS_MAX && keeps_shape(each.value, member, steps);
    }
    return keeps;
}

/* Counting comes first, so that a large collection is not read. */
static int compare_stored(struct gs_action_run *run, const struct gs_aggregate *state, const struct gs_path *path,
                          struct gs_slice value, bool *ret_loses) {
    const uint32_t places = gs_items_of(value).left;
    *ret_loses = (path->depth > 0 ? gs_aggregate_count_entries(state, path)
                                  : gs_aggregate_count_names(state, places + 1)) > places;
    if (*ret_loses) {
        return 0;
    }
    struct gs_buffer old = {0};
    if (path->depth > 0) {
        (void)gs_aggregate_field(state, path, &old);
    } else {
        gs_aggregate_write_value(state, &old);
    }
    const int error = old.failed;
    run->steps += old.length / BYTES_PER_STEP;
    *ret_loses = error != 0 || !keeps_shape(gs_contents_of(&old), value, &run->steps);
    gs_buffer_close(&old);
    return error;
}

int gs_action_set_loses_data(void *context, const struct gs_script_target *name, struct gs_slice array, uint32_t index,
                             bool *ret_loses, struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    const int error = load(run, name, &target, problem);
    *ret_loses = true;
    if (error != 0 || gs_action_parse_ops(array, run->arena, &ops, &count, problem) != 0 || index >= count) {
        return error;
    }
    const struct gs_write_change *earlier = target->change;
    struct gs_path path = ops[index].path;
    run->steps += (array.length / BYTES_PER_STEP) + run->op_count;
    if (writes_near(ops, index, &path) ||
        (earlier != NULL && (earlier->kind == GS_WRITE_PUT || writes_near(earlier->ops, earlier->op_count, &path)))) {
        return 0;
    }
    const struct gs_rules *rules = gs_rules_find(run->core, name->type);
    *ret_loses = false;
    if (target->state != NULL &&
        gs_schema_resolve_path(rules != NULL ? &rules->schema : NULL, target->state, run->arena, &path) != 0) {
        return GS_ENOMEM;
    }
    return target->state != NULL ? compare_stored(run, target->state, &path, ops[index].value, ret_loses) : 0;
}
