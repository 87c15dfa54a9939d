#include "node/service/state/entries.h"

#include "node/model/entries_query.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/writing.h"

static int read_members(struct gs_request *request, struct gs_slice text, struct gs_entries_wanted *wanted,
                        struct gs_problem *problem) {
    struct gs_slice separator = gs_query_text(request, "separator");
    if (separator.bytes != NULL && (separator.length != 1 || separator.bytes[0] > 0x7f)) {
        return gs_problem_set(problem, GS_EINVAL, "separator", "must be one ASCII character");
    }
    int error =
        gs_entries_split_members(text, separator.bytes != NULL ? separator.bytes[0] : ',', &request->arena, wanted);
    return error != GS_ETOOBIG
               ? error
               : gs_problem_set(problem, GS_EINVAL, "members", "names more than %d members", GS_ENTRIES_MAX);
}

int gs_entries_query_read(struct gs_request *request, struct gs_entries_query *query, struct gs_fault *fault) {
    struct gs_entries_argument arguments[GS_ENTRIES_PARAMETERS];
    for (int i = 0; i < GS_ENTRIES_PARAMETERS; i++) { /* gs_query_check has validated their types */
        const struct gs_entries_parameter *parameter = &gs_entries_parameters[i];
        const struct gs_slice text = gs_query_text(request, parameter->name);
        arguments[i] = (struct gs_entries_argument){.is_given = text.bytes != NULL, .is_valid = true, .text = text};
        if (text.bytes != NULL && !parameter->is_text) {
            arguments[i].integer = gs_query_score(request, parameter->name);
        }
    }
    int error = gs_entries_query_parse(arguments, &request->arena, &query->wanted, &fault->problem);
    error =
        error != 0 ? error : read_members(request, arguments[GS_ENTRIES_MEMBERS].text, &query->wanted, &fault->problem);
    if (error == 0 && gs_path_parse(gs_query_text(request, "path"), &request->arena, &query->path) != 0) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "path", "must be a JSON Pointer, like /board");
    }
    return error;
}

static int take_entries(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    (void)fault;
    gs_request_set_view(request, gs_view_retain(command->result.read.views[0]), command->result.read.level);
    gs_buffer_append(&response->body, command->result.read.entries.bytes, command->result.read.entries.length);
    return 0;
}

int gs_await_entries(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next) {
    struct gs_fault *fault = &request->fault;
    struct gs_command *command = gs_step_command(request, GS_COMMAND_READ);
    struct {
        struct gs_read_key key;
        struct gs_entries_query query;
    } *input = gs_arena_alloc(&request->arena, sizeof *input);
    int error = gs_entries_query_read(request, &input->query, fault);
    if (error != 0) {
        return error;
    }
    input->key = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    command->request.read.keys = &input->key;
    command->request.read.count = 1;
    command->request.read.entries = &input->query.wanted;
    command->request.read.entries_path = input->query.path;
    gs_step_push(request, next);
    return gs_await_success(request, command, take_entries);
}
