/* GET /state/{type}/{id}/export: everything that this region has about one aggregate.
 *
 * A page continues each of four lists: events, conflicts, violations and audit entries. The first page also has the
 * state and the timers. The cursor has one position for each list. An empty position means that the list has ended. */
#include "node/service/actions/timers.h"
#include "node/service/handlers.h"
#include "node/service/history/erasure.h"
#include "node/service/history/look.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"

#include "node/core/rules/rules.h"
#include "node/core/state/ledger.h"
#include "node/history/index_check.h"
#include "node/history/locate.h"
#include "node/model/render/render.h"
#include "node/service/access/audit_filter.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum {
    EVENT_BYTES_MAX = 4 * GS_LOOK_BODY_MAX, /* of the events on one page */
    ENTRIES_AT_ONCE = 128,
    VIOLATIONS_AT_ONCE = 1000,
    VIOLATIONS_SCANNED_MAX = 100000
};

/* The numbered lists. The audit log has one for each route prefix that names an aggregate. */
enum { EVENTS, CONFLICTS, AUDIT_OF_STATE, AUDIT_OF_EVENTS, NUMBERED };

struct exporting {
    struct gs_slice type, id;
    bool is_first_page;
    struct {
        bool ended;
        uint64_t at; /* the last version that was returned, or the number to continue before; 0: the beginning */
    } lists[NUMBERED];
    bool violations_ended;
    struct gs_slice violation; /* the id of the last record that was scanned; in `violation_id`, or in the request */
    uint8_t violation_id[GS_ID_BYTES_MAX];
    uint32_t violations_scanned;
};

/* The OpenAPI document has validated the form: four numbers or empty strings, then "v" and an id, or nothing. */
static void read_cursor(const struct gs_request *request, struct exporting *exporting) {
    struct gs_slice rest = gs_query_text(request, "cursor");
    exporting->is_first_page = rest.length == 0;
    for (int i = 0; !exporting->is_first_page && i < NUMBERED; i++) {
        size_t length = (size_t)((const uint8_t *)memchr(rest.bytes, '_', rest.length) - rest.bytes);
        exporting->lists[i].ended = !gs_digits_parse(gs_slice_make(rest.bytes, length), &exporting->lists[i].at);
        rest = gs_slice_make(rest.bytes + length + 1, rest.length - length - 1);
    }
    exporting->violations_ended = !exporting->is_first_page && rest.length == 0;
    if (rest.length > 0) {
        exporting->violation = gs_slice_make(rest.bytes + 1, rest.length - 1);
    }
}

static void write_cursor(const struct exporting *exporting, struct gs_buffer *out) {
    bool ended = exporting->violations_ended;
    for (int i = 0; i < NUMBERED; i++) {
        ended = ended && exporting->lists[i].ended;
    }
    if (ended) {
        gs_json_null(out, "next");
        return;
    }
    gs_json_open_text(out, "next");
    for (int i = 0; i < NUMBERED; i++) {
        if (!exporting->lists[i].ended) {
            gs_buffer_number(out, exporting->lists[i].at);
        }
        gs_buffer_byte(out, '_');
    }
    if (!exporting->violations_ended) {
        gs_buffer_byte(out, 'v');
        gs_buffer_append(out, exporting->violation.bytes, exporting->violation.length);
    }
    gs_json_close_text(out);
}

/* --- events and audit entries, which are on disk --- */

