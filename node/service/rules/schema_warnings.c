#include "node/service/rules/schema_warnings.h"

#include "node/service/context.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>

static void write_warnings(const struct gs_status_result *status, struct gs_buffer *out) {
    for (uint32_t i = 0; i < status->peer_count; i++) {
        if (status->peers[i].ignores_schemas) {
            gs_json_object(out, NULL);
            gs_json_text(out, "code", "region_too_old");
            gs_json_text(out, "region", status->peers[i].region);
            gs_json_text(out, "detail",
                         "the region runs a version that does not support schemas: until it is upgraded, it accepts "
                         "writes that violate this schema");
            gs_json_end_object(out);
        }
    }
}

static int take_status(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    struct gs_buffer *out = request->state;
    (void)response;
    write_warnings(&command->result.status, out);
    return out->failed != 0 ? gs_fault_set(fault, out->failed) : 0;
}

int gs_await_schema_warnings(struct gs_request *request, struct gs_buffer *out, gs_step_fn next) {
    gs_step_push(request, next);
    request->state = out;
    return gs_await_success(request, gs_step_command(request, GS_COMMAND_STATUS), take_status);
}
