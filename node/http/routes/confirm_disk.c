/* POST /cluster/confirm-disk: an operator confirms that this region's disk is complete (node/core/closing/confirm.h).
 */
#include "node/core/exchange/command.h"
#include "node/http/handlers.h"
#include "node/http/routes/writing.h"

int gs_handle_confirm_disk(struct gs_http_request *request, struct gs_http_response *response,
                           struct gs_http_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_CONFIRM_DISK);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    gs_gateway_call(request->context->gateway, command);
    int error = gs_http_command_fault(command, fault);
    if (error == 0) {
        response->status = 200;
        gs_buffer_append(&response->body, command->json.bytes, command->json.length);
    }
    gs_command_free(command);
    return error;
}
