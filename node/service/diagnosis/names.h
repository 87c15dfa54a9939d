/* The names of types and aggregates for diagnostic responses, which must not show erased aggregates. */
#ifndef GS_NODE_SERVICE_DIAGNOSIS_NAMES_H
#define GS_NODE_SERVICE_DIAGNOSIS_NAMES_H

#include "node/service/context.h"

#include <globalstate/json_document.h>

#include <string.h>

/* Asks the core for all types and the largest aggregates (gs_list_request.is_diagnosis). */
static inline int gs_await_diagnosis(struct gs_request *request, gs_step_fn next) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_LIST);
    command->request.list.types_only = command->request.list.is_diagnosis = true;
    return gs_await_success(request, command, next);
}

/* Opens a JSON object with the type and the id of "type/id". Writes nothing, and returns false, if the name is empty or
 * the aggregate is erased. */
static inline bool gs_aggregate_begin_json(const struct gs_request *request, struct gs_slice name,
                                           struct gs_buffer *out) {
    const uint8_t *slash = name.length > 0 ? memchr(name.bytes, '/', name.length) : NULL;
    if (slash == NULL) {
        return false;
    }
    const struct gs_slice type = gs_slice_make(name.bytes, (size_t)(slash - name.bytes));
    const struct gs_slice id = gs_slice_make(slash + 1, name.length - type.length - 1);
    if (gs_erased_has(gs_gateway_erased(request->service->gateway), type, id)) {
        return false;
    }
    gs_json_object(out, NULL);
    gs_json_slice(out, "aggregateType", type);
    gs_json_slice(out, "aggregateId", id);
    return true;
}

#endif
