#include "node/service/request/view.h"

#include "node/base/id_subjects.h"
#include "node/service/access/player.h"
#include "node/service/context.h"
#include "node/service/request/text.h"

void gs_request_set_view(struct gs_request *request, struct gs_view *view, uint8_t level) {
    gs_view_release(request->view);
    request->view = view;
    request->view_level = level;
}

struct gs_view *gs_request_take_view(struct gs_request *request) {
    struct gs_view *view = request->view;
    request->view = NULL;
    return view;
}

static int take_view(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_result(request);
    int error = gs_command_fault(command, fault);
    (void)response;
    if (error == 0) {
        gs_request_set_view(request, gs_view_retain(command->result.read.views[0]), command->result.read.level);
    }
    gs_command_free(command);
    return error;
}

/* With thousands of clients, a document is rarely in the processor's cache. It loads while the request is audited. */
static void prefetch(struct gs_slice json) {
    enum { PREFETCHED_MAX = 8192, LINE_PAIR = 128 };
    for (size_t at = 0; at < json.length && at < PREFETCHED_MAX; at += LINE_PAIR) {
        __builtin_prefetch(json.bytes + at, 0, 2);
    }
}

int gs_await_view(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                  const struct gs_view_fields *fields, gs_step_fn next) {
    static const struct gs_view_fields all;
    fields = fields != NULL ? fields : &all;
    gs_request_set_view(request, gs_gateway_cached_view(request->service->gateway, type, id, fields), 1);
    if (request->view != NULL && request->view->readers == NULL && gs_request_is_player(request)) {
        gs_request_set_view(request, NULL, 1); /* the core looks the player up */
    }
    if (request->view != NULL) {
        if (gs_request_is_player(request) &&
            !gs_readers_include(request->view->readers, &request->principal->player_names)) {
            (void)gs_readers_reject(type, id, &request->fault.problem);
            return gs_id_subjects_explain(&request->principal->player_names, &request->fault.problem);
        }
        prefetch(request->view->json);
        return gs_step_then(request, next);
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_READ);
    request->view_key = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    command->request.read.keys = &request->view_key;
    command->request.read.count = 1;
    command->request.read.fields = *fields;
    gs_step_push(request, next);
    return gs_await_command(request, command, take_view); /* which always runs, and frees the command */
}

int gs_await_views(struct gs_request *request, const char *type, struct gs_slice after, uint32_t limit,
                   gs_step_fn next) {
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_LIST);
    command->request.list = (struct gs_list_request){.type = gs_text_slice(type), .after = after, .limit = limit};
    return gs_await_success(request, command, next);
}