static int write_events(const struct gs_request *request, const struct gs_past *past, struct gs_buffer *out,
                        struct gs_problem *problem) {
    struct exporting *exporting = request->state;
    const struct gs_past_filter filter = gs_look_filter(request);
    struct gs_event_cursor cursor = {.past = past, .problem = problem};
    uint64_t *last = &exporting->lists[EVENTS].at;
    const size_t end = out->length + EVENT_BYTES_MAX;
    struct gs_history_range range = {.first = *last + 1};
    struct gs_versions versions;
    int error = gs_index_check(past, exporting->type, exporting->id);
    error =
        error != 0 ? error : past->reader->methods->version(past->reader, exporting->type, exporting->id, &range.last);
    bool ended = *last >= range.last;
    gs_versions_begin(&versions, past->reader, exporting->type, exporting->id, range, ENTRIES_AT_ONCE);
    for (uint64_t room = gs_query_uint(request, "limit"); !ended && room > 0 && out->length < end; room--) {
        const struct gs_history_entry *entry = gs_versions_next(&versions, &error);
        if (entry != NULL) {
            error = gs_event_cursor_visit(&cursor, exporting->type, exporting->id, entry);
            error = error != 0 ? error : gs_event_cursor_write(&cursor, &filter, out, NULL);
            *last = entry->version;
        }
        ended = entry == NULL || *last >= range.last;
    }
    exporting->lists[EVENTS].ended = ended;
    gs_event_cursor_close(&cursor);
    return error;
}

static int write_audit(const struct gs_request *request, int list, const char *route, struct gs_buffer *out) {
    struct exporting *exporting = request->state;
    char path[sizeof "/events/" + (size_t)2 * GS_ID_BYTES_MAX + 1];
    (void)snprintf(path, sizeof path, "/%s/%.*s/%.*s", route, (int)exporting->type.length,
                   (const char *)exporting->type.bytes, (int)exporting->id.length, (const char *)exporting->id.bytes);
    const struct gs_audit_query query = {.kind = -1,
                                         .target = gs_slice_make(path, strcspn(path, ":")),
                                         .path = gs_text_slice(path),
                                         .until_ms = UINT64_MAX,
                                         .before = exporting->lists[list].at,
                                         .limit = GS_AUDIT_PAGE_MAX};
    if (exporting->lists[list].ended || request->service->audit == NULL) {
        exporting->lists[list].ended = true;
        return 0;
    }
    struct gs_buffer entries = {0};
    int error = gs_audit_query_covered(request->service, request->principal, &query, false, &entries,
                                       &exporting->lists[list].at);
    exporting->lists[list].ended = exporting->lists[list].at == 0;
    struct gs_json_walk walk = gs_json_walk_into(gs_slice_make(entries.bytes, error == 0 ? entries.length : 0));
    while (gs_json_walk_next(&walk)) {
        gs_json_raw(out, NULL, gs_json_walk_value(&walk));
    }
    gs_buffer_close(&entries);
    return error;
}

/* A disk step, and the last one. */
static int read_disk(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct exporting *exporting = request->state;
    struct gs_buffer *out = &response->body;
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    gs_json_array(out, "events");
    if (error == 0 && !exporting->lists[EVENTS].ended) {
        error = write_events(request, &look.past, out, &fault->problem);
    }
    gs_json_end_array(out);
    gs_look_close(&look);
    gs_json_array(out, "audit");
    error = error != 0 ? error : write_audit(request, AUDIT_OF_STATE, "state", out);
    error = error != 0 ? error : write_audit(request, AUDIT_OF_EVENTS, "events", out);
    gs_json_end_array(out);
    write_cursor(exporting, out);
    gs_json_end_object(out);
    response->status = 200;
    if (error != 0) {
        return fault->problem.code != 0 ? error : gs_fault_set(fault, error);
    }
    return gs_request_check_erased(request, fault);
}

/* --- violations --- */

