#include "node/verdicts/compensation.h"

#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

#include <string.h>

enum {
    RIGHTS_MS = 2000, /* what is taken from a bounded counter may have gone to other regions */
    WAITS_MAX = 1000
};

bool gs_compensation_is_transient(int error) {
    static const int transient[] = {GS_ENOMEM,   GS_EOVERLOADED,      GS_ESTORE,     GS_EIO,
                                    GS_EBUSY,    GS_ECLOCK,           GS_EUNCERTAIN, GS_ESHUTDOWN,
                                    GS_ERETIRED, GS_EVERSIONCONFLICT, GS_EHOME,      GS_EDRAINING};
    for (size_t i = 0; i < sizeof transient / sizeof transient[0]; i++) {
        if (error == transient[i]) {
            return true;
        }
    }
    return false;
}

void gs_compensation_refuse(struct gs_problem *ret_refusal, int error, const struct gs_problem *problem) {
    *ret_refusal = *problem;
    if (problem->code == 0) {
        gs_problem_set(ret_refusal, error, NULL, "%s", gs_error_message(error));
    }
}

void gs_compensation_describe(struct gs_command *command, struct gs_write *write, const struct gs_rollback_plan *plan,
                              struct gs_slice reason) {
    struct gs_buffer data = {0};
    gs_rollback_write_data(plan, reason, &data);
    write->event_type = gs_slice_make(GS_ROLLBACK_EVENT_TYPE, strlen(GS_ROLLBACK_EVENT_TYPE));
    write->cancels = true;
    write->detached = gs_slice_make(gs_arena_copy(&command->arena, data.bytes, data.length), data.length);
    command->wait_ms = RIGHTS_MS;
    command->waits_max = WAITS_MAX;
    gs_buffer_close(&data);
}

int gs_compensation_plan(struct gs_command *command, const struct gs_past *past, const struct gs_event_change *of,
                         const struct gs_rollback_goal *goal, struct gs_rollback_plan *ret_plan,
                         struct gs_write_change *ret_change, struct gs_problem *problem) {
    struct gs_slice type = of->aggregate_type;
    struct gs_slice id = of->aggregate_id;
    struct gs_rollback_plan plan = {.arena = command->arena};
    const int error = gs_rollback_plan_make(past, type, id, goal, &plan, problem);
    command->arena = plan.arena;
    plan.arena = (struct gs_arena){0};
    *ret_plan = plan;
    ret_plan->before = ret_plan->target = NULL;
    type.bytes = gs_arena_copy(&command->arena, type.bytes, type.length);
    id.bytes = gs_arena_copy(&command->arena, id.bytes, id.length);
    *ret_change = (struct gs_write_change){.aggregate_type = type,
                                           .aggregate_id = id,
                                           .kind = GS_WRITE_BACK,
                                           .ops = plan.ops,
                                           .op_count = plan.op_count,
                                           .prefix = "",
                                           .precondition = {.has_version = true, .version = plan.current}};
    gs_rollback_plan_close(&plan);
    return error;
}

/* Names the event and the rules, for an operator who finds the compensation in an aggregate's history. */
static void describe(struct gs_command *command, struct gs_write *write, const struct gs_violating_event *violating,
                     const struct gs_rule_finding *finding, struct gs_rollback_plan plan) {
    struct gs_buffer reason = {0};
    plan.cancelled = &(struct gs_cancelled){.origin = violating->event.origin, .seq = violating->event.seq};
    plan.count = 1;
    plan.confirmed_count = 0;
    gs_buffer_text(&reason, "violates a rule in combination with writes from other regions: ");
    gs_buffer_append(&reason, finding->summary.bytes, finding->summary.length);
    gs_compensation_describe(command, write, &plan, gs_slice_make(reason.bytes, reason.length));
    gs_buffer_close(&reason);
}

/* The first `verdicts` of the changes are violation records. Leaves out those for which the event has no room, if one
 * remains. */
static void fit_verdicts(struct gs_write *write, struct gs_write_change *changes, uint32_t verdicts) {
    uint32_t excess = write->change_count > GS_EVENT_AGGREGATES_MAX ? write->change_count - GS_EVENT_AGGREGATES_MAX : 0;
    if (excess < verdicts) {
        memmove(changes + verdicts - excess, changes + verdicts, (write->change_count - verdicts) * sizeof *changes);
        write->change_count -= excess;
    }
}

int gs_compensation_command(const struct gs_event_cursor *cursor, const struct gs_violating_event *violating,
                            struct gs_command **ret_command, struct gs_problem *problem) {
    const struct gs_past *past = cursor->past;
    const struct gs_event *event = cursor->event;
    const struct gs_rollback_goal goal = {.events = &(struct gs_rollback_event){violating->event.origin, event->seq},
                                          .event_count = 1};
    if (gs_event_cursor_has_foreign(cursor)) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "the event also changed aggregates that a split has moved to another shard");
    }
    struct gs_write *write = NULL;
    struct gs_write_change *changes = NULL;
    struct gs_command *command = gs_violation_record_command(past, violating, event, true, NULL, &write, &changes);
    if (command == NULL) {
        return GS_ENOMEM;
    }
    struct gs_rule_finding first = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, violating->findings.bytes, violating->findings.length);
    (void)gs_rule_finding_read(&reader, &first);
    uint32_t verdicts = write->change_count;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        struct gs_rollback_plan plan;
        error = gs_compensation_plan(command, past, &event->changes[i], &goal, &plan, &changes[write->change_count],
                                     problem);
        error = error == GS_EERASED ? 0 : error;
        if (error == 0 && i == first.change) {
            describe(command, write, violating, &first, plan);
        }
        write->change_count += plan.count; /* 0 if a rollback has canceled the event */
    }
    if (error != 0) {
        gs_command_free(command);
        return error;
    }
    fit_verdicts(write, changes, verdicts);
    *ret_command = command;
    return 0;
}
