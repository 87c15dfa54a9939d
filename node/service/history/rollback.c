/* POST /state/{type}/{id}/rollback {"toVersion" | "to" | "events", "reason"}: back to how it was, or to how it would be
 * without some events, by a new event.
 *
 * The event names what it cancels, and can itself be rolled back; where nothing is to change, the request is refused.
 * ?dryRun=true shows what would change, the events that would be cancelled, those that build on single ones, and which
 * other aggregates share an event with them: those are not rolled back.
 *
 * POST /rollback {"events", "reason"} cancels events on all aggregates that they changed (rollback_set.h), and
 * reports the consequences (consequences.h). */
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/history/locate.h"
#include "node/model/ownership.h"
#include "node/runtime/gateway/renames.h"
#include "node/service/access/retry.h"
#include "node/service/handlers.h"
#include "node/service/history/consequences.h"
#include "node/service/history/erasure.h"
#include "node/service/history/look.h"
#include "node/service/history/rollback_set.h"
#include "node/service/history/rollback_show.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/home.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { BODY_DEPTH_MAX = 4, REASON_BYTES_MAX = 1000, ATTEMPTS_MAX = 5, SET_ATTEMPTS_MAX = 20 };
enum { OUTRUN_ATTEMPTS_MAX = 2, OUTRUN_MS = 1000 /* a race with a timer continues while it is cheap */ };

/* The core records only its own errors. It never returns these for a rollback. */
enum { RECORDED_ROLLED_BACK = GS_EPRECONDITION, RECORDED_OUTDATED = GS_EGUARD };

struct rollback {
    struct gs_request *request;
    struct gs_slice type;
    struct gs_slice id;
    struct gs_slice body; /* canonical */
    struct gs_rollback_goal goal;
    struct gs_rollback_event *events; /* those of `goal` */
    struct gs_slice reason;           /* text; empty: none was given */
    bool dry;
    struct gs_command *command;
    struct gs_look look;
    struct gs_rollback_plan plan;
    bool has_set; /* `set` replaces `type`, `id` and `plan` */
    struct gs_rollback_set set;
    struct gs_consequences_goal options;
    struct gs_buffer consequences; /* as JSON */
    uint32_t attempts;
    uint32_t outrun_attempts; /* those during which a dependent timer ran */
    gs_hlc last_timer_run;    /* the newest dependent one */
    uint64_t began_ms;
    struct gs_fault rejection; /* while the core looks up the idempotency key */
};

static int read_time(struct gs_slice value, struct rollback *rollback, struct gs_problem *problem) {
    rollback->goal.has_time = true;
    return gs_time_parse(gs_item_text(value), &rollback->goal.time_ms) == 0
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/to", "must be a time (RFC 3339)");
}

/* Ids as events have them, each once. */
static int read_events(struct gs_slice value, struct rollback *rollback, struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_member_array(value, "", "events", &reader, &count, problem);
    if (error == 0 && count == 0 && rollback->has_set) {
        return 0;
    }
    if (error == 0 && (count == 0 || count > GS_ROLLBACK_NAMED_MAX)) {
        error = gs_problem_set(problem, GS_EINVAL, "/events", "must have 1 to %d event ids", GS_ROLLBACK_NAMED_MAX);
    }
    struct gs_rollback_event *events =
        error == 0 ? gs_arena_alloc(&rollback->command->arena, count * sizeof *events) : NULL;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        bool text = gs_peek_kind(&reader) == GS_KIND_STR;
        bool valid = text && gs_rollback_event_parse(gs_read_str(&reader, SIZE_MAX), &events[i]) == 0;
        for (uint32_t j = 0; j < i && valid; j++) {
            valid = memcmp(&events[i], &events[j], sizeof *events) != 0;
        }
        if (!valid) {
            char field[GS_FIELD_SIZE];
            snprintf(field, sizeof field, "/events/%u", (unsigned)i);
            error =
                gs_problem_set(problem, GS_EINVAL, field, "must be the eventId of one event, and must not be repeated");
        }
    }
    rollback->goal.event_count = count;
    rollback->goal.events = rollback->events = events;
    return error;
}

