/* POST /events: one event, or a batch {"events":[…],"atomic"?}.
 *
 * A batch is applied in order, each event on its own: an item that is refused carries {"error":{problem}} in its place
 * and the answer is 207. With "atomic":true it is all or nothing, and the fault's field says which item it was. */
#include "node/service/handlers.h"
#include "node/service/request/deadline.h"
#include "node/service/request/members.h"
#include "node/service/request/problem.h"
#include "node/service/state/event_item.h"
#include "node/service/state/event_replayed.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum {
    BATCH_MAX = 1000,
    BODY_DEPTH_MAX = GS_VALUE_DEPTH_MAX + 8 /* {"events":[{"changes":[{"ops":[{"value":…}]}]}]} */
};

struct posting {
    struct gs_request *request;
    struct gs_command *command;
    bool batch;
    uint32_t count;
    struct gs_event_item *items; /* in the command's arena */
    struct gs_write *writes;
};

static void posting_reserve(struct posting *posting, uint32_t count) {
    struct gs_arena *arena = &posting->command->arena;
    posting->items = gs_arena_alloc(arena, count * sizeof *posting->items);
    posting->writes = gs_arena_alloc(arena, count * sizeof *posting->writes);
    posting->count = count;
    posting->command->request.write.writes = posting->writes;
}

/* The items, not yet looked into. */
static int split_batch(struct posting *posting, struct gs_slice body, struct gs_fault *fault) {
    static const char *const names[] = {"events", "atomic"};
    struct gs_slice members[2];
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_members_read(body, "", names, 2, members, &fault->problem);
    if (error == 0) {
        error = gs_member_array(members[0], "", names[0], &reader, &count, &fault->problem);
    }
    if (error == 0 && members[1].bytes != NULL) {
        error = gs_member_bool(members[1], "", names[1], &posting->command->request.write.atomic, &fault->problem);
    }
    if (error == 0 && (count < 1 || count > BATCH_MAX)) {
        error = gs_problem_set(&fault->problem, count < 1 ? GS_EINVAL : GS_ETOOBIG, "/events",
                               "must have 1 to %d items", BATCH_MAX);
    }
    if (error == 0) {
        posting_reserve(posting, count);
    }
    for (uint32_t i = 0; i < count && error == 0; i++) {
        posting->items[i] = (struct gs_event_item){.value = gs_skip_value(&reader)};
        snprintf(posting->items[i].prefix, GS_EVENT_PREFIX_SIZE, "/events/%u", (unsigned)i);
    }
    posting->batch = true;
    return error;
}

static int split(struct posting *posting, struct gs_fault *fault) {
    struct gs_slice body;
    int error = gs_request_parse_body(posting->request, BODY_DEPTH_MAX, &posting->command->arena, &body, fault);
    if (error != 0) {
        return error;
    }
    if (gs_map_get(body, "events").bytes != NULL) {
        return split_batch(posting, body, fault);
    }
    posting_reserve(posting, 1);
    posting->items[0] = (struct gs_event_item){.value = body};
    return 0;
}

static int parse_item(struct posting *posting, uint32_t index, struct gs_fault *fault) {
    struct gs_command *command = posting->command;
    struct gs_event_item *item = &posting->items[index];
    struct gs_write *write = &posting->writes[command->request.write.count];
    *write = (struct gs_write){0};
    int error = gs_event_item_parse(posting->request, item, command, write, fault);
    if (error == 0) {
        error = gs_request_idempotency(posting->request, index, item->value, &write->idempotency, fault);
    }
    if (error == 0) {
        item->write = command->request.write.count++;
    }
    return error;
}

/* Keeps the fault of one item of a batch for its place in the answer. */
static void refuse_item(struct posting *posting, uint32_t index, const struct gs_fault *fault) {
    posting->items[index].fault = gs_arena_copy(&posting->command->arena, fault, sizeof *fault);
}

static bool stands_alone(const struct posting *posting, int error) {
    return posting->batch && !posting->command->request.write.atomic && error != GS_EREQUEST;
}

static int parse_items(struct posting *posting, struct gs_fault *fault) {
    for (uint32_t i = 0; i < posting->count; i++) {
        struct gs_fault item_fault = {0};
        int error = parse_item(posting, i, &item_fault);
        if (error != 0 && stands_alone(posting, error)) {
            refuse_item(posting, i, &item_fault);
            error = 0;
        }
        if (error != 0) {
            *fault = item_fault;
            return error;
        }
    }
    return 0;
}

/* The core knows the place of ops ("/events/3/ops/0"), and of other members within the event ("/expectedVersion"); a
 * header's name it leaves alone. */
