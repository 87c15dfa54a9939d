#include "node/core/actions/migration.h"

#include "node/core/actions/names.h"

#include <globalstate/json.h>
#include <globalstate/once.h>

static int find_target(struct gs_action_run *run, struct gs_action_target **ret_target, struct gs_problem *problem) {
    const struct gs_script_target name = {run->call->migration.type, gs_map_text(run->call->args, "id")};
    return gs_action_run_find(run, &name, ret_target, problem);
}

int gs_migration_look_up(struct gs_action_run *run, struct gs_problem *problem) {
    static const uint8_t nil = 0xc0;
    struct gs_action_call *call = run->call;
    struct gs_action_target *target = NULL;
    if (call->migration.name.length == 0) {
        return 0;
    }
    call->is_skipped = false;
    int error = find_target(run, &target, problem);
    error = error != 0 ? error : gs_action_name_find(run, target, call->migration.name, &call->is_skipped);
    if (error == 0 && (call->is_skipped || target->state == NULL)) {
        call->is_skipped = true;
        call->result = gs_slice_make(&nil, 1);
    }
    return error;
}

int gs_migration_record(struct gs_action_run *run, struct gs_problem *problem) {
    const struct gs_action_call *call = run->call;
    struct gs_action_target *target = NULL;
    struct gs_op op;
    if (call->migration.name.length == 0 || call->is_dry_run ||
        gs_slice_is(gs_map_get(call->result, "again"), "\xc3" /* true */)) {
        return 0;
    }
    int error = find_target(run, &target, problem);
    if (error != 0 || target->is_deleted) {
        return error;
    }
    gs_aggregate_make_name_op(target->state, call->migration.name, run->arena, &op);
    return gs_action_run_add_ops(run, target, &op, 1, problem);
}