static int read_goal(const struct gs_slice *members, struct rollback *rollback, struct gs_problem *problem) {
    if (rollback->has_set) {
        return read_events(members[2], rollback, problem);
    }
    int given = 0;
    for (int i = 0; i < 3; i++) {
        given += members[i].bytes != NULL;
    }
    if (given != 1) {
        return gs_problem_set(problem, GS_EINVAL, "/toVersion", "one of toVersion, to and events is required%s",
                              given > 1 ? ", but not more than one" : "");
    }
    if (members[0].bytes != NULL) {
        return gs_member_uint(members[0], "", "toVersion", &rollback->goal.version, problem);
    }
    return members[1].bytes != NULL ? read_time(members[1], rollback, problem)
                                    : read_events(members[2], rollback, problem);
}

static int read_body(struct rollback *rollback, struct gs_fault *fault) {
    static const char *const names[] = {"toVersion", "to", "events", "reason", "keepTimers", "follow", "keep"};
    struct gs_slice members[7];
    struct gs_problem *problem = &fault->problem;
    int error =
        gs_request_parse_body(rollback->request, BODY_DEPTH_MAX, &rollback->command->arena, &rollback->body, fault);
    if (error == 0) {
        const uint32_t first = rollback->has_set ? 2 : 0;
        error = gs_members_read(rollback->body, "", names + first, 5, members + first, problem);
    }
    error = error != 0 ? error : read_goal(members, rollback, problem);
    error = error != 0
                ? error
                : gs_consequences_read_options(rollback->body, &rollback->command->arena, &rollback->options, problem);
    rollback->options.events = rollback->goal.events;
    rollback->options.event_count = rollback->goal.event_count;
    rollback->goal.keeps_timers = rollback->options.keeps_timers;
    return error != 0 || members[3].bytes == NULL
               ? error
               : gs_member_text(members[3], "/reason", REASON_BYTES_MAX, &rollback->reason, problem);
}

static void write_detached(const struct rollback *rollback, struct gs_slice *ret_detached) {
    struct gs_buffer map = {0};
    if (rollback->has_set) {
        gs_rollback_set_write_data(&rollback->set, rollback->reason, &map);
    } else {
        gs_rollback_write_data(&rollback->plan, rollback->reason, &map);
    }
    *ret_detached = gs_text_move(&rollback->command->arena, &map);
}

/* The same key for another aggregate or another goal is another request. */
static int make_idempotency(const struct rollback *rollback, struct gs_idempotency *ret_idempotency,
                            struct gs_fault *fault) {
    struct gs_buffer value = {0};
    gs_write_array(&value, 4);
    gs_write_str(&value, "rollback", 8);
    gs_write_str(&value, rollback->type.bytes, rollback->type.length);
    gs_write_str(&value, rollback->id.bytes, rollback->id.length);
    gs_buffer_append(&value, rollback->body.bytes, rollback->body.length);
    int error =
        gs_request_idempotency(rollback->request, 0, gs_slice_make(value.bytes, value.length), ret_idempotency, fault);
    gs_buffer_close(&value);
    return error;
}

/* Nothing may have happened since the plan was made. */
static struct gs_write_change make_change(struct gs_slice type, struct gs_slice id,
                                          const struct gs_rollback_plan *plan) {
    return (struct gs_write_change){
        .aggregate_type = type,
        .aggregate_id = id,
        .kind = GS_WRITE_BACK,
        .ops = plan->ops,
        .op_count = plan->op_count,
        .prefix = "",
        .precondition = {.has_version = true, .version = plan->current},
    };
}

