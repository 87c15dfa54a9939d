/* Why an aggregate, a deleted one too, is still remembered: who has not acknowledged what was written to it. */
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"

int gs_handle_get_state_stability(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_STABILITY);
    (void)response;
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    struct gs_read_key *key = &command->request.stability.key;
    int error = gs_request_aggregate(request, &key->aggregate_type, &key->aggregate_id, fault);
    error = error != 0 ? error : gs_catch_volatile(request, key->aggregate_type, key->aggregate_id);
    return error != 0 ? error : gs_await_json(request, command);
}
