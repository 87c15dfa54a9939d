/* Writes to one aggregate by its address: PUT (the whole state), PATCH (ops), DELETE. POST to a type is a PUT under an
 * ID that the core chooses.
 *
 * Event types are "state.put", "state.patch" (unless the client names one) and "state.delete". */
#include "node/base/local_memory.h"
#include "node/model/if_small.h"
#include "node/service/access/account.h"
#include "node/service/access/audit.h"
#include "node/service/access/player.h"
#include "node/service/handlers.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/new_ids.h"
#include "node/service/state/state_base.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { PATCH_DEPTH_MAX = GS_VALUE_DEPTH_MAX + 3 }; /* {"ops":[{"value":…}]} */

/* A write of one event to one aggregate, in the making; all of it in the command's arena. */
struct making {
    struct gs_command *command;
    struct gs_write *write;
    struct gs_write_change *change;
    struct gs_state_base base; /* PUT, DELETE */
    struct gs_past_state base_state;
    const struct gs_fault *conflict; /* the rejection of the first attempt; in the request's arena */
};

/* Address and actor. `fault` is filled in on failure. */
static int make_write(struct gs_request *request, struct gs_command *command, struct making *ret_making,
                      struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id = gs_text_slice("");
    const bool has_id = request->method != GS_METHOD_POST;
    int error = gs_request_aggregate(request, &type, has_id ? &id : NULL, fault);
    if (error != 0) {
        return error;
    }
    struct gs_arena *arena = &command->arena;
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    struct gs_write_change *change = gs_arena_alloc(arena, sizeof *change);
    *change = (struct gs_write_change){.prefix = "/ops"};
    *write = (struct gs_write){.change_count = 1, .changes = change};
    write->limits = request->budget.account != NULL ? gs_account_limits(request->budget.account) : NULL;
    change->aggregate_type = gs_text_copy(arena, type);
    change->aggregate_id = gs_text_copy(arena, id);
    write->actor = gs_text_copy(arena, request->principal->subject);
    command->request.write.writes = write;
    command->request.write.count = 1;
    *ret_making = (struct making){.command = command, .write = write, .change = change};
    if (!has_id) {
        gs_new_ids_add(request, command, gs_query_text(request, "prefix"), change);
    }
    return 0;
}

/* The same key with another method, address or body is another request. */
static int make_idempotency(struct gs_request *request, const struct making *making, struct gs_slice body,
                            struct gs_fault *fault) {
    if (gs_request_find_header(request, "Idempotency-Key") == NULL) {
        return 0;
    }
    GS_LOCAL_MEMORY(local, 1024);
    struct gs_buffer value = {.memory = &local.memory};
    const struct gs_write_change *change = making->change;
    const char *method = request->head.method;
    gs_write_array(&value, 4);
    gs_write_str(&value, method, strlen(method));
    gs_write_str(&value, change->aggregate_type.bytes, change->aggregate_type.length);
    gs_write_str(&value, change->aggregate_id.bytes, change->aggregate_id.length);
    gs_buffer_append(&value, body.bytes, body.length);
    int error = gs_request_idempotency(request, 0, gs_slice_make(value.bytes, value.length),
                                       &making->write->idempotency, fault);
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
    if (request->method == GS_METHOD_PUT) {
        error = gs_state_base_read(request, &making->base, &making->change->precondition, fault);
    }
    return error != 0 ? error : make_idempotency(request, making, document, fault);
}

