#include "node/service/rules/schema_warnings.h"

#include "node/front/http/context.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

static void write_warnings(struct gs_slice peers, struct gs_buffer *out) {
    struct gs_reader reader;
    gs_reader_init(&reader, peers.bytes, peers.length);
    uint32_t left = gs_value_kind(peers) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
    for (; left > 0 && reader.error == 0; left--) {
        struct gs_slice peer = gs_skip_value(&reader);
        if (gs_map_get(peer, "enforcesSchemas").length > 0) { /* it is only ever false */
            gs_json_object(out, NULL);
            gs_json_text(out, "code", "region_too_old");
            gs_json_value(out, "region", gs_map_get(peer, "region"));
            gs_json_text(out, "detail",
                         "the region runs a version that does not support schemas: until it is upgraded, it accepts "
                         "writes that violate this schema");
            gs_json_end_object(out);
        }
    }
}

int gs_schema_warnings_write(struct gs_http_request *request, struct gs_buffer *out, struct gs_http_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_STATUS);
    struct gs_buffer status = {0};
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    gs_gateway_call(request->context->gateway, command);
    int error = gs_http_command_fault(command, fault);
    if (error == 0 && command->json.length > 0) {
        error =
            gs_json_parse((const char *)command->json.bytes, command->json.length, GS_VALUE_DEPTH_MAX, &status, NULL);
        if (error == 0) {
            write_warnings(gs_map_get(gs_slice_make(status.bytes, status.length), "peers"), out);
            error = out->failed;
        }
        error = error != 0 ? gs_fault_set(fault, error) : 0;
    }
    gs_buffer_close(&status);
    gs_command_free(command);
    return error;
}
