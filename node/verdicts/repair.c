#include "node/verdicts/repair.h"

#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "node/verdicts/compensation.h"
#include "node/verdicts/postponement.h"

enum {
    WORK_MAX = 8192, /* of one call; reading an event counts 1 */
    PLAN_WORK = 64,
    CONFLICTS_PER_ROUND = 5,
    FAILURES_MAX = 300,      /* after which the history records that the repair has failed */
    REJECTION_FAILURES = 60, /* what a rejection counts; missing rights may still arrive */
    BUSY_FAILURES = 21,      /* what a conflict of a restoration counts, so that a busy aggregate delays no others */
    SEARCH_FAILURES = 3      /* what a search of the log counts that has reached its size limit */
};

/* Returns 1 if the command is to be written. If a repair is impossible, an event without operations says so. */
static int fill_command(const struct gs_repairs *repairs, const struct gs_past *past, const struct gs_event_change *of,
                        const struct gs_rollback_goal *goal, bool is_ruled_out, struct gs_command *command) {
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
    *write = (struct gs_write){.internal = true, .undivided = true, .change_count = 1, .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
    struct gs_rollback_plan plan;
    struct gs_rollback_event checked = {.origin = of->delta.origin, .seq = of->delta.seq};
    struct gs_uncertainty failure = {.reason = "not_repaired"};
    const char *reason = goal->only_repairs ? "corrects a rollback that was concurrent with other events"
                                            : "another region had postponed or canceled the expiry";
    const int error = gs_compensation_plan(command, past, of, goal, &plan, change, &(struct gs_problem){0});
    const bool is_impossible = error == GS_EBOUND || error == GS_EOVERFLOW || error == GS_ETYPE;
    if (!is_impossible && (error != 0 || (goal->only_repairs ? plan.confirmed_count : plan.op_count) == 0)) {
        return error;
    }
    if (is_impossible || is_ruled_out || plan.lacks_history || repairs->failures >= FAILURES_MAX) {
        reason = goal->only_repairs
                     ? "a rollback was concurrent with other events, and its result could not be corrected"
                     : "another region had postponed or canceled the expiry, and the data could not be restored";
        change->op_count = plan.count = 0;
        change->precondition.has_version = false;
        plan.is_repair = true;
        plan.confirmed = &checked;
        plan.uncertain = &failure;
        plan.confirmed_count = plan.uncertain_count = 1;
    }
    gs_compensation_describe(command, write, &plan, gs_slice_make(reason, strlen(reason)));
    return 1;
}

/* A compensation, and any repair after it, leaves `once` names used. */
static int check_rollback(const struct gs_repairs *repairs, const struct gs_event_cursor *cursor,
                          const struct gs_event_change *change, struct gs_command *command) {
    const struct gs_event *event = cursor->event;
    const bool cancels =
        gs_rollback_read_ids(event, "cancels").length > 1 || gs_rollback_read_ids(event, "confirms").length > 1;
    if (!cancels && change->delta.count == 0) {
        return 0;
    }
    struct gs_rollback_event rollback = {.origin = change->delta.origin, .seq = event->seq};
    const struct gs_rollback_goal goal = {
        .events = &rollback,
        .event_count = 1,
        .only_repairs = true,
        .releases_names = cancels && !gs_slice_is(event->changes[0].aggregate_type, GS_VIOLATION_TYPE)};
    return fill_command(repairs, cursor->past, change, &goal, false, command);
}

static int check_deletion(struct gs_repairs *repairs, const struct gs_event_cursor *cursor,
                          const struct gs_event_change *change, const struct gs_verdict_exchange *facts,
                          struct gs_command *command) {
    struct gs_rollback_goal goal = {.alive_at_ms = facts->now_ms};
    const int result = gs_postponement_find(cursor, change, facts->origins, &command->arena, &goal);
    if (result == GS_EOVERLOADED) {
        repairs->failures += SEARCH_FAILURES;
        return repairs->failures < FAILURES_MAX ? result : 0;
    }
    return result > 0 || result == GS_EGUARD
               ? fill_command(repairs, cursor->past, change, &goal, result == GS_EGUARD, command)
               : result;
}

static int check_change(struct gs_repairs *repairs, const struct gs_event_cursor *cursor,
                        const struct gs_verdict_exchange *facts, struct gs_command **ret_command) {
    const struct gs_event_change *change = &cursor->event->changes[repairs->change];
    if (gs_slice_is(change->aggregate_type, GS_VIOLATION_TYPE) || !gs_event_cursor_owns(cursor, change)) {
        return 0;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    repairs->is_restoration = !gs_slice_is(cursor->event->event_type, GS_ROLLBACK_EVENT_TYPE);
    const int result = repairs->is_restoration ? check_deletion(repairs, cursor, change, facts, command)
                                               : check_rollback(repairs, cursor, change, command);
    if (result > 0) {
        *ret_command = command;
    } else {
        gs_command_free(command);
    }
    return gs_compensation_is_transient(result) ? result : 0;
}

static void skip_change(struct gs_repairs *repairs) {
    repairs->change++;
    repairs->failures = 0;
}

/* Returns 1 if the event needs no more work, 0 if it does, or an error. */
static int check_event(struct gs_repairs *repairs, struct gs_event_cursor *cursor, const struct gs_head *id,
                       const struct gs_verdict_exchange *facts, uint32_t *work, struct gs_command **ret_command) {
    int error = gs_event_cursor_find(cursor, &id->origin, id->seq);
    const struct gs_event *event = cursor->event;
    if (error != 0 || !(gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) ||
                        gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE))) {
        return gs_compensation_is_transient(error) ? error : 1;
    }
    if (repairs->rollback.seq != id->seq || !gs_origin_equal(&repairs->rollback.origin, &id->origin)) {
        repairs->rollback = *id;
        repairs->change = repairs->failures = 0;
    }
    for (; repairs->change < event->change_count && *work < WORK_MAX; skip_change(repairs)) {
        *work += PLAN_WORK;
        error = check_change(repairs, cursor, facts, ret_command);
        if (error != 0 || *ret_command != NULL) {
            return error;
        }
    }
    return repairs->change >= event->change_count;
}

