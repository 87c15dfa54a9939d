#include "node/core/actions/run.h"

#include "node/core/cold/cold.h"
#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/state/expiry.h"
#include "node/core/timers/timers.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/prepare.h"
#include "node/model/internal_types.h"
#include "node/script/lines.h"

#include <string.h>

enum { COMPARISONS_PER_STEP = 4, TARGET_STEPS = 8, WARNINGS_SIZE = 2 * GS_SCRIPT_OUTPUT_MAX };

const struct gs_op gs_action_delete_op = {.kind = GS_OP_UNSET, .leaves_rights = true};

static int check_name(struct gs_action_run *run, const struct gs_script_target *name, struct gs_problem *problem) {
    const struct gs_shard shard = run->core->config.shard;
    if (!gs_id_valid(name->type) || !gs_id_valid(name->id)) {
        return gs_problem_set(problem, GS_ECHECK, "", "the %s must be 1 to %d of the characters A-Z a-z 0-9 _ . : -",
                              gs_id_valid(name->type) ? "id" : "type", GS_ID_BYTES_MAX);
    }
    if (gs_name_is_reserved(name->type)) {
        return gs_problem_set(problem, GS_ECHECK, "", "types that begin with \"gs.\" are reserved for internal use");
    }
    const uint32_t owner = gs_shard_of(name->id, shard.count);
    if (owner != shard.index) {
        run->call->crosses_shards = true;
        return gs_problem_set(problem, GS_ECHECK, "", "the call runs in shard %u, but shard %u has the id %.*s",
                              (unsigned)shard.index, (unsigned)owner, (int)name->id.length,
                              (const char *)name->id.bytes);
    }
    return 0;
}

bool gs_action_id_is_impossible(const struct gs_script_target *name) {
    return !gs_id_valid(name->id) && gs_id_valid(name->type) && !gs_name_is_reserved(name->type);
}

int gs_action_run_find(struct gs_action_run *run, const struct gs_script_target *name,
                       struct gs_action_target **ret_target, struct gs_problem *problem) {
    struct gs_action_target **link = &run->targets;
    uint32_t compared = 0;
    while (*link != NULL && (gs_slice_compare((*link)->key.aggregate_id, name->id) != 0 ||
                             gs_slice_compare((*link)->key.aggregate_type, name->type) != 0)) {
        link = &(*link)->next;
        compared++;
    }
    run->steps += compared / COMPARISONS_PER_STEP;
    if (*link == NULL) {
        const int error = check_name(run, name, problem);
        if (error != 0) {
            return error;
        }
        const bool is_volatile = gs_volatile_ttl_ms(run->core, name->type) > 0;
        const struct gs_action_target target = {
            .key = {name->type, name->id}, .cell = is_volatile ? NULL : gs_cell_find(run->core, name->type, name->id)};
        run->steps += TARGET_STEPS;
        *link = gs_arena_copy(run->arena, &target, sizeof target);
    }
    *ret_target = *link;
    return 0;
}

int gs_action_run_load(struct gs_action_run *run, struct gs_action_target *target) {
    struct gs_cell *cell = target->cell;
    if (target->is_loaded) {
        return 0;
    }
    if (cell != NULL && cell->aggregate == NULL) {
        run->missing = target;
        gs_cold_ask(run->core, cell);
        return GS_ACTION_NEEDS_LOAD;
    }
    gs_expiry_check(run->core, cell);
    if (cell != NULL && cell->last_group > run->command->progress.write.group) {
        run->command->progress.write.group = cell->last_group;
    }
    if (cell == NULL) {
        target->state = gs_access_state(run->core, target->key.aggregate_type, target->key.aggregate_id);
    } else {
        const bool is_visible = gs_aggregate_exists(cell->aggregate) &&
                                (!cell->expired || gs_timers_write_precedes_expiry(run->core, &run->call->write, cell));
        target->state = is_visible ? cell->aggregate : NULL;
    }
    target->is_loaded = true;
    return 0;
}

