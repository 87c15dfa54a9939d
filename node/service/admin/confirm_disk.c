/* POST /cluster/confirm-disk: an operator confirms that this region's disk is complete (node/core/closing/confirm.h).
 */
#include "node/model/command.h"
#include "node/service/handlers.h"
#include "node/service/state/writing.h"

int gs_handle_confirm_disk(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return gs_request_forward(request, gs_command_new(GS_COMMAND_CONFIRM_DISK), response, fault);
}
