#include "node/core/actions/call.h"

#include "node/core/actions/definitions.h"
#include "node/core/actions/draws.h"
#include "node/core/actions/host.h"
#include "node/core/actions/migration.h"
#include "node/core/actions/private.h"
#include "node/core/actions/produce.h"
#include "node/core/actions/scout.h"
#include "node/core/actions/seeding.h"
#include "node/core/closing/lease.h"
#include "node/core/cold/cold.h"
#include "node/core/home/home.h"
#include "node/core/lost/repeat.h"
#include "node/core/replica.h"
#include "node/core/rules/checks.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "node/model/call_observer.h"

#include <stdio.h>
#include <string.h>

enum {
    STEP_COST_MAX = GS_SCRIPT_STEPS_MAX / 2,   /* no run begins in a step whose runs have cost this much */
    CHECK_STEPS_MAX = GS_SCRIPT_STEPS_MAX / 2, /* no check of a call begins after its checks have cost this much */
    RUN_COST = 50,                             /* the steps that a run costs beyond its function and its write */
    RUN_BYTES = 4096,                          /* the memory of a small run, which then needs one allocation */
    SLOW_COMPILE_US = 1000,                    /* after a slower compilation, the run begins in a later step */
    RESTARTS_MAX = 3, /* after so many runs have ended at evicted aggregates, a scout finds the others */
    /* More loads mean that the aggregates are evicted as fast as they arrive. */
    LOADS_MAX = 4 * GS_SCRIPT_READS_MAX
};

bool gs_calls_is_duplicate(struct gs_core *core, struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    if (call == NULL || !call->write.idempotency.present || call->progress.holds_key) {
        return false;
    }
    struct gs_table_entry *earlier = NULL;
    call->progress.entry.key = gs_slice_make(call->write.idempotency.key, sizeof call->write.idempotency.key);
    gs_table_insert_new(&core->calls->by_key, &call->progress.entry, &earlier);
    call->progress.holds_key = earlier == NULL;
    return !call->progress.holds_key;
}

/* No client waits for a timer. If a suspension loses its run, the timer is still set, and the heir runs it. */
static void apply_stored_in(struct gs_command *command, const struct gs_action_definition *definition) {
    struct gs_write_request *request = &command->request.write;
    if (definition != NULL && definition->stored_in > 1 && !request->call->is_dry_run && request->call->hooks == NULL) {
        request->stored_in = definition->stored_in > request->stored_in ? definition->stored_in : request->stored_in;
        request->call->progress.declares_stored_in = true;
    }
}

void gs_calls_begin(struct gs_core *core, struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    if (call->is_dry_run) {
        call->write.idempotency.present = false;
        command->request.write.recalled = NULL;
        command->request.write.stored_in = 0;
    }
    apply_stored_in(command, gs_actions_definition(core, gs_call_action(call))); /* a replay has no run */
    call->write.undivided = true;
    call->write.check_steps_max = CHECK_STEPS_MAX;
    call->progress.is_open = true;
    core->calls->open_count++;
    gs_rng_bytes(&core->rng, call->progress.seed, sizeof call->progress.seed);
    (void)gs_calls_is_duplicate(core, command);
}

void gs_calls_discard(struct gs_core *core, struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    if (call == NULL) {
        return;
    }
    const bool has_homes = command->result.write.items != NULL && command->result.write.items[0].at_home;
    if (has_homes) {
        gs_homes_look_at_unused(core, &call->write);
    }
    call->write.changes = NULL;
    call->write.change_count = 0;
    call->write.detached = call->result = call->reason = (struct gs_slice){0};
    call->output = call->traceback = call->revision = (struct gs_slice){0};
    command->progress.write.before = NULL;
    if (command->result.write.items != NULL) {
        command->result.write.items[0] = (struct gs_write_result){.arena = &command->arena};
    }
    gs_arena_close(&call->progress.arena);
}

static int find_action(const struct gs_action_run *run, const struct gs_stored_action **ret_action,
                       struct gs_problem *problem) {
    const int error = gs_actions_find(run->core, gs_call_action(run->call), ret_action, problem);
    if (error == 0 && run->command->player.length > 0 && !(*ret_action)->definition.players) {
        return gs_problem_set(problem, GS_EACCESS, NULL, "players may not call this action");
    }
    return error;
}