static int make_write(struct rollback *rollback, struct gs_fault *fault) {
    struct gs_arena *arena = &rollback->command->arena;
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(arena, (rollback->set.count + 1) * sizeof *changes);
    uint32_t count = 0;
    if (!rollback->has_set) {
        changes[count++] = make_change(rollback->type, rollback->id, &rollback->plan);
    }
    for (uint32_t i = 0; i < rollback->set.count; i++) {
        const struct gs_rollback_part *part = rollback->set.parts[i];
        if (part->plan.count > 0) {
            changes[count++] = make_change(part->type, part->id, &part->plan);
        }
    }
    *write = (struct gs_write){
        .event_type = gs_text_slice(GS_ROLLBACK_EVENT_TYPE),
        .actor = rollback->request->principal->subject,
        .undivided = count > 1,
        .cancels = rollback->has_set || rollback->plan.picks,
        .change_count = count,
        .changes = changes,
    };
    rollback->command->request.write.writes = write;
    rollback->command->request.write.count = 1;
    write_detached(rollback, &write->detached);
    return make_idempotency(rollback, &write->idempotency, fault);
}

static bool may_break_rules(const struct rollback *rollback) {
    return gs_principal_has(rollback->request->principal, GS_SCOPE_ADMIN);
}

/* Checks the plan for one aggregate. The core also checks its bounds, but a broken bound would look like a rule here.
 */
static int find_obstacle(const struct rollback *rollback, struct gs_problem *problem) {
    const struct gs_rollback_plan *plan = &rollback->plan;
    int error = gs_rollback_check_size(plan, problem);
    if (error != 0 || (!rollback->dry && may_break_rules(rollback))) {
        return error;
    }
    error = gs_rollback_check_bounds(plan, problem);
    return error != 0 || may_break_rules(rollback)
               ? error
               : gs_rollback_check_rules(&rollback->look.past, rollback->type, plan, NULL, problem);
}

/* Appends the rules that the plan for one aggregate breaks. A dry run gets its tag, and a write is compared with it. */
static int review_plan(const struct rollback *rollback, struct gs_buffer *out, struct gs_fault *fault) {
    uint64_t digest = gs_rollback_digest(rollback->type, rollback->id, &rollback->plan);
    const int error = gs_consequences_write_rules(
        &rollback->look.past, &(struct gs_read_key){rollback->type, rollback->id}, &rollback->plan, &digest, out);
    if (rollback->dry) {
        gs_preview_tag(rollback->request, digest);
    }
    return error != 0 || rollback->dry ? error : gs_preview_check(rollback->request, digest, fault);
}

static int write_plan(const struct rollback *rollback, struct gs_buffer *out) {
    const struct gs_rollback_plan *plan = &rollback->plan;
    struct gs_past_filter filter = gs_look_filter(rollback->request);
    gs_json_object(out, NULL);
    gs_json_bool(out, "dryRun", true);
    if (!plan->picks) {
        gs_json_uint(out, "toVersion", plan->to_version);
    }
    gs_json_uint(out, "currentVersion", plan->current);
    gs_rollback_write_ops(plan, &rollback->look.past, out);
    gs_rollback_write_events("cancels", plan->cancelled, plan->count, &rollback->look.past, &filter, out);
    if (plan->picks) {
        gs_rollback_write_events("dependents", plan->dependents, plan->dependent_count, &rollback->look.past, &filter,
                                 out);
    }
    gs_rollback_write_kept(plan, out);
    struct gs_problem obstacle = {0};
    (void)find_obstacle(rollback, &obstacle);
    gs_rollback_write_obstacle(&obstacle, out);
    struct gs_schema renames;
    int error = review_plan(rollback, out, nullptr);
    if (error == 0) {
        gs_rename_table_find(gs_gateway_renames(rollback->request->service->gateway), rollback->type,
                             &rollback->request->arena, &renames);
    }
    gs_json_name(out, "before");
    if (error == 0) {
        gs_schema_write_json(&renames, plan->before, out);
        gs_json_name(out, "after");
        gs_schema_write_json(&renames, plan->target, out);
    }
    gs_json_end_object(out);
    return error;
}

