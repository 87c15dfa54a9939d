#include "node/serve/compensation.h"

#include "node/history/rollback_plan.h"

#include <stdlib.h>
#include <string.h>

enum {
    ATTEMPTS_MAX = 5,
    RIGHTS_MS = 2000, /* what is taken from a bounded counter may have gone to other regions */
    WAITS_MAX = 1000
};

/* Each for one aggregate that the event changed, in its order. */
static int plan_all(const struct gs_compensation *compensation, struct gs_rollback_plan *plans,
                    struct gs_problem *problem) {
    struct gs_history_pool *pool = gs_gateway_history(compensation->gateway);
    const struct gs_rollback_event cancelled = {.origin = compensation->origin, .seq = compensation->event->seq};
    const struct gs_rollback_goal goal = {.event_count = 1, .events = &cancelled};
    struct gs_past past = *compensation->past;
    past.records = NULL;
    int error = pool != NULL ? gs_history_borrow(pool, &past.reader) : GS_ESTORE;
    if (error != 0) {
        return error;
    }
    for (uint32_t i = 0; i < compensation->event->change_count && error == 0; i++) {
        const struct gs_event_change *change = &compensation->event->changes[i];
        gs_rollback_plan_close(&plans[i]);
        error = gs_rollback_plan_make(&past, change->aggregate_type, change->aggregate_id, &goal, &plans[i], problem);
    }
    gs_history_return(pool, past.reader);
    return error;
}

/* Nothing may have happened since the plans were made. What an earlier rollback has cancelled is not cancelled twice:
 * a person may have been faster, or the event breaks rules of two aggregates. */
static uint32_t fill_changes(const struct gs_compensation *compensation, const struct gs_rollback_plan *plans,
                             struct gs_write_change *changes) {
    uint32_t count = 1;
    changes[0] = compensation->verdict;
    changes[0].precondition = (struct gs_precondition){.must_not_exist = true};
    for (uint32_t i = 0; i < compensation->event->change_count; i++) {
        const struct gs_event_change *change = &compensation->event->changes[i];
        if (plans[i].op_count > 0 && !plans[i].repeats) {
            changes[count++] =
                (struct gs_write_change){.aggregate_type = change->aggregate_type,
                                         .aggregate_id = change->aggregate_id,
                                         .kind = GS_WRITE_BACK,
                                         .ops = plans[i].ops,
                                         .op_count = plans[i].op_count,
                                         .prefix = "",
                                         .precondition = {.has_version = true, .version = plans[i].current}};
        }
    }
    return count;
}

static int write_event(const struct gs_compensation *compensation, const struct gs_rollback_plan *plans,
                       struct gs_problem *problem) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    if (command == NULL) {
        return GS_ENOMEM;
    }
    struct gs_buffer data = {0};
    struct gs_write write = {0}; /* for as long as the command */
    size_t size = (compensation->event->change_count + 1) * sizeof(struct gs_write_change);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, size);
    gs_rollback_write_data(&plans[compensation->change], compensation->reason, &data);
    int error = changes == NULL || data.failed != 0 ? GS_ENOMEM : 0;
    if (error == 0) {
        write = (struct gs_write){.event_type = gs_slice_make(GS_ROLLBACK_EVENT_TYPE, strlen(GS_ROLLBACK_EVENT_TYPE)),
                                  .detached = gs_slice_make(data.bytes, data.length),
                                  .internal = true,
                                  .undivided = true,
                                  .change_count = fill_changes(compensation, plans, changes),
                                  .changes = changes};
        command->writes = &write;
        command->write_count = 1;
        command->wait_ms = RIGHTS_MS;
        command->waits_max = WAITS_MAX;
        gs_gateway_call(compensation->gateway, command);
        error = command->error != 0 ? command->error : command->results[0].error;
        *problem = command->error == 0 ? command->results[0].problem : *problem;
    }
    gs_buffer_close(&data);
    gs_command_free(command);
    return error;
}

/* True if it may go another time: what is wrong is not the event. */
static bool may_pass(int error) {
    static const int passing[] = {GS_ENOMEM,   GS_EOVERLOADED,      GS_ESTORE,     GS_EIO,
                                  GS_EBUSY,    GS_ECLOCK,           GS_EUNCERTAIN, GS_ESHUTDOWN,
                                  GS_ERETIRED, GS_EVERSIONCONFLICT, GS_EHOME};
    bool found = false;
    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++) {
        found = found || error == passing[i];
    }
    return found;
}

int gs_compensate(const struct gs_compensation *compensation, bool *ret_stays, struct gs_problem *ret_why) {
    uint32_t count = compensation->event->change_count;
    struct gs_rollback_plan *plans = calloc(count, sizeof *plans);
    struct gs_problem problem = {0};
    int error = plans == NULL ? GS_ENOMEM : GS_EVERSIONCONFLICT;
    for (int i = 0; i < ATTEMPTS_MAX && error == GS_EVERSIONCONFLICT; i++) { /* somebody was faster */
        problem = (struct gs_problem){0};
        error = plan_all(compensation, plans, &problem);
        error = error == 0 ? write_event(compensation, plans, &problem) : error;
    }
    for (uint32_t i = 0; i < count && plans != NULL; i++) {
        gs_rollback_plan_close(&plans[i]);
    }
    free(plans);
    bool done = error == 0 || error == GS_EPRECONDITION; /* the verdict was there */
    *ret_stays = !done && !may_pass(error);
    if (*ret_stays && problem.code == 0) {
        gs_problem_set(&problem, error, NULL, "%s", gs_error_message(error));
    }
    *ret_why = problem;
    return done || *ret_stays ? 0 : error;
}
