/* The node's own view of the cluster: all of it, or its peers alone. */
#include "node/service/handlers.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"
#include "node/model/render/render.h"

int gs_handle_get_cluster(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_json(request, gs_step_command(request, GS_COMMAND_STATUS));
}

int gs_handle_get_cluster_digest(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_json(request, gs_step_command(request, GS_COMMAND_DIGEST));
}

static int answer_peers(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    response->status = 200;
    gs_render_peers(&gs_step_result(request)->result.status, &response->body);
    return 0;
}

int gs_handle_get_peers(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_success(request, gs_step_command(request, GS_COMMAND_STATUS), answer_peers);
}
