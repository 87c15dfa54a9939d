/* POST /state/{type}/{id}/rollback {"toVersion" | "to" | "events", "reason"}: back to how it was, or to how it would be
 * without some events, by a new event.
 *
 * The event names what it cancels, and can itself be rolled back; where nothing is to change, the request is refused.
 * ?dryRun=true shows what would change, the events that would be cancelled, those that build on single ones, and which
 * other aggregates share an event with them: those are not rolled back. */
#include "node/runtime/gateway/renames.h"
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/history/rollback_show.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/home.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { BODY_DEPTH_MAX = 4, REASON_BYTES_MAX = 1000, ATTEMPTS_MAX = 5 };

struct rollback {
    struct gs_request *request;
    struct gs_slice type;
    struct gs_slice id;
    struct gs_slice body; /* canonical */
    struct gs_rollback_goal goal;
    struct gs_slice reason; /* text; empty: none was given */
    bool dry;
    struct gs_command *command;
    struct gs_look look;
    struct gs_rollback_plan plan;
};

static int read_time(struct gs_slice value, struct rollback *rollback, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    struct gs_slice text = gs_value_kind(value) == GS_KIND_STR ? gs_read_str(&reader, SIZE_MAX) : (struct gs_slice){0};
    rollback->goal.has_time = true;
    return gs_time_parse(text, &rollback->goal.time_ms) == 0
               ? 0
               : gs_problem_set(problem, GS_EINVAL, "/to", "must be a time (RFC 3339)");
}

static int read_reason(struct gs_slice value, struct rollback *rollback, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (value.bytes == NULL) {
        return 0;
    }
    if (gs_value_kind(value) == GS_KIND_STR) {
        rollback->reason = gs_read_str(&reader, SIZE_MAX);
    }
    if (rollback->reason.length < 1 || rollback->reason.length > REASON_BYTES_MAX) {
        return gs_problem_set(problem, GS_EINVAL, "/reason", "must be a string of 1 to %d bytes", REASON_BYTES_MAX);
    }
    return 0;
}

