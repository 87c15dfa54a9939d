/* POST /peers/{region}/retire: a region is retired for good. The decision is an event on gs.member/KEY: it travels to
 * every region, and stays in the history with who made it. */
#include "node/service/access/audit.h"
#include "node/service/handlers.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"
#include "node/model/render/render.h"

#include <globalstate/json.h>

enum { BODY_DEPTH_MAX = 4, REASON_BYTES_MAX = 1024 };

enum { RIGHTS_TO, REASON, MEMBERS };

static const char *const member_names[MEMBERS] = {"rightsTo", "reason"};

/* {"rightsTo": "REGION", "reason": "…"}, both optional. */
static int read_body(struct gs_request *request, struct gs_command *command, struct gs_fault *fault) {
    struct gs_slice values[MEMBERS] = {{0}};
    struct gs_slice reason = {0};
    int error =
        gs_request_parse_members(request, BODY_DEPTH_MAX, &command->arena, member_names, MEMBERS, values, fault);
    if (error == 0 && values[RIGHTS_TO].length > 0) {
        error = gs_member_text(values[RIGHTS_TO], "/rightsTo", GS_REGION_NAME_MAX, &command->request.retire.heir,
                               &fault->problem);
    }
    if (error == 0 && values[REASON].length > 0) {
        error = gs_member_text(values[REASON], "/reason", REASON_BYTES_MAX, &reason, &fault->problem);
    }
    gs_request_audit_remark(request, reason);
    command->request.retire.reason = values[REASON];
    return error;
}

static int answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    if (command->result.retire.problem.code != 0) {
        fault->problem = command->result.retire.problem;
        return fault->problem.code;
    }
    response->status = 200;
    gs_render_result(command, &response->body);
    return 0;
}

int gs_handle_retire_peer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_RETIRE);
    (void)response;
    command->request.retire.region = request->target.segments[1];
    command->request.retire.actor = request->principal->subject;
    command->request.retire.is_stopped = gs_query_is(request, "stopped", "true");
    int error = read_body(request, command, fault);
    return error != 0 ? error : gs_await_success(request, command, answer);
}
