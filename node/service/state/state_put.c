/* Writes to one aggregate by its address: PUT (the whole state), PATCH (ops), DELETE.
 *
 * Event types are "state.put", "state.patch" (unless the client names one) and "state.delete". */
#include "node/service/handlers.h"
#include "node/service/request/members.h"
#include "node/service/request/text.h"
#include "node/service/state/state_base.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <string.h>

enum { PATCH_DEPTH_MAX = GS_VALUE_DEPTH_MAX + 3 }; /* {"ops":[{"value":…}]} */

/* A write of one event to one aggregate, in the making; all of it in the command's arena. */
struct making {
    struct gs_command *command;
    struct gs_write *write;
    struct gs_write_change *change;
    struct gs_state_base base; /* PUT, DELETE */
};

static int copy_slice(struct gs_arena *arena, struct gs_slice slice, struct gs_slice *ret_copy) {
    const void *copy = gs_arena_copy(arena, slice.bytes, slice.length);
    *ret_copy = gs_slice_make(copy, slice.length);
    return copy == NULL ? GS_ENOMEM : 0;
}

/* Address, actor and preconditions. `fault` is filled in on failure. */
static int make_write(struct gs_request *request, struct gs_command *command, struct making *ret_making,
                      struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    int error = gs_request_aggregate(request, &type, &id, fault);
    if (error != 0) {
        return error;
    }
    struct gs_arena *arena = &command->arena;
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(arena, sizeof *change);
    if (write == NULL || change == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    *change = (struct gs_write_change){.prefix = "/ops"};
    *write = (struct gs_write){.change_count = 1, .changes = change};
    if (copy_slice(arena, type, &change->aggregate_type) != 0 || copy_slice(arena, id, &change->aggregate_id) != 0 ||
        copy_slice(arena, request->principal->subject, &write->actor) != 0) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.write.writes = write;
    command->request.write.count = 1;
    *ret_making = (struct making){.command = command, .write = write, .change = change};
    return gs_request_precondition(request, &change->precondition, fault);
}

/* The same key with another method, address or body is another request. */
static int make_idempotency(struct gs_request *request, const struct making *making, struct gs_slice body,
                            struct gs_fault *fault) {
    struct gs_buffer value = {0};
    const struct gs_write_change *change = making->change;
    const char *method = request->head.method;
    gs_write_array(&value, 4);
    gs_write_str(&value, method, strlen(method));
    gs_write_str(&value, change->aggregate_type.bytes, change->aggregate_type.length);
    gs_write_str(&value, change->aggregate_id.bytes, change->aggregate_id.length);
    gs_buffer_append(&value, body.bytes, body.length);
    int error = value.failed != 0 ? gs_fault_set(fault, value.failed) : 0;
    if (error == 0) {
        error = gs_request_idempotency(request, 0, gs_slice_make(value.bytes, value.length),
                                       &making->write->idempotency, fault);
    }
    gs_buffer_close(&value);
    return error;
}

static int make_put(struct gs_request *request, struct making *making, struct gs_fault *fault) {
    struct gs_slice document;
    int error = gs_request_parse_body(request, GS_VALUE_DEPTH_MAX, &making->command->arena, &document, fault);
    if (error == 0 && gs_value_kind(document) != GS_KIND_MAP) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, NULL, "a state must be an object");
    }
    if (error != 0) {
        return error;
    }
    making->write->event_type = gs_text_slice("state.put");
    making->change->kind = GS_WRITE_PUT;
    making->change->document = document;
    making->change->prefix = "";
    error = gs_state_base_read(request, &making->base, &making->change->precondition, fault);
    return error != 0 ? error : make_idempotency(request, making, document, fault);
}

static int read_patch(struct gs_slice body, const struct making *making, struct gs_problem *problem) {
    static const char *const names[] = {"ops", "eventType", "data", "metadata", "expectedVersion"};
    struct gs_slice members[5];
    struct gs_write_change *change = making->change;
    struct gs_op *ops = NULL;
    int error = gs_members_read(body, "", names, 5, members, problem);
    if (error == 0 && members[0].bytes == NULL) {
        error = gs_problem_set(problem, GS_EINVAL, "/ops", "is missing");
    }
    if (error == 0) {
        error = gs_ops_parse(members[0], "/ops", &making->command->arena, &ops, &change->op_count, problem);
        change->ops = ops;
    }
    making->write->event_type = gs_text_slice("state.patch");
    if (error == 0 && members[1].bytes != NULL) {
        error = gs_event_type_read(members[1], "", &making->write->event_type, problem);
    }
    if (error == 0 && members[4].bytes != NULL) {
        change->precondition.has_version = true;
        error = gs_member_uint(members[4], "", names[4], &change->precondition.version, problem);
    }
    return error != 0 ? error
                      : gs_detached_build(members[2], members[3], "", &making->command->arena, &making->write->detached,
                                          problem);
}

static int make_patch(struct gs_request *request, struct making *making, struct gs_fault *fault) {
    struct gs_slice body;
    int error = gs_request_parse_body(request, PATCH_DEPTH_MAX, &making->command->arena, &body, fault);
    if (error == 0) {
        error = read_patch(body, making, &fault->problem);
    }
    return error != 0 ? error : make_idempotency(request, making, body, fault);
}