/* Ids as events have them, each once. */
static int read_events(struct gs_slice value, struct rollback *rollback, struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_member_array(value, "", "events", &reader, &count, problem);
    if (error == 0 && (count == 0 || count > GS_ROLLBACK_NAMED_MAX)) {
        error = gs_problem_set(problem, GS_EINVAL, "/events", "must have 1 to %d event ids", GS_ROLLBACK_NAMED_MAX);
    }
    struct gs_rollback_event *events =
        error == 0 ? gs_arena_alloc(&rollback->command->arena, count * sizeof *events) : NULL;
    for (uint32_t i = 0; i < count && error == 0 && events != NULL; i++) {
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
    rollback->goal.events = events;
    return error == 0 && events == NULL ? GS_ENOMEM : error;
}

static int read_goal(const struct gs_slice *members, struct rollback *rollback, struct gs_problem *problem) {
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
    static const char *const names[] = {"toVersion", "to", "events", "reason"};
    struct gs_slice members[4];
    struct gs_problem *problem = &fault->problem;
    int error =
        gs_request_parse_body(rollback->request, BODY_DEPTH_MAX, &rollback->command->arena, &rollback->body, fault);
    if (error == 0) {
        error = gs_members_read(rollback->body, "", names, 4, members, problem);
    }
    error = error != 0 ? error : read_goal(members, rollback, problem);
    return error != 0 ? error : read_reason(members[3], rollback, problem);
}

static int write_detached(const struct rollback *rollback, struct gs_slice *ret_detached) {
    struct gs_buffer map = {0};
    gs_rollback_write_data(&rollback->plan, rollback->reason, &map);
    const void *copy = map.failed == 0 ? gs_arena_copy(&rollback->command->arena, map.bytes, map.length) : NULL;
    *ret_detached = gs_slice_make(copy, map.length);
    int error = map.failed;
    gs_buffer_close(&map);
    return error == 0 && copy == NULL ? GS_ENOMEM : error;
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
    int error = value.failed != 0
                    ? gs_fault_set(fault, value.failed)
                    : gs_request_idempotency(rollback->request, 0, gs_slice_make(value.bytes, value.length),
                                             ret_idempotency, fault);
    gs_buffer_close(&value);
    return error;
}

/* Nothing may have happened since the plan was made. */
static int make_write(struct rollback *rollback, struct gs_fault *fault) {
    struct gs_arena *arena = &rollback->command->arena;
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(arena, sizeof *change);
    if (write == NULL || change == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    *change = (struct gs_write_change){
        .aggregate_type = rollback->type,
        .aggregate_id = rollback->id,
        .kind = GS_WRITE_BACK,
        .ops = rollback->plan.ops,
        .op_count = rollback->plan.op_count,
        .prefix = "",
        .precondition = {.has_version = true, .version = rollback->plan.current},
    };
    *write = (struct gs_write){
        .event_type = gs_text_slice(GS_ROLLBACK_EVENT_TYPE),
        .actor = rollback->request->principal->subject,
        .change_count = 1,
        .changes = change,
    };
    rollback->command->request.write.writes = write;
    rollback->command->request.write.count = 1;
    int error = write_detached(rollback, &write->detached);
    return error != 0 ? gs_fault_set(fault, error) : make_idempotency(rollback, &write->idempotency, fault);
}

static int refuse_unchanged(struct gs_fault *fault) {
    return gs_problem_set(&fault->problem, GS_EROLLEDBACK, NULL, "the rollback would not change the state");
}

static int write_plan(const struct rollback *rollback, struct gs_buffer *out, struct gs_fault *fault) {
    const struct gs_rollback_plan *plan = &rollback->plan;
    struct gs_past_filter filter = gs_look_filter(rollback->request);
    if (plan->op_count == 0) {
        return refuse_unchanged(fault);
    }
    gs_json_object(out, NULL);
    gs_json_bool(out, "dryRun", true);
    if (!plan->picks) {
        gs_json_uint(out, "toVersion", plan->to_version);
    }
    gs_json_uint(out, "currentVersion", plan->current);
    gs_rollback_write_ops(plan, out);
    gs_rollback_write_events("cancels", plan->cancelled, plan->count, &rollback->look.past, &filter, out);
    if (plan->picks) {
        gs_rollback_write_events("dependents", plan->dependents, plan->dependent_count, &rollback->look.past, &filter,
                                 out);
    }
    struct gs_schema renames;
    int error = gs_rename_table_find(gs_gateway_renames(rollback->request->service->gateway), rollback->type,
                                     &rollback->request->arena, &renames);
    gs_json_name(out, "before");
    error = error != 0 ? error : gs_schema_write_json(&renames, plan->before, out);
    if (error == 0) {
        gs_json_name(out, "after");
        error = gs_schema_write_json(&renames, plan->target, out);
    }
    gs_json_end_object(out);
    return error == 0 ? out->failed : error;
}

/* The event as history shows it. A replayed request is answered with its earlier event. */
static int answer_event(struct rollback *rollback, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_write_result *result = &rollback->command->result.write.items[0];
    struct gs_look look = {0};
    struct gs_past_record record = {0};
    const struct gs_past_only only = {.type = rollback->type, .id = rollback->id};
    struct gs_past_filter filter = gs_look_filter(rollback->request);
    struct gs_history_entry entry;
    struct gs_history_range range = {.first = result->changes[0].version, .last = result->changes[0].version};
    uint32_t count = 0;
    bool shown = false;
    int error = gs_look_open(rollback->request, &look, fault);
    if (error == 0) {
        error = look.past.reader->methods->entries(look.past.reader, only.type, only.id, &range, &entry, 1, &count);
    }
    if (error == 0) {
        error = count == 1 ? gs_past_record_load(&look.past, entry.position, &record, &fault->problem) : GS_ECORRUPT;
    }
    if (error == 0) {
        error = gs_past_event_write(&look.past, &record, entry.event, &only, &filter, &response->body, &shown);
    }
    gs_past_record_close(&record);
    gs_look_close(&look);
    response->status = result->replayed ? 200 : 201;
    if (result->replayed) {
        gs_response_header(response, "Idempotency-Replayed", "true");
    }
    return error;
}

static int carry_out(struct rollback *rollback, struct gs_response *response, struct gs_fault *fault) {
    int error = make_write(rollback, fault);
    if (error == 0) {
        error = gs_request_write(rollback->request, rollback->command, fault);
    }
    if (error == 0) {
        error = gs_write_result_fault(rollback->request, &rollback->command->result.write.items[0], fault);
    }
    if (error == 0 && rollback->command->result.write.items[0].unchanged) {
        error = refuse_unchanged(fault);
    }
    return error != 0 ? error : answer_event(rollback, response, fault);
}

static int make_plan(struct rollback *rollback, struct gs_fault *fault) {
    struct gs_rollback_plan *plan = &rollback->plan;
    gs_rollback_plan_close(plan);
    int error = gs_look_open(rollback->request, &rollback->look, fault);
    if (error != 0) {
        return error;
    }
    error = gs_rollback_plan_make(&rollback->look.past, rollback->type, rollback->id, &rollback->goal, plan,
                                  &fault->problem);
    if (error == 0 && !plan->picks && plan->to_version == plan->current) {
        error = gs_problem_set(&fault->problem, GS_EROLLEDBACK, rollback->goal.has_time ? "/to" : "/toVersion",
                               "the aggregate has no events after that point");
    }
    return error == GS_EGONE ? gs_look_gone(&rollback->look, rollback->type, rollback->id, fault) : error;
}

/* Nobody else should wait for the reader while the write is stored. */
static void end_look(struct rollback *rollback) {
    gs_look_close(&rollback->look);
    rollback->look = (struct gs_look){0};
}

/* What the plan refuses may have been done by this very request, whose answer was lost: its key says so. */
static int recognise(struct rollback *rollback, int refusal, struct gs_response *response, struct gs_fault *fault) {
    struct gs_fault ignored = {0};
    rollback->plan.current = UINT64_MAX; /* no aggregate is at it: only a known key is answered */
    int error = make_write(rollback, &ignored);
    if (error == 0 && rollback->command->request.write.writes[0].idempotency.present) {
        gs_gateway_call(rollback->request->service->gateway, rollback->command);
        /* A key is also remembered for a rollback that had nothing to do, and so has no event. */
        if (rollback->command->error == 0 && rollback->command->result.write.items[0].replayed &&
            !rollback->command->result.write.items[0].unchanged) {
            *fault = ignored;
            gs_request_name_homes(rollback->request, rollback->command);
            return answer_event(rollback, response, fault);
        }
    }
    return refusal;
}

/* A plan is made from the log, which has to hold the deletion of an aggregate that has expired. The core writes that
 * before any write to the aggregate, also before this one, whose precondition never holds. */
static int await_expiry(struct rollback *rollback, struct gs_fault *fault) {
    struct gs_gateway *gateway = rollback->request->service->gateway;
    int error = 0;
    struct gs_view *view = gs_gateway_view(gateway, rollback->type, rollback->id, &error);
    bool expired = view != NULL && view->is_expired;
    gs_view_release(view);
    struct gs_command *command = expired ? gs_command_new(GS_COMMAND_WRITE) : NULL;
    if (command == NULL) {
        return expired ? gs_fault_set(fault, GS_ENOMEM) : 0;
    }
    const struct gs_write_change change = {.aggregate_type = rollback->type,
                                           .aggregate_id = rollback->id,
                                           .kind = GS_WRITE_BACK,
                                           .precondition = {.has_version = true, .version = UINT64_MAX}};
    const struct gs_write write = {.change_count = 1, .changes = &change};
    command->request.write.writes = &write;
    command->request.write.count = 1;
    gs_gateway_call(gateway, command); /* if it fails, the rollback's own write says why */
    gs_command_free(command);
    return 0;
}

/* Plans and writes until nothing came in between. */
static int roll_back(struct rollback *rollback, struct gs_response *response, struct gs_fault *fault) {
    int error = gs_request_await_newest(rollback->request, rollback->type, rollback->id, fault);
    if (error == GS_EHOME && !rollback->dry) {
        gs_problem_set(&fault->problem, error, NULL, "the aggregate was not changed: its home does not respond");
        return recognise(rollback, error, response, fault);
    }
    if (error != 0 && error != GS_EHOME) { /* without its home a dry run goes on with what is here */
        return error;
    }
    error = GS_EVERSIONCONFLICT;
    for (int i = 0; error == GS_EVERSIONCONFLICT && i < ATTEMPTS_MAX; i++) {
        *fault = (struct gs_fault){0};
        error = make_plan(rollback, fault);
        if (error == 0 && rollback->dry) {
            response->status = 200;
            return write_plan(rollback, &response->body, fault);
        }
        end_look(rollback);
        error = error != 0 ? error : carry_out(rollback, response, fault);
    }
    if (error == GS_EVERSIONCONFLICT) {
        return gs_fault_set(fault, GS_EOVERLOADED);
    }
    return error == GS_EROLLEDBACK && !rollback->dry ? recognise(rollback, error, response, fault) : error;
}

static int run(struct rollback *rollback, struct gs_response *response, struct gs_fault *fault) {
    int error = gs_request_aggregate(rollback->request, &rollback->type, &rollback->id, fault);
    rollback->dry = gs_query_is(rollback->request, "dryRun", "true");
    if (error == 0) {
        error = read_body(rollback, fault);
    }
    error = error != 0 ? error : await_expiry(rollback, fault);
    error = error != 0 ? error : roll_back(rollback, response, fault);
    return gs_look_volatile(rollback->request, rollback->type, rollback->id, error, fault);
}

int gs_handle_roll_back_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct rollback rollback = {
        .request = request, .goal.releases_names = true, .command = gs_command_new(GS_COMMAND_WRITE)};
    if (rollback.command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    int error = run(&rollback, response, fault);
    gs_look_close(&rollback.look);
    gs_rollback_plan_close(&rollback.plan);
    gs_command_free(rollback.command);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}