static void point_at_item(const struct gs_event_item *item, struct gs_fault *fault) {
    char *field = fault->problem.field;
    size_t length = strlen(item->prefix);
    bool known = field[0] != '\0' && (field[0] != '/' || strncmp(field, item->prefix, length) == 0);
    if (!known) {
        char inner[GS_FIELD_SIZE];
        snprintf(inner, sizeof inner, "%s", field);
        snprintf(field, sizeof fault->problem.field, "%s%.*s", item->prefix, (int)(sizeof inner - length - 1), inner);
    }
}

/* Returns the number of leading items of an atomic batch whose recorded rejection only refers to another item. */
static uint32_t count_bystanders(const struct posting *posting) {
    const struct gs_write_result *results = posting->command->result.write.items;
    for (uint32_t i = 0; posting->command->request.write.atomic && i < posting->count; i++) {
        if (!results[i].replayed || results[i].error != GS_REJECTED_WITH_BATCH) {
            return results[i].error != 0 ? i : 0;
        }
    }
    return 0;
}

static int collect_faults(struct posting *posting, struct gs_fault *fault) {
    for (uint32_t i = count_bystanders(posting); i < posting->count; i++) {
        struct gs_event_item *item = &posting->items[i];
        struct gs_fault item_fault = {0};
        int error = item->fault != NULL
                        ? 0
                        : gs_write_result_fault(posting->request, &posting->command->result.write.items[item->write],
                                                &item_fault);
        if (error == 0) {
            continue;
        }
        point_at_item(item, &item_fault);
        if (!posting->batch || posting->command->request.write.atomic) {
            *fault = item_fault;
            return error;
        }
        refuse_item(posting, i, &item_fault);
    }
    return 0;
}

/* How many items had which outcome. */
struct tally {
    uint32_t refused;
    uint32_t unreachable; /* of those */
    uint32_t replayed;
    uint32_t written; /* by this request */
    uint32_t named;   /* accepted, with "once" */
    uint32_t already_applied;
};

/* Appends what became of one item. */
static void write_item(const struct posting *posting, const struct gs_event_item *item, struct gs_buffer *out,
                       struct tally *tally) {
    if (item->fault != NULL) {
        gs_json_object(out, NULL);
        gs_json_name(out, "error");
        gs_request_mark_load(posting->request, item->fault);
        gs_fault_write(item->fault, posting->request->id, out);
        gs_json_end_object(out);
        tally->refused++;
        tally->unreachable += item->fault->is_unreachable;
        return;
    }
    const struct gs_write_result *result = &posting->command->result.write.items[item->write];
    gs_event_item_write(posting->request, item, &posting->writes[item->write], result, out);
    tally->written += !result->replayed && !result->already_applied;
    tally->named += posting->writes[item->write].changes[0].once.length > 0;
    tally->already_applied += result->already_applied;
}

static int write_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct posting *posting = request->state;
    (void)fault;
    struct tally tally = {0};
    struct gs_buffer *out = &response->body;
    if (posting->batch) {
        gs_json_object(out, NULL);
        gs_json_array(out, "events");
    }
    for (uint32_t i = 0; i < posting->count; i++) {
        write_item(posting, &posting->items[i], out, &tally);
    }
    for (uint32_t i = 0; i < posting->command->request.write.count; i++) { /* a rejection can be replayed too */
        tally.replayed += posting->command->result.write.items[i].replayed;
    }
    if (posting->batch) {
        gs_json_end_array(out);
        gs_json_end_object(out);
    }
    response->status = tally.refused > 0 ? 207 : tally.written == 0 ? 200 : 201;
    if (tally.replayed > 0) {
        gs_response_header(response, "Idempotency-Replayed", "true");
    }
    if (tally.replayed > 0 && tally.written > 0) {
        gs_buffer_printf(&response->headers, "Newly-Written: %u\r\n", (unsigned)tally.written);
    }
    if (tally.named > 0) {
        gs_response_header(response, "Already-Applied", tally.already_applied == tally.named ? "true" : "false");
    }
    if (tally.unreachable > 0) {
        gs_buffer_printf(&response->headers, "Retry-After: %d\r\n", GS_RETRY_AFTER_S);
    }
    return 0;
}

static int collect(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct posting *posting = request->state;
    int error = collect_faults(posting, fault);
    (void)response;
    return error != 0 ? error : gs_await_replayed_skips(request, posting->command, write_answer);
}

int gs_handle_post_events(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct posting *posting = gs_step_state(request, sizeof *posting, NULL);
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    (void)response;
    *posting = (struct posting){.request = request, .command = command};
    int error = split(posting, fault);
    error = error != 0 ? error : parse_items(posting, fault);
    if (error != 0) {
        return error;
    }
    command->limits_loads = true;
    return command->request.write.count > 0 ? gs_await_write(request, command, collect)
                                            : gs_step_then(request, collect);
}
