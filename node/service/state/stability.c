/* Why an aggregate, a deleted one too, is still remembered: who has not acknowledged what was written to it. */
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"

int gs_handle_get_state_stability(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_read_key key = {0};
    int error = gs_request_aggregate(request, &key.aggregate_type, &key.aggregate_id, fault);
    if (error != 0) {
        return error;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_STABILITY);
    if (command != NULL) {
        command->request.stability.key = key;
    }
    error = gs_request_forward(request, command, response, fault);
    return gs_look_volatile(request, key.aggregate_type, key.aggregate_id, error, fault);
}
