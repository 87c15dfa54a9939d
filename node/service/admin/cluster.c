/* The node's own view of the cluster: all of it, or its peers alone. */
#include "node/service/handlers.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"
#include "node/model/render/render.h"

static int ask(struct gs_request *request, enum gs_command_kind kind, struct gs_command **ret_command,
               struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(kind);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    if (error != 0) {
        gs_command_free(command);
        return error;
    }
    *ret_command = command;
    return 0;
}

int gs_handle_get_cluster(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return gs_request_forward(request, gs_command_new(GS_COMMAND_STATUS), response, fault);
}

int gs_handle_get_cluster_digest(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return gs_request_forward(request, gs_command_new(GS_COMMAND_DIGEST), response, fault);
}

int gs_handle_get_peers(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = NULL;
    int error = ask(request, GS_COMMAND_STATUS, &command, fault);
    if (error != 0) {
        return error;
    }
    response->status = 200;
    gs_render_peers(&command->result.status, &response->body);
    gs_command_free(command);
    return error;
}
