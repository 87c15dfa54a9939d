/* GET /state/{type}/{id}/home returns an aggregate's home, and POST transfers it. The region that receives the request
 * first takes ownership, and then writes the transfer as an event. */
#include "node/service/state/home.h"

#include "node/base/items.h"
#include "node/core/home/home.h"
#include "node/service/access/audit.h"
#include "node/service/access/causal.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>

#include <string.h>

enum { BODY_DEPTH_MAX = 4 };

static const char *const member_names[] = {"region"};

static int take_newest_view(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    int error = gs_command_fault(command, fault);
    (void)response;
    if (error != 0) {
        fault->home = command->home;
        return error;
    }
    gs_request_set_view(request, gs_view_retain(command->result.read.views[0]), 0);
    return 0;
}

int gs_await_newest_view(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_READ);
    struct gs_read_key *key = gs_arena_alloc(&request->arena, sizeof *key);
    int error = gs_request_wait_ms(request, "Wait", &command->wait_ms, &request->fault);
    if (error != 0) {
        return error;
    }
    *key = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    command->request.read.keys = key;
    command->request.read.count = 1;
    command->request.read.fields = request->fields;
    command->request.read.newest = true;
    command->waits_max = gs_request_long_waits(request)->max;
    gs_step_push(request, next);
    return gs_await_command(request, command, take_newest_view);
}

/* Returns a command that looks up the aggregate's home. */
static struct gs_command *ask_home(struct gs_request *request, struct gs_slice type, struct gs_slice id) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_HOME);
    command->request.home.type = type;
    command->request.home.id = id;
    return command;
}

static int wait_if_type_has_homes(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_read_key *key = request->state;
    (void)response, (void)fault;
    return gs_step_result(request)->error != 0
               ? 0
               : gs_await_newest_view(request, key->aggregate_type, key->aggregate_id, NULL);
}

int gs_await_newest(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next) {
    gs_step_push(request, next);
    struct gs_read_key *key = gs_step_state(request, sizeof *key, NULL);
    struct gs_command *command = ask_home(request, type, (struct gs_slice){0});
    *key = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    return gs_await_command(request, command, wait_if_type_has_homes);
}

int gs_handle_get_state_home(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    struct gs_command *command = ask_home(request, type, id);
    command->request.home.of_pools = gs_query_is(request, "pools", "true");
    return gs_await_json(request, command);
}

static int read_region(struct gs_request *request, struct gs_arena *arena, struct gs_slice *ret_region,
                       struct gs_fault *fault) {
    struct gs_slice value = {0};
    int error = gs_request_parse_members(request, BODY_DEPTH_MAX, arena, member_names, 1, &value, fault);
    if (error != 0) {
        return error;
    }
    *ret_region = gs_item_text(value);
    return gs_region_name_valid((const char *)ret_region->bytes, ret_region->length)
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, "/region", "must be the name of a region");
}

/* An ownership transfer in progress. */
struct move {
    struct gs_slice type, id, region;
    struct gs_precondition wanted;
    char record[GS_ID_BYTES_MAX + 1]; /* the type of the aggregate that records the home */
    struct gs_op op;
    struct gs_write_change change;
    struct gs_write write;
};

/* Transfers the single right that represents ownership to `region`. This region has acquired it by then. */
static void fill_move(struct gs_request *request, struct gs_slice region, struct gs_op *op,
                      struct gs_write_change *change) {
    static const uint8_t one = 1;
    static const struct gs_slice field = {(const uint8_t *)"home", 4};
    bool stays = gs_slice_is(region, request->service->region);
    *op = (struct gs_op){
        .kind = GS_OP_TRANSFER, .path = {.depth = 1, .names = &field}, .value = {&one, 1}, .target_name = region};
    change->kind = stays ? GS_WRITE_BACK : GS_WRITE_OPS; /* an unchanged home needs no event */
    change->ops = op;
    change->op_count = stays ? 0 : 1;
    change->prefix = "";
}

static int finish_move(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct move *move = request->state;
    int error = gs_write_result_fault(request, &gs_step_result(request)->result.write.items[0], fault);
    (void)response;
    if (error == GS_EINVAL && strcmp(fault->problem.field, "/0/to") == 0) {
        snprintf(fault->problem.field, sizeof fault->problem.field, "/region");
    }
    return error != 0 ? error : gs_await_json(request, ask_home(request, move->type, move->id));
}