/* Disk step: returns the event as the history shows it. A replayed request gets its earlier event, or 204 if
 * retention or an erasure has removed it. */
static int answer_event(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct rollback *rollback = request->state;
    const struct gs_write_result *result = &rollback->command->result.write.items[0];
    struct gs_look look = {0};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    struct gs_past_filter filter = gs_look_filter(rollback->request);
    struct gs_history_entry entry;
    struct gs_history_range range = {.first = result->changes[0].version, .last = result->changes[0].version};
    int error = gs_look_open(rollback->request, &look, fault);
    error = error != 0 ? error : gs_locate_version(look.past.reader, rollback->type, rollback->id, range, &entry);
    const bool is_removed =
        result->replayed && (error != 0 || gs_request_check_erased(request, &(struct gs_fault){0}) != 0);
    error = error != GS_ENOTFOUND ? error : is_removed ? 0 : GS_ECORRUPT;
    if (error == 0 && !is_removed) {
        error = gs_event_cursor_visit(&cursor, rollback->type, rollback->id, &entry);
        error = error != 0 ? error : gs_event_cursor_write(&cursor, &filter, &response->body, NULL);
    }
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    response->status = is_removed ? 204 : result->replayed ? 200 : 201;
    if (result->replayed) {
        gs_response_header(response, "Idempotency-Replayed", "true");
    }
    return error;
}

/* An event from before a split can have changed aggregates of several successors. The problem does not name the other
 * aggregate, because the token may not cover it. */
static int check_shards(const struct rollback *rollback, struct gs_fault *fault) {
    const struct gs_shard own = rollback->look.past.shard;
    const char *field = rollback->plan.picks ? "/events" : rollback->goal.has_time ? "/to" : "/toVersion";
    for (uint32_t i = 0; i < rollback->plan.count; i++) {
        const struct gs_cancelled *event = &rollback->plan.cancelled[i];
        for (uint32_t j = 0; j < event->other_count; j++) {
            const struct gs_read_key *other = &event->others[j];
            if (gs_is_foreign(own, other->aggregate_type, other->aggregate_id)) {
                fault->shard.count = own.count;
                return gs_problem_set(&fault->problem, GS_ECROSSSHARD, field,
                                      "the event of version %" PRIu64 " also changed an aggregate that is now in shard "
                                      "%u; correct each aggregate with a new write instead",
                                      event->version, gs_shard_of(other->aggregate_id, own.count));
            }
        }
    }
    return 0;
}

static void resolve_events(struct rollback *rollback, const struct gs_past *past) {
    for (uint32_t i = 0; i < rollback->goal.event_count; i++) {
        gs_past_resolve_id(past, &rollback->events[i].origin, &rollback->events[i].seq);
    }
}

static int make_plan(struct rollback *rollback, struct gs_fault *fault) {
    struct gs_rollback_plan *plan = &rollback->plan;
    gs_rollback_plan_close(plan);
    int error = gs_look_open(rollback->request, &rollback->look, fault);
    if (error != 0) {
        return error;
    }
    resolve_events(rollback, &rollback->look.past);
    rollback->goal.finds_places = rollback->dry;
    error = gs_rollback_plan_make(&rollback->look.past, rollback->type, rollback->id, &rollback->goal, plan,
                                  &fault->problem);
    if (error == 0 && !plan->picks && plan->to_version == plan->current) {
        error = gs_problem_set(&fault->problem, GS_EROLLEDBACK, rollback->goal.has_time ? "/to" : "/toVersion",
                               "the aggregate has no events after that point");
    }
    error = error != 0 ? error : check_shards(rollback, fault);
    if (error == 0 && gs_rollback_plan_is_empty(plan)) {
        error = gs_rollback_reject_unchanged(plan, &fault->problem);
    }
    error = error != 0 || rollback->dry ? error : find_obstacle(rollback, &fault->problem);
    return error == GS_EGONE ? gs_look_gone(&rollback->look, rollback->type, rollback->id, fault) : error;
}