static int read_patch(struct gs_slice body, const struct making *making, struct gs_problem *problem) {
    static const char *const names[] = {"ops", "eventType", "data", "metadata", "expectedVersion", "once"};
    struct gs_slice members[6];
    struct gs_write_change *change = making->change;
    struct gs_op *ops = NULL;
    int error = gs_members_read(body, "", names, 6, members, problem);
    if (error == 0 && members[0].bytes == NULL) {
        error = gs_problem_set(problem, GS_EINVAL, "/ops", "is missing");
    }
    if (error == 0) {
        error = gs_ops_parse(members[0], "/ops", &making->command->arena, &ops, &change->op_count, problem);
        change->ops = ops;
    }
    error = error != 0 ? error : gs_change_name_read(members[5], "", &change->once, problem);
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
    if (error == 0 && gs_request_is_player(request)) {
        making->write->undivided = true; /* the access rules are evaluated for one event */
        error = gs_player_check_patch(body, &fault->problem);
    }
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

/* Whether the request has `Prefer: return=NAME` (RFC 7240). */
static bool prefers(const struct gs_request *request, const char *name) {
    return gs_request_find_header(request, "Prefer") != NULL &&
           gs_slice_is_nocase(gs_request_preference(request, "return"), name);
}

/* Whether the change has a score or an append, and otherwise only conditions. */
static bool only_scores_or_appends(const struct gs_write_change *change) {
    bool has_any = false;
    for (uint32_t i = 0; i < change->op_count; i++) {
        const char *name = gs_op_name((int)change->ops[i].kind);
        if (strcmp(name, "score") == 0 || strcmp(name, "append") == 0) {
            has_any = true;
        } else if (change->ops[i].kind != GS_OP_REQUIRE) {
            return false;
        }
    }
    return has_any;
}

/* Copies a state document without the members that grow with the state, and leaves it open. */
static void write_without_state(struct gs_slice document, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    for (struct gs_json_walk walk = gs_json_walk_into(document); gs_json_walk_next(&walk);) {
        if (gs_slice_is(walk.name, "\"state\"")) {
            gs_json_bool(out, "stateOmitted", true);
        } else if (!gs_slice_is(walk.name, "\"conflicts\"") && !gs_slice_is(walk.name, "\"rights\"")) {
            gs_json_key(out, gs_json_string(walk.name));
            gs_json_raw(out, NULL, gs_json_walk_value(&walk));
        }
    }
}

/* Whether the response omits the state of `view` because of its size. */
static bool omits_state(const struct making *making, const struct gs_view *view) {
    const struct gs_write_request *write = &making->command->request.write;
    return !write->want_tags && gs_fields_are_if_small(&write->fields) &&
           (view->is_part || view->json.length > GS_VIEW_LARGE);
}

/* Writes a body that differs from the state document: it omits the state, has only the name of an aggregate that does
 * not exist, or adds the member alreadyApplied of a named change. */
static void write_body(const struct making *making, struct gs_response *response) {
    struct gs_buffer *out = &response->body;
    if (response->view == NULL) {
        gs_json_object(out, NULL);
        gs_json_slice(out, "aggregateType", making->change->aggregate_type);
        gs_json_slice(out, "aggregateId", making->change->aggregate_id);
    } else if (omits_state(making, response->view)) {
        write_without_state(response->view->json, out);
    } else {
        gs_buffer_append(out, response->view->json.bytes, response->view->json.length - 1); /* still open */
    }
    if (making->change->once.length > 0) {
        gs_json_bool(out, "alreadyApplied", making->command->result.write.items[0].already_applied);
    }
    gs_json_end_object(out);
    response->status = 200;
}

/* Responds with request->view, the state after the write; 204 if the aggregate does not exist. */
static int answer_view(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct making *making = request->state;
    const bool has_named_body = making->change->once.length > 0 && !making->command->request.write.want_tags;
    (void)fault;
    if (!request->view->exists) { /* it has no representation and no ETag, here as in a GET */
        response->status = 204;
        if (has_named_body) {
            write_body(making, response);
        }
        return 0;
    }
    bool created = making->command->result.write.items[0].changes[0].created && making->change->kind == GS_WRITE_PUT;
    gs_response_view(response, created ? 201 : 200, gs_request_take_view(request));
    if (making->command->request.write.want_tags) {
        response->status = 204; /* with the ETag of the current state */
        gs_response_header(response, "Preference-Applied", "return=minimal");
    }
    if (has_named_body || omits_state(making, response->view)) {
        write_body(making, response);
    }
    return 0;
}

/* Reports the chosen ID in the audit log, and returns the path for the header Location. */
static const char *name_new_aggregate(struct gs_request *request, const struct gs_write_change *change) {
    const struct gs_slice type = change->aggregate_type;
    const struct gs_slice id = change->aggregate_id;
    char path[sizeof "/state//" + GS_ID_BYTES_MAX + GS_ID_BYTES_MAX];
    snprintf(path, sizeof path, "/state/%.*s/%.*s", (int)type.length, (const char *)type.bytes, (int)id.length,
             (const char *)id.bytes);
    gs_request_audit_remark(request, id);
    return gs_arena_copy(&request->arena, path, strlen(path) + 1);
}

/* A player who may write but not read gets neither the state nor its ETag. An erased aggregate has neither. */
static int answer_unreadable(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)request;
    if (fault->problem.code != GS_EACCESS && fault->problem.code != GS_EERASED) {
        return fault->problem.code;
    }
    response->status = 204;
    return 0;
}

/* The write itself may have removed the player from the readers. */
static bool may_see(const struct gs_request *request, const struct gs_command *command) {
    const struct gs_write_result *result = &command->result.write.items[0];
    return !gs_request_is_player(request) ||
           (command->request.write.want_tags
                ? result->may_read
                : result->changes[0].may_read ||
                      gs_readers_include(result->changes[0].view->readers, &request->principal->player_names));
}

static int answer_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct making *making = request->state;
    const struct gs_write_change *change = making->change;
    const struct gs_write_result *result = &making->command->result.write.items[0];
    if (result->replayed) {
        gs_response_header(response, "Idempotency-Replayed", "true");
    }
    if (request->method == GS_METHOD_POST) {
        const char *location = name_new_aggregate(request, change);
        gs_response_header(response, "Location", location);
    }
    if (change->once.length > 0) {
        gs_response_header(response, "Already-Applied", result->already_applied ? "true" : "false");
    }
    if (change->kind == GS_WRITE_DELETE) {
        response->status = 204;
        /* With an old Base-Version, everything that the client had read may be gone already. */
        const bool is_outdated = making->base.present && result->changes[0].remains;
        return result->unchanged && !is_outdated ? gs_fault_set(fault, GS_ENOTFOUND) : 0;
    }
    if (result->changes[0].view == NULL) { /* a replay has no view, so the response shows the current state */
        gs_step_catch(request, answer_unreadable);
        return gs_await_view(request, change->aggregate_type, change->aggregate_id,
                             &making->command->request.write.fields, answer_view);
    }
    if (!may_see(request, making->command)) {
        response->status = 204;
        return 0;
    }
    gs_request_set_view(request, gs_view_retain(result->changes[0].view), 0);
    return answer_view(request, response, fault);
}