/* `*args` receives the validated arguments. `pause` may be NULL. */
static int invoke(struct gs_action_run *run, struct gs_script_pause *pause, struct gs_slice *args,
                  struct gs_script_outcome *outcome, struct gs_problem *problem) {
    static const uint8_t empty_map = 0x80;
    struct gs_action_call *call = run->call;
    const struct gs_stored_action *action = NULL;
    *args = call->args.length > 0 ? call->args : gs_slice_make(&empty_map, 1);
    int error = find_action(run, &action, problem);
    if (error == 0 && (pause == NULL || !pause->is_paused)) {
        error = gs_declarations_apply(&action->definition.arguments,
                                      call->hooks != NULL ? GS_TIMER_ARGS : GS_CLIENT_ARGS, run->arena, args, problem);
    }
    error = error == 0 && pause == NULL ? gs_draws_choose_seed(run) : error;
    if (error != 0) {
        return error;
    }
    apply_stored_in(run->command, &action->definition); /* it may have changed during a wait */
    const char *region = run->core->origins.self->region;
    const struct gs_script_host host = gs_action_host(run);
    struct gs_script_call input = {.host = &host,
                                   .arena = run->arena,
                                   .name = gs_call_action(call),
                                   .player = call->player,
                                   .actor = call->write.actor,
                                   .region = gs_slice_make(region, strlen(region)),
                                   .now_ms = (int64_t)run->core->now_ms,
                                   .args = *args,
                                   .has_integer_keys = action->definition.keys == GS_ACTION_KEYS_INTEGER,
                                   .declares_result = action->definition.result.length > 0,
                                   .warns_of_keys = action->definition.keys == GS_ACTION_KEYS_UNDECLARED,
                                   .pause = pause};
    memcpy(input.seed, call->progress.draw.seed, sizeof input.seed);
    run->has_started = true;
    if (pause == NULL && action->revision[0] != '\0') {
        const size_t length = strlen(action->revision);
        const void *copy = gs_arena_copy(run->arena, action->revision, length);
        call->revision = gs_slice_make(copy, length);
    }
    gs_timing_lap(run->core->timing, GS_TIMING_WORK);
    run->outcome = outcome;
    error = run->core->config.scripts->run_action(action->script, &input, outcome, problem);
    run->outcome = nullptr;
    gs_timing_lap(run->core->timing, GS_TIMING_LUA);
    call->steps += outcome->steps;
    if (outcome->has_drawn) {
        gs_draws_note(run->command);
        gs_seeding_count_draws(run->core, call, action->definition.redraws ? 0 : error);
    }
    return error != 0 ? error
                      : gs_declarations_apply(&action->definition.results, GS_LUA_RESULT, run->arena, &outcome->result,
                                              problem);
}

bool gs_calls_scout(struct gs_action_run *run, struct gs_script_pause *pause) {
    struct gs_slice args;
    struct gs_script_outcome outcome = {0};
    struct gs_problem problem = {0};
    const int error = invoke(run, pause, &args, &outcome, &problem);
    run->call->crosses_shards = false;
    return error == GS_ACTION_NEEDS_LOAD && pause->is_paused;
}

static int run_function(struct gs_action_run *run, struct gs_slice *args, struct gs_write_result *result) {
    struct gs_action_call *call = run->call;
    struct gs_problem *problem = &result->problem;
    struct gs_script_outcome outcome = {0};
    const int error = invoke(run, NULL, args, &outcome, problem);
    call->output = outcome.output;
    call->traceback = outcome.traceback;
    if (outcome.has_drawn && run->command->request.write.repeat != NULL) {
        run->command->request.write.repeat->has_drawn = true;
    }
    if (error <= 0) {
        gs_action_run_warn_for_sandbox(run, outcome.warning);
    }
    const int refusal = error <= 0 ? gs_draws_admit(run, outcome.has_drawn, result) : 0;
    if (refusal != 0 || !run->has_started) {
        return refusal != 0 ? refusal : error;
    }
    run->function_steps = error == 0 ? outcome.steps : 0;
    if (error == 0) {
        call->result = outcome.result;
    } else if (error == GS_EGUARD) {
        call->reason = outcome.reason;
    } else if (error < 0) {
        const char *library = outcome.location.library;
        call->line = outcome.location.line;
        snprintf(problem->field, sizeof problem->field, "%s%s", library[0] != '\0' ? "/lib/" : "/source", library);
    }
    return error;
}

/* Another region may have taken over the homes of a fenced one, so a rejection or failure that rests on their states is
 * not final. A dry run is only a read. */