/* Begins the response object of a set that was written. */
static void write_event_id(const struct gs_write_result *result, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_event_id_write(&result->origin, result->seq, out);
    gs_json_close_text(out);
}

static bool wants_consequences(const struct rollback *rollback) {
    return !gs_query_is(rollback->request, "consequences", "false");
}

/* The event does not store the consequences, so they are those that remain now. */
static int write_remaining_consequences(struct rollback *rollback, const struct gs_past *past, struct gs_buffer *out) {
    struct gs_consequences_goal goal = rollback->options;
    struct gs_consequences found = {0};
    struct gs_buffer *json = &rollback->consequences;
    goal.follows = false;
    resolve_events(rollback, past);
    const int error = gs_consequences_trace(past, goal, &found, json, NULL);
    gs_json_raw(out, "consequences", gs_slice_make(json->bytes, json->length));
    gs_consequences_close(&found);
    return error;
}

/* Disk step: describes the event that an earlier request for a set has written. */
static int answer_replayed_set(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    const struct gs_write_result *result = &rollback->command->result.write.items[0];
    struct gs_look look = {0};
    struct gs_event_cursor cursor = {.past = &look.past};
    gs_rollback_set_begin_turn();
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : gs_event_cursor_find(&cursor, &result->origin, result->seq);
    if (error == 0 || error == GS_ENOTFOUND) {
        write_event_id(result, &response->body);
        gs_rollback_set_write_stored(cursor.event, &response->body);
        error = wants_consequences(rollback) ? write_remaining_consequences(rollback, &look.past, &response->body) : 0;
        gs_json_end_object(&response->body);
        gs_response_header(response, "Idempotency-Replayed", "true");
        response->status = 200;
    }
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    gs_rollback_set_end_turn();
    return error;
}

static int check_written(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct rollback *rollback = request->state;
    const struct gs_write_result *result = &rollback->command->result.write.items[0];
    (void)response;
    int error = result->error == RECORDED_ROLLED_BACK ? gs_fault_set(fault, GS_EROLLEDBACK)
                : result->error == RECORDED_OUTDATED  ? gs_fault_set(fault, GS_EPRECONDITION)
                                                      : gs_write_result_fault(request, result, fault);
    if (error == 0 && result->unchanged) {
        error = gs_rollback_reject_unchanged(&rollback->plan, &fault->problem);
    }
    return error != 0 ? error : gs_await_look(request, rollback->has_set ? answer_replayed_set : answer_event);
}

/* Disk step. The reader is returned before the write, in which the core may wait for other regions. */
static int plan_and_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    int error = make_plan(rollback, fault);
    if (error == 0 && rollback->dry) {
        response->status = 200;
        error = write_plan(rollback, &response->body);
    } else if (error == 0 && gs_preview_is_confirmed(request)) {
        error = review_plan(rollback, &rollback->consequences, fault);
    }
    gs_look_close(&rollback->look);
    rollback->look = (struct gs_look){0};
    if (error != 0 || rollback->dry) {
        return error;
    }
    error = make_write(rollback, fault);
    return error != 0 ? error : gs_await_write(request, rollback->command, check_written);
}

static size_t limit_differences(const struct gs_request *request) {
    enum { DIFFERENCE_BYTES_MAX = GS_VALUE_NODES_MAX };
    if (!gs_principal_has(request->principal, GS_SCOPE_STATE_READ)) {
        return 0;
    }
    return gs_query_is(request, "differences", "all") ? SIZE_MAX : DIFFERENCE_BYTES_MAX;
}

/* Completes the response object, which the caller has begun. */
static int respond_with_set(const struct rollback *rollback, struct gs_response *response) {
    const struct gs_buffer *consequences = &rollback->consequences;
    gs_rollback_set_write_json(&rollback->set, &response->body);
    if (consequences->length > 0) {
        gs_json_raw(&response->body, "consequences", gs_slice_make(consequences->bytes, consequences->length));
    }
    gs_json_end_object(&response->body);
    response->status = 200;
    return 0;
}