static int scan_violations(struct exporting *exporting, const struct gs_list_result *list, struct gs_buffer *out) {
    struct gs_buffer value = {0};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < list->view_count; i++) {
        struct gs_slice json = list->views[i]->json;
        struct gs_slice id = gs_view_id(list->views[i]);
        value.length = 0;
        error = gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX + 8, &value, NULL);
        struct gs_slice record =
            error == 0 ? gs_rules_entry(gs_slice_make(value.bytes, value.length), "violation") : (struct gs_slice){0};
        if (record.length > 0 && gs_slice_compare(gs_map_text(record, "aggregateType"), exporting->type) == 0 &&
            gs_slice_compare(gs_map_text(record, "aggregateId"), exporting->id) == 0) {
            gs_json_value(out, NULL, record);
        }
        exporting->violation = gs_slice_make(memcpy(exporting->violation_id, id.bytes, id.length), id.length);
        exporting->violations_scanned++;
    }
    exporting->violations_ended = list->next.length == 0;
    gs_buffer_close(&value);
    return error;
}

static int ask_violations(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_violations(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const int error = scan_violations(request->state, &gs_step_result(request)->result.list, &response->body);
    return error != 0 ? gs_fault_set(fault, GS_ENOMEM) : gs_step_then(request, ask_violations);
}

static int ask_violations(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    const struct exporting *exporting = request->state;
    if (exporting->violations_ended || exporting->violations_scanned >= VIOLATIONS_SCANNED_MAX ||
        response->body.length > EVENT_BYTES_MAX) {
        gs_json_end_array(&response->body);
        return gs_await_look(request, read_disk);
    }
    return gs_await_views(request, GS_VIOLATION_TYPE, exporting->violation, VIOLATIONS_AT_ONCE, take_violations);
}

/* --- state and conflicts --- */

static int end_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    gs_json_end_array(&response->body);
    gs_json_array(&response->body, "violations");
    return ask_violations(request, response, fault);
}

static int take_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct exporting *exporting = request->state;
    const struct gs_conflicts_result *page = &gs_step_result(request)->result.conflicts;
    for (uint32_t i = 0; i < page->count; i++) {
        gs_render_conflict(&page->items[i], page, &response->body);
        exporting->lists[CONFLICTS].at = page->items[i].number;
    }
    exporting->lists[CONFLICTS].ended = !page->has_more;
    return end_conflicts(request, response, fault);
}

static int ask_conflicts(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct exporting *exporting = request->state;
    gs_json_array(&response->body, "conflicts");
    if (exporting->lists[CONFLICTS].ended) {
        return end_conflicts(request, response, fault);
    }
    struct gs_command *command = gs_step_command(request, GS_COMMAND_CONFLICTS);
    command->request.conflicts = (struct gs_conflicts_request){.type = exporting->type,
                                                               .id = exporting->id,
                                                               .before = exporting->lists[CONFLICTS].at,
                                                               .limit = GS_LEDGER_PAGE_MAX};
    return gs_await_success(request, command, take_conflicts);
}

static int write_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct exporting *exporting = request->state;
    const struct gs_view *view = request->view;
    if (!view->exists && view->version == 0) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "%.*s/%.*s was never written",
                              (int)exporting->type.length, (const char *)exporting->type.bytes,
                              (int)exporting->id.length, (const char *)exporting->id.bytes);
    }
    gs_json_uint(&response->body, "version", view->version);
    gs_json_raw(&response->body, "state", view->exists ? gs_json_member(view->json, "state") : (struct gs_slice){0});
    const struct gs_timers_request own = {.type = exporting->type, .id = exporting->id};
    return gs_await_timer_export(request, own, ask_conflicts);
}

int gs_handle_export_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct exporting *exporting = gs_step_state(request, sizeof *exporting, NULL);
    int error = gs_request_aggregate(request, &exporting->type, &exporting->id, fault);
    if (error != 0) {
        return error;
    }
    read_cursor(request, exporting);
    gs_json_object(&response->body, NULL);
    gs_json_slice(&response->body, "aggregateType", exporting->type);
    gs_json_slice(&response->body, "aggregateId", exporting->id);
    gs_json_text(&response->body, "region", request->service->region);
    return exporting->is_first_page ? gs_await_view(request, exporting->type, exporting->id, NULL, write_state)
                                    : ask_conflicts(request, response, fault);
}