static bool has_read_fenced_state(const struct gs_action_run *run) {
    if (run->call->is_dry_run || run->core->mode.retired || !gs_peer_lease_is_fenced(run->core)) {
        return false;
    }
    for (const struct gs_action_target *target = run->targets; target != NULL; target = target->next) {
        if (target->is_read && gs_home_step_of(run->core, target->key.aggregate_type) >= GS_HOME_STOPS) {
            return true;
        }
    }
    return false;
}

/* Returns 0, GS_ACTION_NEEDS_LOAD, or the error of the call. */
static int compute_write(struct gs_action_run *run, struct gs_write_result *result) {
    const struct gs_call_hooks *hooks = run->call->hooks;
    int error = hooks != NULL && hooks->before != NULL ? hooks->before(run, &result->problem) : 0;
    error = error != 0 ? error : gs_migration_look_up(run, &result->problem);
    if (error != 0 || run->call->is_skipped) {
        return error;
    }
    struct gs_slice args;
    error = run_function(run, &args, result);
    if (error < 0) {
        gs_action_run_drop_changes(run);
    }
    if ((error == GS_EGUARD || gs_actions_is_failure(error)) && has_read_fenced_state(run)) {
        run->call->reason = run->call->traceback = (struct gs_slice){0};
        run->call->line = 0;
        return gs_peer_lease_refuse(run->core, &result->problem);
    }
    if (error <= 0 && hooks != NULL && hooks->after != NULL) {
        error = hooks->after(run, error, &result->problem);
    }
    error = error != 0 ? error : gs_action_produce_write(run, args, result);
    return error == 0 && run->call->is_dry_run ? gs_action_preview_write(run, result) : error;
}

/* A client takes the rejection of a retry as proof that the earlier attempt will never write. */
static int await_original(struct gs_core *core, struct gs_command *command) {
    const bool may_wait =
        gs_homes_may_wait(core, command) && core->mono_ms < command->progress.write.home_until_mono_ms;
    return may_wait ? gs_gate_wait(command, GS_WAIT_DUPLICATE, UINT64_MAX) : gs_gate_reject(command, GS_EUNCERTAIN);
}

static int end_without_event(struct gs_write_result *result, int error) {
    result->error = error;
    result->unchanged = error == 0;
    if (error != 0 && result->problem.code != error) {
        gs_problem_set(&result->problem, error, "", "%s", gs_error_message(error));
    }
    return GS_GATE_DONE;
}

static int await_load(struct gs_core *core, struct gs_command *command, const struct gs_read_key *missing) {
    const int outcome = ++command->request.write.call->progress.loads <= LOADS_MAX
                            ? gs_cold_await_keys(core, command, missing, 1)
                            : GS_GATE_PASS;
    return outcome != GS_GATE_PASS ? outcome : gs_gate_reject(command, GS_EOVERLOADED);
}

int gs_calls_run(struct gs_core *core, struct gs_command *command) {
    struct gs_action_call *call = command->request.write.call;
    GS_ASSERT(call != NULL && call->progress.is_open);
    if (gs_calls_is_duplicate(core, command)) {
        return await_original(core, command);
    }
    command->progress.write.in_line = command->progress.write.needs != NULL; /* homes that have arrived must stay */
    if (!gs_calls_are_paused(core) && gs_actions_precompile(core, gs_call_action(call)) > SLOW_COMPILE_US) {
        core->calls->step_cost += STEP_COST_MAX;
    }
    if (gs_calls_are_paused(core)) {
        return gs_gate_wait(command, GS_WAIT_YIELD, core->mono_ms + 1);
    }
    gs_calls_discard(core, command);
    if (command->result.write.items == NULL) {
        gs_write_allocate_results(command);
    }
    const uint64_t steps_before = call->steps;
    if (core->calls->step_cost == 0) {
        core->calls->earlier_check_steps = gs_check_total_steps(core);
    }
    if (call->progress.restarts >= RESTARTS_MAX) {
        const struct gs_read_key *missing = gs_scout_advance(core, command);
        core->calls->step_cost += call->steps - steps_before + RUN_COST;
        call->progress.restarts -= missing == NULL ? 1 : 0;
        return missing != NULL ? await_load(core, command, missing) : gs_calls_run(core, command);
    }
    struct gs_action_run run = {.core = core, .command = command, .call = call, .arena = &call->progress.arena};
    gs_arena_expect(run.arena, RUN_BYTES);
    int error = compute_write(&run, command->result.write.items);
    core->calls->step_cost += call->steps - steps_before + RUN_COST;
    if (error == GS_ACTION_NEEDS_LOAD) {
        call->progress.restarts++;
        return await_load(core, command, &run.missing->key);
    }
    struct gs_repeat *repeat = command->request.write.repeat;
    for (const struct gs_action_target *it = run.targets; repeat != NULL && it != NULL; it = it->next) {
        gs_repeat_note_use(core, repeat, it->key.aggregate_type, it->key.aggregate_id);
    }
    gs_action_run_release(&run);
    if (error == 0) {
        gs_homes_extend_needs(core, command);
    }
    if (error != 0 || call->is_dry_run || call->write.change_count == 0) {
        return end_without_event(command->result.write.items, error);
    }
    return GS_GATE_PASS;
}