static int check_set_written(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    const struct gs_write_result *result = &rollback->command->result.write.items[0];
    if (result->replayed) {
        return check_written(request, response, fault);
    }
    int error = gs_write_result_fault(request, result, fault);
    if (error != 0) {
        return error;
    }
    write_event_id(result, &response->body);
    return respond_with_set(rollback, response);
}

/* Rejects the rollback if a dependent timer keeps running between its search and its write. */
static int check_timers(struct rollback *rollback, const struct gs_consequences *found, struct gs_problem *problem) {
    const struct gs_dependent *run = NULL;
    for (uint32_t i = 0; i < found->dependent_count; i++) {
        const struct gs_dependent *each = &found->dependents[i];
        run = each->lack.kind == GS_LACK_TIMER && each->kept_because == NULL ? each : run;
    }
    if (run == NULL || run->clock <= rollback->last_timer_run) {
        return 0;
    }
    rollback->last_timer_run = run->clock;
    rollback->outrun_attempts += rollback->attempts > 1;
    if (rollback->outrun_attempts < OUTRUN_ATTEMPTS_MAX ||
        (gs_mono_ms() - rollback->began_ms < OUTRUN_MS && rollback->attempts < SET_ATTEMPTS_MAX)) {
        return 0;
    }
    const struct gs_read_key *on = &run->aggregates[run->lacking];
    const struct gs_slice key = run->lack.path.names[1];
    return gs_problem_set(problem, GS_EVERSIONCONFLICT, "/follow",
                          "a dependent timer runs faster than the rollback: first DELETE /timers/%.*s/%.*s/%.*s",
                          (int)on->aggregate_type.length, (const char *)on->aggregate_type.bytes,
                          (int)on->aggregate_id.length, (const char *)on->aggregate_id.bytes, (int)key.length,
                          (const char *)key.bytes);
}

/* After a conflict, a rollback that follows or was confirmed searches again if a new event may be dependent too. */
static int plan_set(struct rollback *rollback, const struct gs_past *past, struct gs_problem *problem) {
    const bool is_wanted = wants_consequences(rollback);
    struct gs_rollback_goal goal = rollback->goal;
    struct gs_consequences found = {0};
    int error = 0;
    const bool is_confirmed = gs_preview_is_confirmed(rollback->request);
    if (rollback->options.follows || is_confirmed) {
        if (gs_rollback_set_spares_new_events(&rollback->set, past)) {
            return 0;
        }
        gs_rollback_set_close(&rollback->set);
    }
    if (rollback->options.follows || (is_wanted && (is_confirmed || rollback->attempts == 1))) {
        error =
            gs_consequences_trace(past, rollback->options, &found, is_wanted ? &rollback->consequences : NULL, problem);
    }
    rollback->set.wants_digest = rollback->dry || is_confirmed;
    rollback->set.digest = rollback->set.wants_digest ? gs_consequences_digest(&found, past) : 0;
    if (error == 0 && rollback->options.follows) {
        error = check_timers(rollback, &found, problem);
        error = error != 0 ? error : gs_consequences_extend(&found, &goal, problem);
    }
    rollback->set.is_dry_run = rollback->dry;
    rollback->set.may_break_rules = may_break_rules(rollback);
    rollback->set.difference_bytes = limit_differences(rollback->request);
    error = error != 0 ? error : gs_rollback_set_plan(&rollback->set, past, &goal, problem);
    gs_consequences_close(&found);
    return error;
}