int gs_action_run_add_change(struct gs_action_run *run, struct gs_action_target *target, enum gs_write_kind kind,
                             struct gs_problem *problem) {
    const struct gs_write_change change = {
        .aggregate_type = target->key.aggregate_type, .aggregate_id = target->key.aggregate_id, .kind = kind};
    if (target->cell == NULL && gs_volatile_ttl_ms(run->core, change.aggregate_type) > 0) {
        gs_problem_set(problem, GS_EVOLATILE, "", "an action cannot change aggregates of the volatile type %.*s",
                       (int)change.aggregate_type.length, (const char *)change.aggregate_type.bytes);
        return GS_EVOLATILE;
    }
    if (run->change_count == GS_EVENT_AGGREGATES_MAX) {
        gs_problem_set(problem, GS_ECHECK, "", "a call may change at most %d aggregates", GS_EVENT_AGGREGATES_MAX);
        return GS_ECHECK;
    }
    run->change_count++;
    target->change = gs_arena_copy(run->arena, &change, sizeof change);
    return 0;
}

/* Expresses a creation or a deletion as operations, so that more operations can follow. */
static int convert_to_ops(const struct gs_action_run *run, struct gs_write_change *change, struct gs_problem *problem) {
    const struct gs_op *ops = &gs_action_delete_op;
    uint32_t count = 1;
    if (change->kind == GS_WRITE_PUT) {
        const int error = gs_write_resolve_ops(run->core, &run->call->write, run->core->cells.empty, change, run->arena,
                                               &ops, &count, problem);
        if (error != 0) {
            return error;
        }
    }
    change->kind = GS_WRITE_OPS;
    change->document = (struct gs_slice){0};
    change->ops = ops;
    change->op_count = count;
    return 0;
}

int gs_action_run_add_ops(struct gs_action_run *run, struct gs_action_target *target, const struct gs_op *ops,
                          uint32_t count, struct gs_problem *problem) {
    if (count > GS_OPS_PER_EVENT_MAX - run->op_count) {
        return gs_problem_set(problem, GS_ECHECK, "", "a call may have at most %d operations", GS_OPS_PER_EVENT_MAX);
    }
    int error = target->change == NULL ? gs_action_run_add_change(run, target, GS_WRITE_OPS, problem) : 0;
    struct gs_write_change *change = target->change;
    error = error == 0 && change->kind != GS_WRITE_OPS ? convert_to_ops(run, change, problem) : error;
    if (error != 0 || count == 0) {
        return error;
    }
    if (change->op_count + count > target->op_capacity) {
        target->op_capacity = 2 * change->op_count + count;
        struct gs_op *grown = gs_arena_alloc(run->arena, target->op_capacity * sizeof *grown);
        if (change->op_count > 0) {
            memcpy(grown, change->ops, change->op_count * sizeof *grown);
        }
        change->ops = grown;
    }
    memcpy((struct gs_op *)change->ops + change->op_count, ops, count * sizeof *ops);
    change->op_count += count;
    run->op_count += count;
    return 0;
}

static void add_warnings(const struct gs_action_run *run, struct gs_slice text, size_t capacity) {
    char *lines = (char *)run->call->warning;
    if (lines == NULL && text.length > 0) {
        lines = gs_arena_alloc(&run->command->arena, WARNINGS_SIZE);
        lines[0] = '\0';
        run->call->warning = lines;
    }
    while (text.length > 0) {
        gs_lines_add(lines, capacity, gs_lines_take(&text));
    }
}

void gs_action_run_warn(const struct gs_action_run *run, struct gs_slice text) {
    add_warnings(run, text, WARNINGS_SIZE - GS_SCRIPT_OUTPUT_MAX);
}

void gs_action_run_warn_for_sandbox(const struct gs_action_run *run, struct gs_slice text) {
    add_warnings(run, text, WARNINGS_SIZE);
}

void gs_action_run_drop_changes(struct gs_action_run *run) {
    for (struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        target->change = NULL;
        target->op_capacity = target->name_count = target->named_op_count = target->watched_count = 0;
        target->is_changed = target->is_deleted = false;
    }
    run->change_count = run->op_count = 0;
    run->homeless = NULL;
}

void gs_action_run_release(const struct gs_action_run *run) {
    for (const struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        if (target->is_loaded && target->cell != NULL && target->change == NULL) {
            gs_cold_use(run->core, target->cell);
            target->cell->warm->loaded_mono_ms = 0;
        }
    }
}