struct gs_command *gs_repairs_next(struct gs_repairs *repairs, const struct gs_past *past,
                                   const struct gs_verdict_exchange *facts) {
    struct gs_past shared = *past;
    shared.causality = &repairs->causality;
    struct gs_event_cursor cursor = {.past = &shared};
    struct gs_command *command = NULL;
    uint32_t work = 0;
    int result = 1;
    for (uint32_t i = 0; result > 0 && i < past->origin_count; i++) {
        struct gs_head next = {.origin = past->origins[i].origin};
        next.seq = gs_vector_seq(&repairs->checked, &next.origin) + 1;
        next.seq = next.seq > facts->origins[i].first_rollback ? next.seq : facts->origins[i].first_rollback;
        for (; result > 0 && next.seq <= facts->origins[i].last_rollback; next.seq++) {
            result = work++ < WORK_MAX ? check_event(repairs, &cursor, &next, facts, &work, &command) : 0;
            result = result > 0 && gs_vector_set(&repairs->checked, &next) != 0 ? GS_ENOMEM : result;
        }
    }
    repairs->is_behind = result == 0;
    if (result > 0) {
        gs_causality_close(&repairs->causality);
    }
    gs_event_cursor_close(&cursor);
    return command;
}

bool gs_repairs_answer(struct gs_repairs *repairs, int error) {
    const bool is_rejected = !gs_compensation_is_transient(error);
    if (error == 0 || (is_rejected && repairs->failures >= FAILURES_MAX)) {
        skip_change(repairs);
        return true;
    }
    const uint32_t per_conflict = repairs->is_restoration ? BUSY_FAILURES : 1;
    repairs->failures += is_rejected ? REJECTION_FAILURES : error == GS_EVERSIONCONFLICT ? per_conflict : 0;
    repairs->is_behind = error == GS_EVERSIONCONFLICT && repairs->failures % CONFLICTS_PER_ROUND != 0;
    return repairs->is_behind;
}

void gs_repairs_close(struct gs_repairs *repairs) {
    gs_vector_close(&repairs->checked);
    gs_causality_close(&repairs->causality);
    *repairs = (struct gs_repairs){0};
}
