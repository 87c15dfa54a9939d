#include "node/core/timers/hooks.h"

#include "node/core/actions/run.h"
#include "node/core/home/home.h"
#include "node/core/peers/removal_time.h"
#include "node/core/timers/attempt.h"
#include "node/core/timers/host.h"
#include "node/core/timers/private.h"

#include <globalstate/timers.h>

#include <string.h>

static void copy_slice(struct gs_arena *arena, struct gs_slice *slice) {
    slice->bytes = slice->length > 0 ? gs_arena_copy(arena, slice->bytes, slice->length) : NULL;
}

static int find_target(struct gs_action_run *run, const struct gs_cell *cell, struct gs_action_target **ret_target,
                       struct gs_problem *problem) {
    return gs_action_run_find(run, &(struct gs_script_target){gs_cell_type(cell), gs_cell_id(cell)}, ret_target,
                              problem);
}

/* While the call waits, the home can leave and return, and another region can fire, replace or cancel the timer. */
static int check_timer(struct gs_action_run *run, struct gs_problem *problem) {
    struct gs_timer_attempt *attempt = run->command->owner;
    const struct gs_timer_entry *entry = attempt->entry;
    struct gs_action_target *target = NULL;
    if (entry == NULL || entry->at_ms > gs_removal_time_ms(run->core) ||
        gs_home_step_of(run->core, gs_cell_type(entry->cell)) != GS_HOME_OWNED) {
        return GS_EBUSY;
    }
    if (attempt->calls == 1) {
        memcpy(attempt->seed, run->call->progress.seed, sizeof attempt->seed);
    } else {
        memcpy(run->call->progress.seed, attempt->seed, sizeof attempt->seed);
    }
    int error = find_target(run, entry->cell, &target, problem);
    error = error != 0 ? error : gs_action_run_load(run, target);
    if (error != 0) {
        return error;
    }
    struct gs_timer timer;
    return target->state != NULL && gs_aggregate_timer(target->state, gs_timer_entry_key(entry), &timer) &&
                   !gs_timer_is_erased(run->core, entry->cell, &timer)
               ? 0
               : GS_EBUSY;
}

static bool may_be_stale(struct gs_core *core, const struct gs_timer_attempt *attempt, const struct gs_read_key *key) {
    if (gs_home_step_of(core, key->aggregate_type) < GS_HOME_STOPS) {
        return false;
    }
    for (uint32_t i = 0; i < attempt->reads_started; i++) {
        if (gs_slice_compare(attempt->reads[i].aggregate_id, key->aggregate_id) == 0 &&
            gs_slice_compare(attempt->reads[i].aggregate_type, key->aggregate_type) == 0) {
            return false;
        }
    }
    const struct gs_cell *record = gs_home_record(core, key->aggregate_type, key->aggregate_id);
    return (record != NULL && record->aggregate == NULL) ||
           !gs_home_is_here(core, key->aggregate_type, key->aggregate_id);
}

static void note_reads(const struct gs_action_run *run, struct gs_timer_attempt *attempt) {
    attempt->read_count = attempt->reads_started;
    for (const struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        struct gs_read_key key = target->key;
        if (!target->is_read || !may_be_stale(run->core, attempt, &key)) {
            continue;
        }
        copy_slice(&attempt->arena, &key.aggregate_type);
        copy_slice(&attempt->arena, &key.aggregate_id);
        gs_arena_grow(&attempt->arena, (void *)&attempt->reads, attempt->read_count, &attempt->read_capacity, 4,
                      sizeof key);
        attempt->reads[attempt->read_count++] = key;
    }
}

static bool changes_timer(const struct gs_write_change *change, struct gs_slice key) {
    for (uint32_t i = 0; change != NULL && i < change->op_count; i++) {
        if (gs_path_is_timer(&change->ops[i].path) && gs_slice_compare(change->ops[i].path.names[1], key) == 0) {
            return true;
        }
    }
    return false;
}

/* The reads of a successful run are recorded too, because a `require` can still reject its write. */
static int add_removal(struct gs_action_run *run, int error, struct gs_problem *problem) {
    struct gs_timer_attempt *attempt = run->command->owner;
    note_reads(run, attempt);
    attempt->awaits_deployment = !run->has_started && (error == GS_ENOTFOUND || error == GS_EINVAL);
    if (error == GS_EINVAL) { /* the action's `args` have changed since the timer was set */
        return gs_timer_blame_args(run->call->write.event_type, problem);
    }
    if (error != 0 || run->change_count == 0) {
        return error;
    }
    const struct gs_slice key = gs_timer_entry_key(attempt->entry);
    struct gs_action_target *target = NULL;
    struct gs_op removal;
    error = find_target(run, attempt->entry->cell, &target, problem);
    if (error != 0 || target->is_deleted || changes_timer(target->change, key)) {
        return error;
    }
    gs_timer_make_unset(key, run->arena, &removal);
    return gs_action_run_add_ops(run, target, &removal, 1, problem);
}

void gs_timer_call_fill(struct gs_command *command, const struct gs_timer *stored) {
    static const struct gs_call_hooks hooks = {.before = check_timer, .after = add_removal};
    struct gs_timer timer = *stored;
    struct gs_action_call *call = gs_command_add_call(command);
    copy_slice(&command->arena, &timer.action);
    copy_slice(&command->arena, &timer.args);
    copy_slice(&command->arena, &timer.player);
    call->write.event_type = timer.action;
    call->write.actor = gs_slice_make(GS_TIMER_ACTOR, strlen(GS_TIMER_ACTOR));
    call->args = timer.args;
    call->player = timer.player;
    call->hooks = &hooks;
    call->timer = ((const struct gs_timer_attempt *)command->owner)->entry->entry.key;
    copy_slice(&command->arena, &call->timer);
}