/* Disk step, like plan_and_write. The write acquires the homes, so a plan from a stale replica ends in a conflict. */
static int plan_and_write_set(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    struct gs_look look = {0};
    struct gs_base base = {0};
    gs_rollback_set_begin_turn();
    int error = gs_look_open(request, &look, fault);
    if (error == 0) {
        resolve_events(rollback, &look.past);
        error = plan_set(rollback, &look.past, &fault->problem);
    }
    if (error == 0 && rollback->dry) {
        gs_preview_tag(request, rollback->set.digest);
        error = look.past.reader->methods->base(look.past.reader, &base);
    } else if (error == 0 && rollback->set.canceled_count > 0) {
        error = gs_preview_check(request, rollback->set.digest, fault);
    }
    const uint64_t gone_ms = base.position > 0 ? gs_hlc_ms(base.clock) : 0;
    gs_base_close(&base);
    gs_look_close(&look);
    gs_rollback_set_end_turn();
    if (error == 0 && (rollback->dry || rollback->set.canceled_count == 0)) {
        gs_json_object(&response->body, NULL);
        if (gone_ms > 0) {
            gs_json_time(&response->body, "goneUntil", gone_ms);
        }
        return respond_with_set(rollback, response);
    }
    error = error != 0 ? error : make_write(rollback, fault);
    return error != 0 ? error : gs_await_write(request, rollback->command, check_set_written);
}

/* Completes the response if an earlier attempt wrote the rollback. `next` runs in any case, and catches the errors. */
static int await_replay(struct rollback *rollback, gs_step_fn next, struct gs_fault *fault) {
    int error = make_write(rollback, fault);
    if (error != 0) {
        return error;
    }
    rollback->command->request.write.only_replays = rollback->command->request.write.rejection == 0;
    gs_step_catch(rollback->request, next);
    return gs_await_write(rollback->request, rollback->command, check_written);
}

static bool is_key_unknown(const struct rollback *rollback, const struct gs_fault *fault) {
    return rollback->command->error == GS_ENOTFOUND && fault->problem.code == GS_ENOTFOUND;
}

static int restore_rejection(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct rollback *rollback = request->state;
    (void)response;
    if (is_key_unknown(rollback, fault) || fault->problem.code == rollback->rejection.problem.code) {
        *fault = rollback->rejection;
    }
    return fault->problem.code;
}

/* Fails with `fault`, unless a concurrent attempt of this request has written the rollback meanwhile. */
static int reject_unless_replayed(struct rollback *rollback, struct gs_fault *fault) {
    if (!gs_retry_is_possible(rollback->request)) {
        return fault->problem.code;
    }
    rollback->rejection = *fault;
    *fault = (struct gs_fault){0};
    return await_replay(rollback, restore_rejection, fault);
}

