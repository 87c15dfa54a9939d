/* Lists the violations that were found after regions merged their events (node/verdicts). Each is an aggregate whose id
 * sorts by time. */
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/core/rules/rules.h"
#include "node/history/past.h"
#include "node/model/actor.h"
#include "node/service/request/view.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>

enum { SCANNED_AT_ONCE = 1000, SCANNED_MAX = 100000 };

struct page {
    struct gs_request *request;
    struct gs_buffer *out;
    uint64_t shown, limit;
    uint32_t examined;
    struct gs_slice last; /* the name of the last aggregate that was looked at, in the request's arena */
    bool more;
};

/* A violation names only the region, whereas the event may name an earlier incarnation, as in "eu-west~1a2b". */
static bool fits_region(const struct gs_request *request, struct gs_slice violation) {
    struct gs_slice rest = gs_query_text(request, "region");
    struct gs_slice region = {0};
    return rest.length == 0 ||
           (gs_slice_next(&rest, '~', &region) && gs_slice_compare(region, gs_map_text(violation, "region")) == 0);
}

static bool fits(const struct gs_request *request, struct gs_slice violation) {
    static const char *const members[][2] = {{"type", "aggregateType"}, {"id", "aggregateId"}};
    const struct gs_slice actor = gs_query_text(request, "actor");
    struct gs_slice type = gs_map_text(violation, "aggregateType");
    bool shown = gs_principal_covers(request->principal, type, gs_map_text(violation, "aggregateId")) &&
                 fits_region(request, violation) &&
                 (actor.length == 0 || gs_actor_has_name(gs_map_text(violation, "actor"), actor));
    for (size_t i = 0; i < sizeof members / sizeof members[0] && shown; i++) {
        struct gs_slice wanted = gs_query_text(request, members[i][0]);
        shown = wanted.length == 0 || gs_slice_compare(wanted, gs_map_text(violation, members[i][1])) == 0;
    }
    return shown;
}

static int show_items(struct page *page, const struct gs_list_result *list, struct gs_buffer *value) {
    for (uint32_t i = 0; i < list->view_count; i++) {
        struct gs_slice json = list->views[i]->json;
        value->length = 0;
        if (gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX + 8, value, NULL) != 0) {
            return GS_ENOMEM;
        }
        struct gs_slice item = gs_slice_make(value->bytes, value->length);
        struct gs_slice violation = gs_rules_entry(item, "violation");
        bool wanted = violation.length > 0 && fits(page->request, violation);
        if (wanted && page->shown == page->limit) {
            page->more = true;
            return 0;
        }
        if (wanted) {
            gs_json_value(page->out, NULL, violation);
            page->shown++;
        }
        struct gs_slice id = gs_view_id(list->views[i]);
        page->last = gs_text_copy(&page->request->arena, id);
        page->examined++;
    }
    return 0;
}

static int take_items(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = request->state;
    const struct gs_list_result *list = &gs_step_result(request)->result.list;
    struct gs_buffer value = {0};
    const int error = show_items(page, list, &value);
    gs_buffer_close(&value);
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    const bool end = list->next.length == 0;
    if (!end && !page->more && page->examined < SCANNED_MAX) {
        return gs_await_views(request, GS_VIOLATION_TYPE, page->last, SCANNED_AT_ONCE, take_items);
    }
    gs_json_end_array(page->out);
    if (page->more || !end) {
        gs_json_slice(page->out, "next", page->last);
    } else {
        gs_json_null(page->out, "next");
    }
    gs_json_end_object(page->out);
    response->status = 200;
    return 0;
}

/* Returns where a page begins: after its cursor, or before the first violation at a given time. */
static struct gs_slice begin_after(struct gs_request *request) {
    struct gs_slice cursor = gs_query_text(request, "cursor");
    struct gs_slice since = gs_query_text(request, "since");
    uint64_t ms = 0;
    if (cursor.length > 0 || since.length == 0 || gs_time_parse(since, &ms) != 0) {
        return cursor;
    }
    char text[24];
    snprintf(text, sizeof text, "%013llu", (unsigned long long)ms);
    struct gs_slice name = gs_text_slice(text);
    return gs_text_copy(&request->arena, name);
}

int gs_handle_list_violations(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct page *page = gs_step_state(request, sizeof *page, NULL);
    *page = (struct page){.request = request, .out = &response->body, .limit = gs_query_uint(request, "limit")};
    page->last = begin_after(request);
    gs_json_object(page->out, NULL);
    gs_json_array(page->out, "items");
    return gs_await_views(request, GS_VIOLATION_TYPE, page->last, SCANNED_AT_ONCE, take_items);
}
