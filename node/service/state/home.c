/* GET and POST /state/{type}/{id}/home: which region decides about an aggregate, and that another one is to. The move
 * is an event of the region that is asked, which takes the home over first. */
#include "node/service/state/home.h"

#include "node/core/home/home.h"
#include "node/service/access/audit.h"
#include "node/service/access/causal.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/members.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>

#include <string.h>

enum { BODY_DEPTH_MAX = 4 };

static const char *const member_names[] = {"region"};

struct gs_view *gs_request_newest_view(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                                       struct gs_fault *fault) {
    const struct gs_read_key key = {.aggregate_type = type, .aggregate_id = id};
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    struct gs_view *view = NULL;
    if (command == NULL || gs_request_wait_ms(request, "Wait", &command->wait_ms, fault) != 0) {
        gs_command_free(command);
        if (fault->problem.code == 0) {
            gs_fault_set(fault, GS_ENOMEM);
        }
        return NULL;
    }
    command->request.read.keys = &key;
    command->request.read.count = 1;
    command->request.read.fields = request->fields;
    command->request.read.newest = true;
    command->waits_max = request->service->waits_max;
    gs_gateway_call(request->service->gateway, command);
    if (gs_command_fault(command, fault) == 0) {
        view = gs_view_retain(command->result.read.views[0]);
    }
    fault->home = command->home;
    gs_command_free(command);
    return view;
}

/* The command that says who decides about it. */
static struct gs_command *ask_home(struct gs_slice type, struct gs_slice id) {
    struct gs_command *command = gs_command_new(GS_COMMAND_HOME);
    if (command != NULL) {
        command->request.home.type = type;
        command->request.home.id = id;
    }
    return command;
}

int gs_request_await_newest(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                            struct gs_fault *fault) {
    struct gs_command *command = ask_home(type, (struct gs_slice){0});
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    gs_gateway_call(request->service->gateway, command);
    bool has_homes = command->error == 0;
    gs_command_free(command);
    struct gs_view *view = has_homes ? gs_request_newest_view(request, type, id, fault) : NULL;
    int error = has_homes && view == NULL ? fault->problem.code : 0;
    gs_view_release(view);
    return error;
}

int gs_handle_get_state_home(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    return error != 0 ? error : gs_request_forward(request, ask_home(type, id), response, fault);
}

static int read_region(struct gs_request *request, struct gs_arena *arena, struct gs_slice *ret_region,
                       struct gs_fault *fault) {
    struct gs_slice body = {0};
    struct gs_slice value = {0};
    struct gs_reader reader;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, arena, &body, fault);
    error = error != 0 ? error : gs_members_read(body, "", member_names, 1, &value, &fault->problem);
    if (error != 0) {
        return error;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    bool is_text = value.length > 0 && gs_value_kind(value) == GS_KIND_STR;
    *ret_region = is_text ? gs_read_str(&reader, GS_REGION_NAME_MAX) : (struct gs_slice){0};
    return is_text && reader.error == 0 && gs_region_name_valid((const char *)ret_region->bytes, ret_region->length)
               ? 0
               : gs_problem_set(&fault->problem, GS_EINVAL, "/region", "must be the name of a region");
}

/* Whether the type has homes, and the region can take one. */
static int admit_move(struct gs_request *request, struct gs_slice type, struct gs_slice region,
                      struct gs_fault *fault) {
    struct gs_command *command = ask_home(type, (struct gs_slice){0});
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.home.move_to = region;
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    fault->home = command->home;
    gs_command_free(command);
    return error;
}

/* Conditions refer to the aggregate, whose ETag a move does not change. They are evaluated before the home is fetched,
 * so that a refusal moves nothing. */
static int check_conditions(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                            struct gs_fault *fault) {
    struct gs_precondition wanted = {0};
    int error = gs_request_precondition(request, &wanted, fault);
    if (error != 0 || !(wanted.has_etag || wanted.must_exist || wanted.must_not_exist)) {
        return error;
    }
    struct gs_view *view = gs_request_newest_view(request, type, id, fault);
    if (view == NULL) {
        return fault->problem.code;
    }
    if (wanted.must_not_exist && view->exists) {
        error = gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-None-Match", "the aggregate already exists");
    } else if ((wanted.must_exist || wanted.has_etag) && !view->exists) {
        error = gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-Match", "the aggregate does not exist");
    } else if (wanted.has_etag && strcmp(wanted.etag, view->etag) != 0) {
        error = gs_problem_set(&fault->problem, GS_EPRECONDITION, "If-Match",
                               "the aggregate has changed: its ETag is %s", view->etag);
    }
    fault->has_current_version = error != 0;
    fault->current_version = view->version;
    gs_view_release(view);
    return error;
}

/* The one right that there is goes to the region; to ours it has come by then. */
static void fill_move(struct gs_request *request, struct gs_slice region, struct gs_op *op,
                      struct gs_write_change *change) {
    static const uint8_t one = 1;
    static const struct gs_slice field = {(const uint8_t *)"home", 4};
    bool stays = gs_slice_is(region, request->service->region);
    *op = (struct gs_op){
        .kind = GS_OP_TRANSFER, .path = {.depth = 1, .names = &field}, .value = {&one, 1}, .target_name = region};
    change->kind = stays ? GS_WRITE_BACK : GS_WRITE_OPS; /* where there is nothing to do there is no event */
    change->ops = op;
    change->op_count = stays ? 0 : 1;
    change->prefix = "";
}

static int move(struct gs_request *request, struct gs_slice type, struct gs_slice id, struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    char record[GS_ID_BYTES_MAX + 1];
    struct gs_slice region = {0};
    struct gs_op op;
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    snprintf(record, sizeof record, "%s%.*s", GS_HOME_PREFIX, (int)type.length, (const char *)type.bytes);
    struct gs_write_change change = {.aggregate_type = gs_text_slice(record), .aggregate_id = id};
    const struct gs_write write = {.event_type = gs_text_slice("gs.home.moved"),
                                   .actor = request->principal->subject,
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    command->request.write.writes = &write;
    command->request.write.count = 1;
    int error = read_region(request, &command->arena, &region, fault);
    if (error == 0) {
        gs_request_audit_remark(request, region);
        error = admit_move(request, type, region, fault);
    }
    error = error != 0 ? error : check_conditions(request, type, id, fault);
    if (error == 0) {
        fill_move(request, region, &op, &change);
        error = gs_request_write(request, command, fault);
    }
    error = error != 0 ? error : gs_write_result_fault(request, &command->result.write.items[0], fault);
    if (error == GS_EINVAL && strcmp(fault->problem.field, "/0/to") == 0) {
        snprintf(fault->problem.field, sizeof fault->problem.field, "/region");
    }
    gs_command_free(command);
    return error;
}

int gs_handle_move_state_home(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    error = error != 0 ? error : move(request, type, id, fault);
    return error != 0 ? error : gs_request_forward(request, ask_home(type, id), response, fault);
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
        if (!result->at_home || result->error == GS_EHOME || is_named(request->homes, region)) {
            continue;
        }
        struct gs_buffer list = {0};
        gs_buffer_append(&list, request->homes.bytes, request->homes.length);
        gs_buffer_printf(&list, "%s%s", list.length > 0 ? ", " : "", region);
        const void *kept = list.failed == 0 ? gs_arena_copy(&request->arena, list.bytes, list.length) : NULL;
        request->homes = kept != NULL ? gs_slice_make(kept, list.length) : request->homes;
        gs_buffer_close(&list);
    }
}
