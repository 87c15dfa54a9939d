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
#include "node/model/command.h"
#include "node/model/render/render.h"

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
};

static bool is_by(const struct page *page, const struct gs_event *event) {
    return (page->actor.length == 0 || gs_slice_compare(page->actor, event->actor) == 0) &&
           (page->event_type.length == 0 || gs_slice_compare(page->event_type, event->event_type) == 0);
}

/* Whether one of the events that met is wanted. Of one that the log does not have any more nobody knows. */
static int look_at_writers(struct page *page, const struct gs_conflict_item *item, bool *ret_wanted,
                           struct gs_problem *problem) {
    struct gs_history_reader *reader = page->look.past.reader;
    struct gs_buffer bytes = {0};
    int error = 0;
    *ret_wanted = page->actor.length == 0 && page->event_type.length == 0;
    for (uint32_t i = 0; error == 0 && !*ret_wanted && i < item->writer_count; i++) {
        const struct gs_conflict_writer *writer = &item->writers[i];
        struct gs_past_record *record = NULL;
        uint64_t position = 0;
        bytes.length = 0;
        error = writer->seq == 0
                    ? GS_ENOTFOUND
                    : reader->methods->origin_record(reader, &writer->origin, writer->seq, &bytes, &position);
        error = error == 0 ? gs_past_records_get(&page->look.past, &page->records, position, &record, problem) : error;
        if (error == 0 && writer->seq >= record->head.first_seq && writer->seq <= gs_batch_last_seq(&record->head)) {
            *ret_wanted = is_by(page, &record->events[writer->seq - record->head.first_seq]);
        }
        error = error == GS_ENOTFOUND ? 0 : error;
    }
    gs_buffer_close(&bytes);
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

/* One question to the core. Who may see only some aggregates, or looks for a writer, needs more of them for a page. */
static int ask(struct gs_request *request, struct page *page, struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_command *command = gs_command_new(GS_COMMAND_CONFLICTS);
    if (command == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    command->request.conflicts.type = page->type; /* in the request's arena, which outlives the command */
    command->request.conflicts.id = page->id;
    command->request.conflicts.before = page->last != 0 ? page->last : page->before;
    command->request.conflicts.from_ms = gs_query_time(request, "from", 0);
    command->request.conflicts.to_ms = gs_query_time(request, "to", UINT64_MAX);
    bool passes_over = request->principal->limited || page->actor.length > 0 || page->event_type.length > 0;
    command->request.conflicts.limit = passes_over ? GS_LEDGER_PAGE_MAX : page->limit;
    gs_gateway_call(request->service->gateway, command);
    int error = gs_command_fault(command, fault);
    if (error == 0) {
        error = write_items(request, command, page, out, &fault->problem);
        error = error != 0 && fault->problem.code == 0 ? gs_fault_set(fault, error) : error;
    }
    gs_command_free(command);
    return error;
}

static int answer(struct gs_request *request, struct page *page, struct gs_response *response, struct gs_fault *fault) {
    struct gs_buffer *out = &response->body;
    int error = 0;
    page->limit = (uint32_t)gs_query_uint(request, "limit");
    page->before = gs_query_uint(request, "cursor");
    page->actor = gs_query_text(request, "actor");
    page->event_type = gs_query_text(request, "eventType");
    bool names = page->actor.length > 0 || page->event_type.length > 0;
    if (names && !gs_principal_has(request->principal, GS_SCOPE_EVENTS_READ)) { /* who wrote what is history */
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, page->actor.length > 0 ? "actor" : "eventType",
                              "also requires the scope events:read");
    }
    if (names) {
        error = gs_look_open(request, &page->look, fault);
    }
    gs_json_object(out, NULL);
    gs_json_array(out, "conflicts");
    do { /* as often as there are pages in the ledger, at most */
        error = error == 0 ? ask(request, page, out, fault) : error;
    } while (error == 0 && page->more && page->count < page->limit);
    gs_past_records_close(&page->records);
    gs_look_close(&page->look);
    if (error != 0) {
        return error;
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

int gs_handle_list_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page page = {.type = gs_query_text(request, "type")};
    return answer(request, &page, response, fault);
}

int gs_handle_get_state_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page page = {0};
    int error = gs_request_aggregate(request, &page.type, &page.id, fault);
    error = error != 0 ? error : answer(request, &page, response, fault);
    if (error == 0 && page.count == 0 &&
        gs_look_volatile(request, page.type, page.id, GS_ENOTFOUND, fault) == GS_EVOLATILE) {
        return GS_EVOLATILE;
    }
    return error;
}
