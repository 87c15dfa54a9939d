/* The conflict ledger: of one aggregate, of a type, or of all that the token covers; newest first.
 *
 * Who wrote the values, and by which events, stands in the log: it is read there for who asks for it.
 *
 * The cursor is the number of the last entry of the page before. */
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/request/query.h"
#include "node/service/state/writing.h"

#include "node/core/state/ledger.h"
#include "node/model/actor.h"
#include "node/model/command.h"
#include "node/model/render/render.h"
#include "node/service/request/view.h"

#include <globalstate/json_document.h>

#include <inttypes.h>

struct page {
    struct gs_slice type, id; /* empty: all */
    uint64_t before;          /* 0: from the newest */
    uint32_t limit;
    uint32_t count; /* written */
    bool more;
    uint64_t last; /* number of the last entry looked at */
    uint64_t recorded;
    struct gs_slice actor, event_type; /* empty: any; else `look` is open */
    struct gs_look look;
    struct gs_past_records records;
    struct gs_command *command; /* the last page of the ledger */
};

static bool is_by(const struct page *page, const struct gs_event *event) {
    return (page->actor.length == 0 || gs_actor_has_name(event->actor, page->actor)) &&
           (page->event_type.length == 0 || gs_slice_compare(page->event_type, event->event_type) == 0);
}

/* Whether one of the events that met is wanted. Of one that the log does not have any more nobody knows. */
static int look_at_writers(struct page *page, const struct gs_conflict_item *item, bool *ret_wanted,
                           struct gs_problem *problem) {
    struct gs_event_cursor cursor = {.past = &page->look.past, .cache = &page->records, .problem = problem};
    int error = 0;
    *ret_wanted = page->actor.length == 0 && page->event_type.length == 0;
    for (uint32_t i = 0; error == 0 && !*ret_wanted && i < item->writer_count; i++) {
        const struct gs_conflict_writer *writer = &item->writers[i];
        error = writer->seq == 0 ? GS_ENOTFOUND : gs_event_cursor_find(&cursor, &writer->origin, writer->seq);
        *ret_wanted = error == 0 && is_by(page, cursor.event);
        error = error == GS_ENOTFOUND ? 0 : error;
    }
    gs_event_cursor_close(&cursor);
    return error;
}

static int write_items(const struct gs_request *request, const struct gs_command *command, struct page *page,
                       struct gs_buffer *out, struct gs_problem *problem) {
    int error = 0;
    page->more = command->result.conflicts.has_more;
    page->recorded = command->result.conflicts.recorded;
    for (uint32_t i = 0; i < command->result.conflicts.count && error == 0; i++) {
        const struct gs_conflict_item *item = &command->result.conflicts.items[i];
        bool wanted = false;
        if (page->count == page->limit) {
            page->more = true;
            return 0;
        }
        page->last = item->number;
        if (gs_principal_covers(request->principal, item->type, item->id)) {
            error = look_at_writers(page, item, &wanted, problem);
        }
        if (wanted) {
            gs_render_conflict(item, &command->result.conflicts, out);
            page->count++;
        }
    }
    return error;
}

static bool names_writer(const struct page *page) {
    return page->actor.length > 0 || page->event_type.length > 0;
}

static int ask(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

/* A disk step if the request names a writer. The core is asked at most once for each page of the ledger. */
static int take_items(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = request->state;
    struct gs_buffer *out = &response->body;
    int error = names_writer(page) ? gs_look_open(request, &page->look, fault) : 0;
    error = error != 0 ? error : write_items(request, page->command, page, out, &fault->problem);
    gs_past_records_close(&page->records);
    gs_look_close(&page->look);
    page->records = (struct gs_past_records){0};
    page->look = (struct gs_look){0};
    if (error != 0) {
        return error;
    }
    if (page->more && page->count < page->limit) {
        return gs_step_then(request, ask);
    }
    gs_json_end_array(out);
    if (page->more) {
        gs_json_format(out, "next", "%" PRIu64, page->last);
    } else {
        gs_json_null(out, "next");
    }
    gs_json_uint(out, "recorded", request->principal->limited ? page->count : page->recorded);
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}

static int after_asking(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return names_writer(request->state) ? gs_await_look(request, take_items) : take_items(request, response, fault);
}

/* One question to the core. Who may see only some aggregates, or looks for a writer, needs more of them for a page. */
static int ask(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = request->state;
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_CONFLICTS);
    (void)response;
    (void)fault;
    page->command = command;
    command->request.conflicts.type = page->type; /* in the request's arena, which outlives the command */
    command->request.conflicts.id = page->id;
    command->request.conflicts.before = page->last != 0 ? page->last : page->before;
    command->request.conflicts.from_ms = gs_query_time(request, "from", 0);
    command->request.conflicts.to_ms = gs_query_time(request, "to", UINT64_MAX);
    bool passes_over = request->principal->limited || names_writer(page);
    command->request.conflicts.limit = passes_over ? GS_LEDGER_PAGE_MAX : page->limit;
    return gs_await_success(request, command, after_asking);
}

static int answer(struct gs_request *request, struct page *page, struct gs_response *response, struct gs_fault *fault) {
    struct gs_buffer *out = &response->body;
    page->limit = (uint32_t)gs_query_uint(request, "limit");
    page->before = gs_query_uint(request, "cursor");
    page->actor = gs_query_text(request, "actor");
    page->event_type = gs_query_text(request, "eventType");
    if (names_writer(page) &&
        !gs_principal_has(request->principal, GS_SCOPE_EVENTS_READ)) { /* who wrote what is history */
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, page->actor.length > 0 ? "actor" : "eventType",
                              "also requires the scope events:read");
    }
    gs_json_object(out, NULL);
    gs_json_array(out, "conflicts");
    return ask(request, response, fault);
}

int gs_handle_list_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = gs_step_state(request, sizeof *page, NULL);
    page->type = gs_query_text(request, "type");
    return answer(request, page, response, fault);
}

/* If the view could not be read, the empty list stands. */
static int reject_volatile(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct page *page = request->state;
    (void)response;
    return request->view != NULL && request->view->is_volatile ? gs_volatile_fault(page->type, fault) : 0;
}

static int explain_empty_list(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct page *page = request->state;
    (void)response, (void)fault;
    if (page->count > 0) {
        return 0;
    }
    gs_step_catch(request, reject_volatile);
    return gs_await_view(request, page->type, page->id, NULL, NULL);
}

int gs_handle_get_state_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = gs_step_state(request, sizeof *page, NULL);
    int error = gs_request_aggregate(request, &page->type, &page->id, fault);
    gs_step_push(request, explain_empty_list);
    return error != 0 ? error : answer(request, page, response, fault);
}