static int make_delete(struct gs_request *request, struct making *making, struct gs_fault *fault) {
    if (request->body.length > 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, NULL, "a DELETE request must not have a body");
    }
    making->write->event_type = gs_text_slice("state.delete");
    making->change->kind = GS_WRITE_DELETE;
    int error = gs_state_base_read(request, &making->base, &making->change->precondition, fault);
    return error != 0 ? error : make_idempotency(request, making, (struct gs_slice){0}, fault);
}

/* Whether the client has asked for less (RFC 7240): Prefer: return=minimal. */
static bool prefers_minimal(const struct gs_request *request) {
    return gs_request_prefers(request, "return=minimal") || gs_request_prefers(request, "return=\"minimal\"");
}

/* The state after the write; 204 if that is none. A replayed answer comes without one: then it is the state now. */
static int answer_view(struct gs_request *request, const struct making *making, struct gs_response *response,
                       struct gs_fault *fault) {
    const struct gs_change_result *result = &making->command->result.write.items[0].changes[0];
    const struct gs_write_change *change = making->change;
    uint8_t level = 0;
    int error = 0;
    struct gs_view *view = result->view != NULL
                               ? gs_view_retain(result->view)
                               : gs_gateway_view_from(request->service->gateway, change->aggregate_type,
                                                      change->aggregate_id, &request->fields, &level, &error);
    if (view == NULL) {
        return gs_fault_set(fault, error != 0 ? error : GS_ENOMEM);
    }
    if (!view->exists) { /* what is not there has no representation and no ETag, here as in a GET */
        gs_view_release(view);
        response->status = 204;
        return 0;
    }
    bool created = result->created && request->method == GS_METHOD_PUT;
    gs_response_view(response, created ? 201 : 200, view);
    if (making->command->request.write.want_tags) {
        response->status = 204; /* with the ETag of what is there now */
        gs_response_header(response, "Preference-Applied", "return=minimal");
    }
    return 0;
}

static int call(struct gs_request *request, const struct making *making, struct gs_fault *fault) {
    struct gs_command *command = making->command;
    int error = gs_request_write(request, command, fault);
    error = error == 0 ? gs_write_result_fault(request, &command->result.write.items[0], fault) : error;
    const char *tag =
        error != 0 && command->result.write.items != NULL ? command->result.write.items[0].current_tag : NULL;
    fault->current_tag = tag != NULL ? gs_arena_copy(&request->arena, tag, strlen(tag) + 1) : NULL;
    return error;
}

/* The aggregate has gone on since the client read it: the core merges what the client changed with what others did. */
static int write_beside(struct gs_request *request, const struct making *making, struct gs_fault *fault) {
    struct gs_write_change *change = making->change;
    struct gs_past_state state = {0};
    struct gs_fault cause = {0};
    int error =
        gs_state_base_open(request, change->aggregate_type, change->aggregate_id, &making->base, &state, &cause);
    if (error == GS_ENOTFOUND) {
        return fault->problem.code; /* a state that nobody knows here: the first refusal stands */
    }
    *fault = cause;
    if (error == 0) {
        change->base = state.aggregate;
        change->precondition.has_version = false;
        change->precondition.has_base = false;
        error = call(request, making, fault);
        change->base = NULL;
    }
    gs_past_state_close(&state);
    return error;
}

static int carry_out(struct gs_request *request, const struct making *making, struct gs_fault *fault) {
    int error = call(request, making, fault);
    const struct gs_state_base *base = &making->base;
    if (error == GS_EVERSIONCONFLICT && base->present && (base->is_tag || base->version < fault->current_version)) {
        error = write_beside(request, making, fault);
    }
    if (error == GS_EVERSIONCONFLICT && base->present && strncmp(fault->problem.field, "/expected", 9) == 0) {
        snprintf(fault->problem.field, sizeof fault->problem.field, "Base-Version");
    }
    return error;
}

static int answer_write(struct gs_request *request, const struct making *making, struct gs_response *response,
                        struct gs_fault *fault) {
    struct gs_command *command = making->command;
    int error = carry_out(request, making, fault);
    if (error != 0) {
        return error;
    }
    const struct gs_write_result *result = &command->result.write.items[0];
    if (making->change->kind == GS_WRITE_DELETE) {
        if (result->unchanged) {
            return gs_fault_set(fault, GS_ENOTFOUND);
        }
        response->status = 204;
    } else {
        error = answer_view(request, making, response, fault);
    }
    if (error == 0 && result->replayed) {
        gs_response_header(response, "Idempotency-Replayed", "true");
    }
    return error;
}

typedef int (*make_fn)(struct gs_request *request, struct making *making, struct gs_fault *fault);

static int handle_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault,
                        make_fn make) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    struct making making;
    int error = make_write(request, command, &making, fault);
    if (error == 0) {
        error = make(request, &making, fault);
    }
    if (error == 0 && making.change->kind != GS_WRITE_DELETE) {
        command->request.write.want_tags = prefers_minimal(request);
        command->request.write.want_views = !command->request.write.want_tags;
        command->request.write.fields = request->fields;
    }
    if (error == 0) {
        error = answer_write(request, &making, response, fault);
    }
    gs_command_free(command);
    return error;
}

int gs_handle_put_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault, make_put);
}

int gs_handle_patch_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault, make_patch);
}

int gs_handle_delete_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault, make_delete);
}