static int write_move(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct move *move = request->state;
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    (void)response;
    (void)fault;
    snprintf(move->record, sizeof move->record, "%s%.*s", GS_HOME_PREFIX, (int)move->type.length,
             (const char *)move->type.bytes);
    move->change = (struct gs_write_change){.aggregate_type = gs_text_slice(move->record), .aggregate_id = move->id};
    fill_move(request, move->region, &move->op, &move->change);
    move->write = (struct gs_write){.event_type = gs_text_slice("gs.home.moved"),
                                    .actor = request->principal->subject,
                                    .internal = true,
                                    .change_count = 1,
                                    .changes = &move->change};
    command->request.write.writes = &move->write;
    command->request.write.count = 1;
    return gs_await_write(request, command, finish_move);
}

static int check_conditions(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_precondition *wanted = &((const struct move *)request->state)->wanted;
    const struct gs_view *view = request->view;
    int error = 0;
    (void)response;
    if (wanted->must_not_exist && view->exists) {
        error = gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-None-Match", "the aggregate already exists");
    } else if ((wanted->must_exist || wanted->has_etag) && !view->exists) {
        error = gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-Match", "the aggregate does not exist");
    } else if (wanted->has_etag && strcmp(wanted->etag, view->etag) != 0) {
        error = gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-Match",
                               "the aggregate has changed: its ETag is %s", view->etag);
    }
    fault->has_current_version = error != 0;
    fault->current_version = view->version;
    return error != 0 ? error : gs_step_then(request, write_move);
}

/* Preconditions refer to the aggregate, whose ETag a move does not change. They are evaluated before ownership is
 * fetched, so that a rejected request moves nothing. */
static int read_if_conditional(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct move *move = request->state;
    (void)response, (void)fault;
    return move->wanted.has_etag || move->wanted.must_exist || move->wanted.must_not_exist
               ? gs_await_newest_view(request, move->type, move->id, check_conditions)
               : gs_step_then(request, write_move);
}

/* The core has checked that the type has homes, and that the region can own one. */
static int admit_move(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct move *move = request->state;
    const struct gs_command *command = gs_step_result(request);
    int error = gs_command_fault(command, fault);
    (void)response;
    if (error != 0) {
        fault->home = command->home;
        return error;
    }
    return gs_await_precondition(request, move->type, move->id, &move->wanted, read_if_conditional);
}

int gs_handle_move_state_home(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct move *move = gs_step_state(request, sizeof *move, NULL);
    (void)response;
    int error = gs_request_aggregate(request, &move->type, &move->id, fault);
    error = error != 0 ? error : read_region(request, &request->arena, &move->region, fault);
    if (error != 0) {
        return error;
    }
    gs_request_audit_remark(request, move->region);
    struct gs_command *command = ask_home(request, move->type, (struct gs_slice){0});
    command->request.home.move_to = move->region;
    return gs_await_command(request, command, admit_move);
}

static bool is_named(struct gs_slice list, const char *region) {
    size_t length = strlen(region);
    for (size_t at = 0; at + length <= list.length; at++) {
        bool whole =
            (at == 0 || list.bytes[at - 1] == ' ') && (at + length == list.length || list.bytes[at + length] == ',');
        if (whole && memcmp(list.bytes + at, region, length) == 0) {
            return true;
        }
    }
    return false;
}

void gs_request_name_homes(struct gs_request *request, const struct gs_command *command) {
    for (uint32_t i = 0; command->error == 0 && i < command->request.write.count; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        const char *region = result->home.region[0] != '\0' ? result->home.region : request->service->region;
        if (!result->at_home || result->error == GS_EHOME || result->error == GS_EOVERLOADED ||
            is_named(request->homes, region)) {
            continue;
        }
        struct gs_buffer list = {0};
        gs_buffer_append(&list, request->homes.bytes, request->homes.length);
        gs_buffer_printf(&list, "%s%s", list.length > 0 ? ", " : "", region);
        request->homes = gs_text_move(&request->arena, &list);
    }
}
