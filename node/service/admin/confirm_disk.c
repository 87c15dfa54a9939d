/* POST /cluster/confirm-disk: an operator confirms that this region's disk is complete (node/core/closing/confirm.h).
 */
#include "node/model/command.h"
#include "node/service/handlers.h"
#include "node/service/state/writing.h"

int gs_handle_confirm_disk(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_json(request, gs_step_command(request, GS_COMMAND_CONFIRM_DISK));
}
