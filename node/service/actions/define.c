/* PUT, GET and DELETE /actions/{name}. A definition replicates as one register of a system aggregate. */
#include "node/base/action_type.h"
#include "node/base/clock.h"
#include "node/core/actions/definitions.h"
#include "node/core/rules/rules.h"
#include "node/runtime/gateway/action_list.h"
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/whole.h>

enum { BODY_DEPTH_MAX = GS_VALUE_DEPTH_MAX };

struct definitions {
    struct gs_slice sent;   /* the body of a PUT */
    struct gs_slice stored; /* in `state`; empty if there is none */
    struct gs_buffer state;
    uint32_t feature_level; /* of `sent` */
};

static void close_definitions(void *state) {
    gs_buffer_close(&((struct definitions *)state)->state);
}

static int parse_stored(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct definitions *definitions = request->state;
    struct gs_buffer *state = &definitions->state;
    const struct gs_slice json = request->view->json;
    const struct gs_slice name = request->target.segments[1];
    (void)response;
    if (!request->view->exists) {
        return request->method == GS_METHOD_PUT
                   ? 0
                   : gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "there is no action \"%.*s\"",
                                    (int)name.length, (const char *)name.bytes);
    }
    if (gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX + 8, state, NULL) == GS_ENOMEM) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    definitions->stored = gs_rules_entry(gs_slice_make(state->bytes, state->length), GS_ACTION_MEMBER);
    return 0;
}

/* Reads the action that the path names, and continues with `next`, whose state is a struct definitions. */
static int await_stored(struct gs_request *request, struct gs_slice sent, uint32_t feature_level, gs_step_fn next,
                        struct gs_fault *fault) {
    const struct gs_slice name = request->target.segments[1];
    if (gs_action_check_name(name, &fault->problem) != 0) {
        return fault->problem.code;
    }
    struct definitions *definitions = gs_step_state(request, sizeof *definitions, close_definitions);
    if (definitions == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    definitions->sent = sent;
    definitions->feature_level = feature_level;
    gs_step_push(request, next);
    return gs_await_view(request, gs_text_slice(GS_ACTION_TYPE), name, NULL, parse_stored);
}

/* An empty `document` deletes the action. */
static int await_store(struct gs_request *request, struct gs_slice document, struct gs_fault *fault) {
    const struct definitions *definitions = request->state;
    struct gs_buffer value = {0};
    if (document.length > 0) {
        gs_write_array(&value, 1);
        gs_buffer_append(&value, document.bytes, document.length);
    }
    const struct gs_admin_decision decision = {.type = GS_ACTION_TYPE,
                                               .id = request->target.segments[1],
                                               .event_type = GS_ACTION_TYPE,
                                               .member = GS_ACTION_MEMBER,
                                               .value = gs_slice_make(value.bytes, value.length),
                                               .feature_level = definitions->feature_level};
    const int result = value.failed != 0 ? gs_fault_set(fault, GS_ENOMEM) : gs_await_decision(request, &decision);
    gs_buffer_close(&value);
    return result;
}

static int show(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct definitions *definitions = request->state;
    (void)fault;
    response->status = 200;
    gs_json_value(&response->body, NULL, definitions->stored);
    return 0;
}

int gs_handle_get_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return await_stored(request, (struct gs_slice){0}, 0, show, fault);
}

static int remove_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    response->status = 204;
    return await_store(request, (struct gs_slice){0}, fault);
}

int gs_handle_delete_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return await_stored(request, (struct gs_slice){0}, 0, remove_action, fault);
}

static int replace(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct definitions *definitions = request->state;
    const bool is_dry_run = gs_query_is(request, "dryRun", "true");
    const bool changes = definitions->stored.length == 0 || !gs_value_same(definitions->stored, definitions->sent);
    if (!request->view->exists &&
        gs_action_list_count(gs_gateway_actions(request->service->gateway)) >= GS_ACTIONS_MAX) {
        return gs_problem_set(&fault->problem, GS_ETOOBIG, NULL, "there are already %d actions, which is the maximum",
                              GS_ACTIONS_MAX);
    }
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_slice(&response->body, "name", request->target.segments[1]);
    gs_json_bool(&response->body, "changed", changes);
    gs_json_bool(&response->body, "dryRun", is_dry_run);
    gs_json_end_object(&response->body);
    return changes && !is_dry_run ? await_store(request, definitions->sent, fault) : 0;
}

int gs_handle_put_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice document = {0};
    struct gs_action_definition definition = {0};
    (void)response;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &document, fault);
    error = error != 0 ? error : gs_action_definition_read(document, &request->arena, &definition, &fault->problem);
    if (error == 0 && request->service->scripts != NULL) {
        error =
            gs_action_try_compiling(request->service->scripts, &definition, gs_busy_us, &fault->line, &fault->problem);
    }
    return error != 0 ? error
                      : await_stored(request, document, gs_action_feature_level(request->service->scripts, &definition),
                                     replace, fault);
}
