/* Batches that the core holds, and forks: shown, and released.
 *
 * A release is an ordinary event, written to the aggregate gs.quarantine/ID: it travels to every region, and stays in
 * the history with who did it. */
#include "node/service/admin/decision.h"
#include "node/service/handlers.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/base/items.h"
#include "node/base/secret_types.h"
#include "node/model/command.h"
#include "node/model/render/render.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

enum { BODY_DEPTH_MAX = 4, REASON_BYTES_MAX = 1024 };

static struct gs_command *ask(struct gs_request *request, struct gs_slice id) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_QUARANTINE);
    command->request.quarantine.id = id;
    return command;
}

int gs_handle_list_quarantine(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_json(request, ask(request, (struct gs_slice){0}));
}

/* A quarantined batch may be impossible to decode, so its bytes are searched for a type that only `admin` may read.
 */
static bool names_type(struct gs_slice record, const char *type) {
    const size_t length = strlen(type);
    bool found = false;
    for (size_t at = 0; at + length <= record.length && !found; at++) {
        found = gs_slice_is(gs_slice_make(record.bytes + at, length), type);
    }
    return found;
}

static int show_item(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_result(request);
    struct gs_slice *record = &command->result.quarantine.items[0].record;
    (void)fault;
    if (!gs_principal_has(request->principal, GS_SCOPE_ADMIN) &&
        (names_type(*record, GS_ACTION_TYPE) || names_type(*record, GS_DRAW_TYPE))) {
        record->length = 0;
    }
    response->status = 200;
    gs_render_result(command, &response->body);
    return 0;
}

int gs_handle_get_quarantined(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_success(request, ask(request, request->target.segments[1]), show_item);
}

/* {"reason": "…"}: a person's, for the history. */
static int read_reason(struct gs_request *request, struct gs_arena *arena, struct gs_slice *ret_reason,
                       struct gs_fault *fault) {
    struct gs_slice body;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, arena, &body, fault);
    if (error != 0) {
        return error;
    }
    if (gs_value_kind(body) != GS_KIND_MAP) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "", "the body must be an object");
    }
    struct gs_slice reason = gs_map_get(body, "reason");
    if (gs_items_of(body).left != 1 || gs_value_kind(reason) != GS_KIND_STR) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/reason",
                              "the body must have exactly one member: reason, a string");
    }
    const size_t length = gs_item_text(reason).length;
    if (length == 0 || length > REASON_BYTES_MAX) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/reason", "must have 1 to %d bytes", REASON_BYTES_MAX);
    }
    *ret_reason = reason;
    return 0;
}

static int write_release(struct gs_request *request, struct gs_slice id, struct gs_slice reason) {
    static const uint8_t yes[] = {0xc3};
    const struct gs_admin_decision decision = {.type = "gs.quarantine",
                                               .id = id,
                                               .event_type = "gs.release",
                                               .member = "released",
                                               .value = gs_slice_make(yes, sizeof yes),
                                               .reason = reason};
    return gs_await_decision(request, &decision);
}

static int release(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice *reason = request->state;
    const struct gs_command *command = gs_step_result(request);
    struct gs_slice id = request->target.segments[1];
    if (!command->result.quarantine.items[0].is_releasable) {
        return gs_problem_set(&fault->problem, GS_ENOTRELEASABLE, NULL, "the batch is quarantined because %s",
                              gs_error_message(command->result.quarantine.items[0].reason));
    }
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_slice(&response->body, "id", id);
    gs_json_bool(&response->body, "released", true);
    gs_json_end_object(&response->body);
    return write_release(request, id, *reason);
}

int gs_handle_release_quarantined(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice *reason = gs_step_state(request, sizeof *reason, NULL);
    int error = read_reason(request, &request->arena, reason, fault);
    (void)response;
    if (error == 0 && request->target.segments[1].length == 0) { /* the core would return all items */
        error = gs_fault_set(fault, GS_ENOTFOUND);
    }
    return error != 0 ? error : gs_await_success(request, ask(request, request->target.segments[1]), release);
}