static int end_attempt(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int begin_attempt(struct rollback *rollback, struct gs_fault *fault) {
    *fault = (struct gs_fault){0};
    if (rollback->attempts++ == (rollback->has_set ? SET_ATTEMPTS_MAX : ATTEMPTS_MAX)) {
        return rollback->has_set ? gs_problem_set(&fault->problem, GS_EVERSIONCONFLICT, NULL,
                                                  "other writes kept changing the aggregates during the rollback")
                                 : gs_fault_set(fault, GS_EOVERLOADED);
    }
    gs_step_catch(rollback->request, end_attempt);
    return gs_await_look(rollback->request, rollback->has_set ? plan_and_write_set : plan_and_write);
}

/* Plans again if the aggregate has changed since the plan, for example through another region's rollback. */
static int end_attempt(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    int error = fault->problem.code;
    (void)response;
    if (error == GS_EVERSIONCONFLICT && strcmp(fault->problem.field, "/follow") != 0) {
        return begin_attempt(rollback, fault);
    }
    const int code = error == GS_EROLLEDBACK     ? RECORDED_ROLLED_BACK
                     : error == GS_EPRECONDITION ? RECORDED_OUTDATED
                                                 : error;
    const bool is_recorded = code < 0 && gs_fault_info(code).status < 500 && gs_retry_is_marked(request);
    rollback->command->request.write.rejection = is_recorded ? code : 0;
    return (is_recorded || error == GS_EROLLEDBACK || error == GS_ESEASON || error == GS_EPRECONDITION) &&
                   !rollback->dry
               ? reject_unless_replayed(rollback, fault)
               : error;
}

/* If the home does not respond, a dry run continues with the local replica. */
static int check_home(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    int error = fault->problem.code;
    (void)response;
    if (error == GS_EHOME && !rollback->dry) {
        gs_problem_set(&fault->problem, error, NULL, "the aggregate was not changed: its home does not respond");
        return reject_unless_replayed(rollback, fault);
    }
    return error != 0 && error != GS_EHOME ? error : begin_attempt(rollback, fault);
}

static int await_home(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct rollback *rollback = request->state;
    (void)response, (void)fault;
    gs_step_catch(request, check_home);
    return gs_await_newest(request, rollback->type, rollback->id, NULL);
}

/* A plan is made from the log, which must hold the announcement or deletion of an expired aggregate. The core
 * writes that event before any write to the aggregate, including this one, whose precondition never holds. Failures are
 * ignored here, because the rollback's own write reports them. */
static int delete_if_expired(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct rollback *rollback = request->state;
    (void)response;
    (void)fault;
    if (request->view == NULL || !request->view->is_expired) {
        return gs_step_then(request, await_home);
    }
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&request->arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(&request->arena, sizeof *change);
    *change = (struct gs_write_change){.aggregate_type = rollback->type,
                                       .aggregate_id = rollback->id,
                                       .kind = GS_WRITE_BACK,
                                       .precondition = {.has_version = true, .version = UINT64_MAX}};
    *write = (struct gs_write){.change_count = 1, .changes = change};
    command->request.write.writes = write;
    command->request.write.count = 1;
    command->request.write.borrows = true; /* the rollback's own write decides where the home stays */
    return gs_await_command(request, command, await_home);
}

static int begin_rollback(struct rollback *rollback, struct gs_fault *fault) {
    struct gs_request *request = rollback->request;
    if (rollback->has_set) {
        return begin_attempt(rollback, fault);
    }
    int error = gs_request_check_erased(request, fault);
    if (error != 0) {
        return error;
    }
    gs_catch_volatile(request, rollback->type, rollback->id);
    gs_step_catch(request, delete_if_expired);
    return gs_await_view(request, rollback->type, rollback->id, NULL, NULL);
}

static int begin_unless_replayed(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = request->state;
    (void)response;
    if (!is_key_unknown(rollback, fault)) {
        return fault->problem.code;
    }
    *fault = (struct gs_fault){0};
    rollback->command->request.write.only_replays = false;
    return begin_rollback(rollback, fault);
}

static int begin_request(struct rollback *rollback, struct gs_fault *fault) {
    int error = read_body(rollback, fault);
    if (error != 0) {
        return error;
    }
    return gs_retry_is_possible(rollback->request) || gs_retry_is_required(rollback->request)
               ? await_replay(rollback, begin_unless_replayed, fault)
               : begin_rollback(rollback, fault);
}

static void close_rollback(void *state) {
    gs_rollback_plan_close(&((struct rollback *)state)->plan);
    gs_rollback_set_close(&((struct rollback *)state)->set);
    gs_buffer_close(&((struct rollback *)state)->consequences);
}

static struct rollback *open_rollback(struct gs_request *request) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    struct rollback *rollback = gs_step_state(request, sizeof *rollback, close_rollback);
    rollback->request = request;
    rollback->command = command;
    rollback->began_ms = gs_mono_ms();
    rollback->goal.releases_names = true;
    rollback->dry = gs_query_is(request, "dryRun", "true");
    return rollback;
}

int gs_handle_roll_back_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = open_rollback(request);
    (void)response;
    rollback->has_set = true;
    rollback->type = rollback->id = gs_text_slice("");
    return begin_request(rollback, fault);
}

int gs_handle_roll_back_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback *rollback = open_rollback(request);
    (void)response;
    int error = gs_request_aggregate(request, &rollback->type, &rollback->id, fault);
    return error != 0 ? error : begin_request(rollback, fault);
}