bool gs_calls_are_paused(const struct gs_core *core) {
    const struct gs_calls *calls = core->calls;
    return calls->step_cost > 0 &&
           calls->step_cost + gs_check_total_steps(core) - calls->earlier_check_steps >= STEP_COST_MAX;
}

void gs_calls_set_observer(struct gs_core *core, const struct gs_call_observer *observer) {
    core->calls->observer = observer;
}

const struct gs_problem *gs_call_locate_problem(const struct gs_write_result *result, struct gs_problem *buffer) {
    if (result->error != GS_ERULE || result->violated == NULL) {
        return &result->problem;
    }
    (void)gs_problem_set(buffer, GS_ERULE, result->problem.field, "%s (in %s)", result->problem.detail,
                         result->violated);
    return buffer;
}

/* A client reacts to a rejection, but a timer repeats the call. That is a failure, unless the cause will pass. */
static void report(const struct gs_call_observer *observer, const struct gs_action_call *call, int error,
                   const struct gs_problem *problem, const char *violated) {
    const bool will_pass = error == GS_EBUSY || error == GS_EDRAINING || error == GS_EHOME || error == GS_ESTORE ||
                           error == GS_EOVERLOADED || error == GS_ESHUTDOWN;
    const bool stops_timer = call->timer.length > 0 && error != GS_EGUARD && !will_pass;
    const bool has_failed = error != 0 && !call->is_dry_run && (gs_actions_is_failure(error) || stops_timer);
    if ((has_failed || call->output.length > 0 || call->warning != NULL) && observer != NULL &&
        observer->finish != NULL) {
        observer->finish(observer->context, call, has_failed ? error : 0,
                         problem->code == error ? problem->detail : gs_error_message(error), violated);
    }
}

static void finish(struct gs_core *core, struct gs_command *command, struct gs_action_call *call) {
    struct gs_calls *calls = core->calls;
    const struct gs_write_result *result = command->error == 0 ? command->result.write.items : NULL;
    (void)gs_draws_settle(core, command, false);
    gs_scout_end(core, call);
    if (call->progress.holds_key) {
        gs_table_remove(&calls->by_key, &call->progress.entry);
    }
    if (call->progress.holds_key && core->stats.waiting[GS_WAIT_DUPLICATE] > 0) {
        gs_waits_wake(core);
    }
    call->progress.holds_key = call->progress.is_open = false;
    calls->open_count--;
    if (result != NULL && result->guard != NULL) {
        call->reason = gs_op_reason(result->guard);
    }
    const bool is_unapplied_repeat = command->request.write.repeat != NULL && (result == NULL || result->seq == 0);
    if (call->is_skipped || command->progress.write.is_retry || command->request.write.only_replays ||
        is_unapplied_repeat) {
        return;
    }
    const int error = result != NULL ? result->error : command->error;
    report(calls->observer, call, error, result != NULL ? &result->problem : &command->problem,
           result != NULL && error == GS_ERULE ? result->violated : NULL);
    if (!call->is_dry_run) {
        struct gs_problem located;
        gs_actions_count(core, gs_call_action(call), error,
                         result != NULL ? gs_call_locate_problem(result, &located) : NULL, call->steps);
    }
}

void gs_calls_answered(struct gs_core *core, const struct gs_update *update) {
    core->calls->step_cost = 0;
    for (uint32_t i = 0; core->calls->open_count > 0 && i < update->answer_count; i++) {
        struct gs_command *command = update->answers[i];
        struct gs_action_call *call = command->kind == GS_COMMAND_WRITE ? command->request.write.call : NULL;
        if (call != NULL && call->progress.is_open) {
            finish(core, command, call);
        }
    }
}

void gs_calls_close(struct gs_core *core) {
    gs_draws_close(core);
    gs_table_close(&core->calls->by_key);
}
