#include "node/model/render/render.h"

#include <globalstate/json_document.h>

void gs_render_result(const struct gs_command *command, struct gs_buffer *out) {
    GS_ASSERT(command->error == 0);
    switch (command->kind) {
    default:
        gs_json_raw(out, NULL, gs_slice_make(command->json.bytes, command->json.length));
        break;
    }
}
