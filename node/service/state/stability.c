/* Why an aggregate, a deleted one too, is still remembered: who has not acknowledged what was written to it. */
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"

int gs_handle_get_state_stability(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_STABILITY);
    (void)response;
    struct gs_read_key *key = &command->request.stability.key;
    int error = gs_request_aggregate(request, &key->aggregate_type, &key->aggregate_id, fault);
    if (error != 0) {
        return error;
    }
    gs_catch_volatile(request, key->aggregate_type, key->aggregate_id);
    return gs_await_json(request, command);
}
