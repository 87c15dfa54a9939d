/* PUT, GET and DELETE /actions/{name}. A single definition replicates as one register of a system aggregate. */
#include "node/base/action_type.h"
#include "node/base/clock.h"
#include "node/core/actions/definitions.h"
#include "node/runtime/gateway/action_list.h"
#include "node/service/actions/analysis.h"
#include "node/service/admin/decision.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/whole.h>

enum { BODY_DEPTH_MAX = GS_VALUE_DEPTH_MAX };

struct definitions {
    struct gs_slice sent;   /* the body of a PUT */
    struct gs_slice stored; /* empty if there is none */
};

static int take_stored(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct definitions *definitions = request->state;
    const struct gs_command *command = gs_step_result(request);
    (void)response;
    definitions->stored = command->error == 0 ? command->result.backend.value : (struct gs_slice){0};
    return command->error == GS_ENOTFOUND && request->method == GS_METHOD_PUT ? 0 : gs_command_fault(command, fault);
}

/* Reads the action that the path names, and continues with `next`, whose state is a struct definitions. */
static int await_stored(struct gs_request *request, struct gs_slice sent, gs_step_fn next, struct gs_fault *fault) {
    const struct gs_slice name = request->target.segments[1];
    if (gs_action_check_name(name, &fault->problem) != 0) {
        return fault->problem.code;
    }
    struct definitions *definitions = gs_step_state(request, sizeof *definitions, NULL);
    struct gs_command *command = gs_step_command(request, GS_COMMAND_BACKEND);
    definitions->sent = sent;
    command->request.backend = (struct gs_backend_request){.query = GS_BACKEND_ACTION, .name = name};
    gs_step_push(request, next);
    return gs_await_command(request, command, take_stored);
}

static int await_store(struct gs_request *request, struct gs_slice document) {
    struct gs_buffer value = {0};
    gs_write_array(&value, 1);
    gs_buffer_append(&value, document.bytes, document.length);
    const struct gs_admin_decision decision = {.type = GS_ACTION_TYPE,
                                               .id = request->target.segments[1],
                                               .event_type = GS_ACTION_TYPE,
                                               .member = GS_ACTION_MEMBER,
                                               .value = gs_slice_make(value.bytes, value.length)};
    const int result = gs_await_decision(request, &decision);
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
    return await_stored(request, (struct gs_slice){0}, show, fault);
}

static int remove_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    const struct gs_slice name = request->target.segments[1];
    struct gs_buffer names = {0};
    gs_write_array(&names, 1);
    gs_write_str(&names, name.bytes, name.length);
    const struct gs_backend_request plan = {.removed_actions = gs_text_move(&request->arena, &names)};
    response->status = 204;
    return gs_await_plan(request, &plan);
}

int gs_handle_delete_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return await_stored(request, (struct gs_slice){0}, remove_action, fault);
}

static bool is_stored(const struct definitions *definitions) {
    return definitions->stored.length > 0 && gs_value_same(definitions->stored, definitions->sent);
}

static int replace(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct definitions *definitions = request->state;
    const bool is_dry_run = gs_query_is(request, "dryRun", "true");
    const bool changes = !is_stored(definitions);
    if (definitions->stored.length == 0 &&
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
    return changes && !is_dry_run ? await_store(request, definitions->sent) : 0;
}

static int complete(struct gs_request *request, struct gs_slice *document, struct gs_fault *fault) {
    struct gs_buffer map = {};
    gs_buffer_append(&map, document->bytes, document->length);
    const int error =
        gs_value_kind(*document) == GS_KIND_MAP ? gs_action_definition_complete(&map, &fault->problem) : 0;
    *document = gs_text_move(&request->arena, &map);
    return error;
}

/* Repeating a stored definition that lacks `oneKeyForm` adds that member. If the code has errors, it stays as it is. */
static int replace_or_keep(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct definitions *definitions = request->state;
    struct gs_slice completed = definitions->stored;
    if (fault->problem.code == GS_EINVAL && complete(request, &completed, &(struct gs_fault){}) == 0 &&
        completed.length > 0 && gs_value_same(completed, definitions->sent)) {
        definitions->sent = definitions->stored;
        *fault = (struct gs_fault){};
    }
    return fault->problem.code != 0 ? fault->problem.code : replace(request, response, fault);
}

/* A stored definition is not analyzed again, so a server can repeat its actions at each start. `schema apply` asks for
 * a lenient dry run, because it analyzes the action itself, with the schemas of the same deployment. */
static int analyze_if_new(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    const struct definitions *definitions = request->state;
    const bool is_lenient =
        gs_query_is(request, "dryRun", "true") && gs_slice_is(gs_request_preference(request, "handling"), "lenient");
    if (is_lenient || is_stored(definitions)) {
        return gs_step_then(request, replace);
    }
    gs_step_catch(request, replace_or_keep);
    return gs_await_action_analysis(request, definitions->sent, NULL);
}

int gs_handle_put_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice document = {0};
    struct gs_action_definition definition = {0};
    (void)response;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &document, fault);
    error = error != 0 ? error : complete(request, &document, fault);
    error = error != 0 ? error : gs_action_definition_read(document, &request->arena, &definition, &fault->problem);
    if (error == 0 && request->service->scripts != NULL) {
        error =
            gs_action_try_compiling(request->service->scripts, &definition, gs_busy_us, &fault->line, &fault->problem);
    }
    return error != 0 ? error : await_stored(request, document, analyze_if_new, fault);
}
