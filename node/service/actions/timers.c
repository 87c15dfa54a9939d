/* GET /timers, DELETE /timers/{type}/{id}/{key}, and the timers of exports. */
#include "node/service/actions/timers.h"

#include "node/model/render/render.h"
#include "node/model/timer_removal.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>
#include <globalstate/timers.h>

enum { EXPORT_PAGE = 1000 };

int gs_handle_list_timers(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_timers_request page = {.type = gs_query_text(request, "type"),
                                           .id = gs_query_text(request, "id"),
                                           .player = gs_query_text(request, "player"),
                                           .after = gs_query_text(request, "cursor"),
                                           .limit = (uint32_t)gs_query_uint(request, "limit")};
    (void)response;
    if (page.id.length > 0 && page.type.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "id", "requires the parameter \"type\"");
    }
    struct gs_command *command = gs_step_command(request, GS_COMMAND_TIMERS);
    command->request.timers = page;
    return gs_await_json(request, command);
}

struct exporting {
    struct gs_timers_request page;
    bool is_open;
};

static int ask_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int export_page(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct exporting *exporting = request->state;
    const struct gs_timers_result *page = &gs_step_result(request)->result.timers;
    for (uint32_t i = 0; i < page->count; i++) {
        if (gs_principal_covers(request->principal, page->items[i].type, page->items[i].id)) {
            if (!exporting->is_open) {
                gs_json_array(&response->body, "timers");
            }
            exporting->is_open = true;
            gs_render_timer(&page->items[i], &response->body);
        }
    }
    const bool continues = page->next.length > 0;
    if (continues) {
        exporting->page.after = gs_text_copy(&request->arena, page->next);
    } else if (exporting->is_open) {
        gs_json_end_array(&response->body);
    }
    return continues ? gs_step_then(request, ask_page) : 0;
}

static int ask_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct exporting *exporting = request->state;
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_TIMERS);
    (void)response;
    (void)fault;
    command->request.timers = exporting->page;
    return gs_await_success(request, command, export_page);
}

int gs_await_timer_export(struct gs_request *request, struct gs_timers_request filter, gs_step_fn next) {
    gs_step_push(request, next);
    struct exporting *exporting = gs_step_state(request, sizeof *exporting, NULL);
    exporting->page = filter;
    exporting->page.limit = EXPORT_PAGE;
    return gs_step_then(request, ask_page);
}

struct removal {
    struct gs_op ops[2]; /* a condition and the removal */
    struct gs_write_change change;
    struct gs_write write;
};

static int finish_removal(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_write_result *result = &gs_step_result(request)->result.write.items[0];
    if (result->unchanged || result->error == GS_EPRECONDITION || result->error == GS_EVOLATILE ||
        result->error == GS_EERASED) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, "", "the aggregate has no timer with this key");
    }
    if (result->error == GS_EGUARD) {
        return gs_problem_set(&fault->problem, GS_EPRECONDITION, "at",
                              "the timer has fired, or was removed or set again");
    }
    response->status = 204;
    return gs_write_result_fault(request, result, fault);
}

int gs_handle_delete_timer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice key = request->target.segments[3];
    /* This kind writes no event if the timer is absent. */
    struct gs_write_change change = {.kind = GS_WRITE_BACK, .op_count = 1, .precondition = {.must_exist = true}};
    (void)response;
    const int error = gs_request_aggregate(request, &change.aggregate_type, &change.aggregate_id, fault);
    if (error != 0) {
        return error;
    }
    if (!gs_id_valid(key)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "key",
                              "must be 1 to 128 of the characters A-Z a-z 0-9 _ . : -");
    }
    struct removal *removal = gs_step_state(request, sizeof *removal, NULL);
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    gs_timer_make_unset(key, &command->arena, &removal->ops[1]);
    removal->change = change;
    removal->change.ops = &removal->ops[1];
    if (gs_query_text(request, "at").length > 0) { /* a timer is an array that begins with its time */
        struct gs_buffer condition = {};
        gs_write_map(&condition, 1);
        gs_write_str(&condition, "contains", strlen("contains"));
        gs_write_uint(&condition, gs_query_uint(request, "at"));
        const struct gs_slice value = gs_text_move(&command->arena, &condition);
        removal->ops[0] = (struct gs_op){.kind = GS_OP_REQUIRE, .path = removal->ops[1].path, .value = value};
        removal->change.ops = removal->ops;
        removal->change.op_count = 2;
    }
    removal->write = (struct gs_write){.event_type = gs_text_slice(GS_TIMER_DELETED_EVENT_TYPE),
                                       .actor = request->principal->subject,
                                       .change_count = 1,
                                       .changes = &removal->change};
    command->request.write.writes = &removal->write;
    command->request.write.count = 1;
    return gs_await_write(request, command, finish_removal);
}