static int check_result(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = ((const struct making *)request->state)->command;
    int error = fault->problem.code;
    (void)response;
    error = error == 0 ? gs_write_result_fault(request, &command->result.write.items[0], fault) : error;
    const char *tag =
        error != 0 && command->result.write.items != NULL ? command->result.write.items[0].current_tag : NULL;
    fault->current_tag = tag != NULL ? gs_arena_copy(&request->arena, tag, strlen(tag) + 1) : NULL;
    if (error == GS_ENOTSTORED && request->method == GS_METHOD_POST) {
        fault->location = name_new_aggregate(request, command->request.write.writes[0].changes);
    }
    if (gs_request_is_player(request) && !gs_service_is_development(request->service) && command->error == 0 &&
        command->result.write.items != NULL) {
        gs_player_redact_fault(fault, command->result.write.items[0].may_read);
    }
    return error;
}

static int attempt(struct gs_request *request, const struct making *making) {
    gs_step_catch(request, check_result);
    return gs_await_write(request, making->command, NULL);
}

/* The second attempt: the core merges the client's change to the base state with the changes of others. */
static int write_beside(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct making *making = request->state;
    (void)response;
    if (fault->problem.code == GS_ENOTFOUND) {
        *fault = *making->conflict; /* this region does not have the base state, so the first rejection stands */
    }
    if (fault->problem.code != 0) {
        return fault->problem.code;
    }
    making->change->base = making->base_state.aggregate;
    making->change->precondition.has_version = false;
    making->change->precondition.has_base = false;
    return attempt(request, making);
}

/* After the first attempt of a write with a Base-Version. */
static int merge_if_outdated(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct making *making = request->state;
    const struct gs_write_change *change = making->change;
    const struct gs_state_base *base = &making->base;
    (void)response;
    if (fault->problem.code != GS_EVERSIONCONFLICT || !(base->is_tag || base->version < fault->current_version)) {
        return fault->problem.code;
    }
    making->conflict = gs_arena_copy(&request->arena, fault, sizeof *fault);
    *fault = (struct gs_fault){0};
    gs_step_catch(request, write_beside);
    return gs_await_state_base(request, change->aggregate_type, change->aggregate_id, base, &making->base_state, NULL);
}

static int blame_base_version(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)request, (void)response;
    if (fault->problem.code == GS_EVERSIONCONFLICT && strncmp(fault->problem.field, "/expected", 9) == 0) {
        snprintf(fault->problem.field, sizeof fault->problem.field, "Base-Version");
    }
    return fault->problem.code;
}

static int submit_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct making *making = request->state;
    struct gs_command *command = making->command;
    int error = request->method == GS_METHOD_DELETE  ? make_delete(request, making, fault)
                : request->method == GS_METHOD_PATCH ? make_patch(request, making, fault)
                                                     : make_put(request, making, fault);
    (void)response;
    if (error != 0) {
        return error;
    }
    if (making->change->kind != GS_WRITE_DELETE) {
        command->request.write.want_tags = prefers(request, "minimal");
        command->request.write.want_views = !command->request.write.want_tags;
        const bool may_omit = command->request.write.want_tags || /* for the read after a replay */
                              (request->fields.count == 0 && only_scores_or_appends(making->change) &&
                               !prefers(request, "representation"));
        command->request.write.fields = may_omit ? gs_fields_if_small : request->fields;
    }
    gs_step_push(request, answer_write);
    if (making->base.present) {
        gs_step_catch(request, blame_base_version);
        gs_step_catch(request, merge_if_outdated);
    }
    return attempt(request, making);
}

static void close_making(void *state) {
    struct making *making = state;
    gs_command_free(making->command);
    gs_past_state_close(&making->base_state);
}

static int handle_write(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct making *making = gs_step_state(request, sizeof *making, close_making);
    (void)response;
    making->command = gs_command_new(GS_COMMAND_WRITE);
    int error = make_write(request, making->command, making, fault);
    if (error != 0) {
        return error;
    }
    if (request->method == GS_METHOD_POST) { /* a new aggregate has no state that a precondition could name */
        return gs_step_then(request, submit_write);
    }
    struct gs_write_change *change = making->change;
    return gs_await_precondition(request, change->aggregate_type, change->aggregate_id, &change->precondition,
                                 submit_write);
}

int gs_handle_create_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault);
}

int gs_handle_put_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault);
}

int gs_handle_patch_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault);
}

int gs_handle_delete_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return handle_write(request, response, fault);
}
