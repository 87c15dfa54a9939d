#include "node/core/write/flags.h"

#include "node/core/peers/forms.h"
#include "node/model/commands/repeat.h"
#include "node/model/op_properties.h"

static bool reads_state(const struct gs_op *op) {
    return gs_op_has(op->kind, GS_OPS_READS_STATE | (op->ids == NULL ? GS_OPS_TAKES_INDEX : 0)) || op->has_season;
}

/* Only a register stores a `set` as it was sent, and the other types store a difference. `*next` skips the changes of
 * the earlier operations. */
static bool sets_register(const struct gs_op *op, const struct gs_delta *delta, uint32_t *next) {
    bool does = false;
    while (!does && *next < delta->count) {
        const struct gs_change *change = &delta->changes[(*next)++];
        does = change->kind == GS_OP_SET && change->path.depth == op->path.depth &&
               gs_slice_compare(change->value, op->value) == 0;
    }
    return does;
}

static bool depends(const struct gs_write_change *change, const struct gs_delta *delta) {
    const struct gs_precondition *wanted = &change->precondition;
    bool does = change->kind != GS_WRITE_OPS || wanted->has_version || wanted->has_etag || wanted->has_base ||
                wanted->must_exist || wanted->must_not_exist;
    uint32_t next = 0;
    int64_t trimmed = 0; /* the removals that a limit has added */
    for (uint32_t i = 0; !does && i < change->op_count; i++) {
        const struct gs_op *op = &change->ops[i];
        does = reads_state(op) || (op->kind == GS_OP_SET && !sets_register(op, delta, &next));
        trimmed -= gs_op_has(op->kind, GS_OPS_REMOVES);
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        trimmed += gs_change_removes(&delta->changes[i]);
    }
    return does || trimmed > 0;
}

void gs_write_set_flags(const struct gs_core *core, const struct gs_write_request *request,
                        const struct gs_write *write, struct gs_event *event) {
    if (write->internal || !gs_forms_may_write(core, GS_FORM_ANSWERS)) {
        return;
    }
    bool is_dependent =
        request->call != NULL || (request->repeat != NULL && gs_event_may_depend(request->repeat->event));
    for (uint32_t i = 0; !is_dependent && i < event->change_count; i++) {
        is_dependent = depends(&write->changes[i], &event->changes[i].delta);
    }
    event->flags = (uint8_t)(GS_EVENT_DESCRIBED | (request->call != NULL ? GS_EVENT_CALL : 0) |
                             (is_dependent ? GS_EVENT_DEPENDENT : 0) |
                             (request->atomic && request->count > 1 ? GS_EVENT_ATOMIC : 0));
}
