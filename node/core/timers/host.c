#include "node/core/timers/host.h"

#include "node/core/actions/definitions.h"
#include "node/core/actions/run.h"
#include "node/core/home/home.h"
#include "node/core/replica.h"
#include "node/core/timers/pace.h"
#include "node/core/write/dot_names.h"
#include "node/model/action.h"

#include <globalstate/timers.h>

#include <string.h>

#define AT_MS_MAX INT64_C(253402300799999) /* the end of the year 9999 */
/* A time before this one is probably a delay, or a time in seconds. Only 0 and 1 evidently mean "at once". */
#define MISTAKE_MS_MAX UINT64_C(100000000000) /* March 1973 */

static int find_target(struct gs_action_run *run, const struct gs_script_target *name, struct gs_slice key,
                       struct gs_action_target **ret_target, struct gs_problem *problem) {
    const int error = gs_action_run_find(run, name, ret_target, problem);
    if (error != 0) {
        return error;
    }
    const struct gs_home_type *homes = gs_home_type_find(run->core, name->type);
    if (homes == NULL || !homes->wanted) {
        return gs_problem_set(problem, GS_ECHECK, "", "timers require \"writes\":\"home\" in the schema of \"%.*s\"",
                              (int)name->type.length, (const char *)name->type.bytes);
    }
    if (!gs_id_valid(key) || gs_is_dot_name(key)) {
        return gs_problem_set(problem, GS_ECHECK, "",
                              "a timer's key must be 1 to 128 of the characters A-Z a-z 0-9 _ . : -, and not . or ..");
    }
    return 0;
}

static int make_op(const struct gs_timer *timer, struct gs_arena *arena, struct gs_op *ret_op,
                   struct gs_problem *problem) {
    if (gs_action_check_name(timer->action, problem) != 0) {
        return gs_problem_set(problem, GS_ECHECK, "", "a timer's action must be the name of an action");
    }
    if (timer->at_ms > AT_MS_MAX) {
        return gs_problem_set(problem, GS_ECHECK, "",
                              "a timer's time must be in milliseconds since 1970, and before the year 10000");
    }
    const int error = timer->args.length > GS_TIMER_ARGS_MAX ? GS_ETOOBIG : gs_timer_make_set(timer, arena, ret_op);
    return error == 0
               ? 0
               : gs_problem_set(problem, GS_ECHECK, "", "a timer's arguments can have at most %d bytes and %d levels",
                                GS_TIMER_ARGS_MAX, GS_VALUE_DEPTH_MAX - 1);
}

int gs_timer_blame_args(struct gs_slice action, struct gs_problem *problem) {
    const struct gs_problem cause = *problem;
    return gs_problem_set(problem, GS_ECHECK, "", "the timer's arguments do not match the action \"%.*s\": %s: %s",
                          (int)action.length, (const char *)action.bytes, cause.field, cause.detail);
}

static void warn(const struct gs_action_run *run, const struct gs_timer *timer, const char *text,
                 struct gs_slice name) {
    struct gs_problem warning;
    gs_problem_set(&warning, GS_ECHECK, "", "the timer \"%.*s\" %s%.*s", (int)timer->key.length,
                   (const char *)timer->key.bytes, text, (int)name.length, (const char *)name.bytes);
    gs_action_run_warn(run, gs_slice_make(warning.detail, strlen(warning.detail)));
}

/* An unknown action is no error, because it may be deployed before the timer is due. */
static int check_intent(struct gs_action_run *run, const struct gs_timer *timer, struct gs_problem *problem) {
    const struct gs_action_definition *definition = gs_actions_definition(run->core, timer->action);
    struct gs_slice args = timer->args;
    if (definition == NULL) {
        warn(run, timer, "will fail until this action is defined: ", timer->action);
        return 0;
    }
    run->steps += definition->arguments.count;
    const int error = gs_declarations_apply(&definition->arguments, GS_TIMER_ARGS, run->arena, &args, problem);
    if (error != 0) {
        return error == GS_EINVAL ? gs_timer_blame_args(timer->action, problem) : error;
    }
    if (timer->at_ms > 1 && timer->at_ms < MISTAKE_MS_MAX) {
        warn(run, timer,
             "runs at once, because its time is in 1970 to 1973; pass milliseconds, and add ctx.now to a delay",
             gs_slice_make("", 0));
    }
    return 0;
}

int gs_timers_schedule(void *context, const struct gs_script_target *name, struct gs_slice key, struct gs_slice action,
                       struct gs_slice args, int64_t at_ms, struct gs_problem *problem) {
    struct gs_action_run *run = context;
    const struct gs_timer timer = {
        .key = key, .action = action, .player = run->call->player, .args = args, .at_ms = (uint64_t)at_ms};
    struct gs_timer paced = timer;
    struct gs_action_target *target = NULL;
    struct gs_op op;
    int error = find_target(run, name, key, &target, problem);
    if (error == 0 && run->call->hooks != NULL) { /* a timer has made this call */
        paced.at_ms = gs_timer_pace(run->core, run->command->owner, timer.player, target->cell, timer.at_ms);
    }
    error = error != 0 ? error : make_op(&paced, run->arena, &op, problem);
    error = error != 0 ? error : check_intent(run, &timer, problem);
    if (error == 0 && target->is_deleted) {
        return gs_problem_set(problem, GS_ECHECK, "", "cannot set a timer, because the call has deleted %.*s/%.*s",
                              (int)name->type.length, (const char *)name->type.bytes, (int)name->id.length,
                              (const char *)name->id.bytes);
    }
    return error != 0 ? error : gs_action_run_add_ops(run, target, &op, 1, problem);
}

int gs_timers_cancel(void *context, const struct gs_script_target *name, struct gs_slice key,
                     struct gs_problem *problem) {
    struct gs_action_run *run = context;
    struct gs_action_target *target = NULL;
    struct gs_op op;
    int error = find_target(run, name, key, &target, problem);
    if (error != 0 || target->is_deleted) {
        return error;
    }
    gs_timer_make_unset(key, run->arena, &op);
    return gs_action_run_add_ops(run, target, &op, 1, problem);
}
