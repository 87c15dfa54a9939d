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

int gs_schema_warnings_write(struct gs_request *request, struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_STATUS);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    if (error == 0) {
        write_warnings(&command->result.status, out);
        error = out->failed != 0 ? gs_fault_set(fault, out->failed) : 0;
    }
    gs_command_free(command);
    return error;
}
