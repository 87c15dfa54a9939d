/* GET /players/{player}/export: the exports of the player's aggregates, and then of the player's subject.
 *
 * The cursor is "KEY~CURSOR": the aggregate's "type/id", or nothing for the subject, and the cursor of that export. */
#include "node/base/items.h"
#include "node/service/handlers.h"
#include "node/service/history/holdings.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/subrequest.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

enum { PAGE_BYTES = 16 * 1024 * 1024 };

struct exporting {
    struct gs_holdings holdings;
    uint32_t next; /* the current holding; the subject follows the last one */
    struct gs_slice cursor;
    struct gs_buffer part;
};

static void close_exporting(void *state) {
    gs_buffer_close(&((struct exporting *)state)->part);
}

static int end_page(struct gs_response *response) {
    gs_json_end_object(&response->body);
    response->status = 200;
    return 0;
}

static int export_part(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_part(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct exporting *exporting = request->state;
    const struct gs_slice next = gs_json_string(gs_json_member(gs_contents_of(&exporting->part), "next"));
    gs_json_raw(&response->body, nullptr, gs_contents_of(&exporting->part));
    exporting->cursor = gs_slice_make(gs_arena_copy(&request->arena, next.bytes, next.length), next.length);
    exporting->next += next.length == 0;
    return gs_step_then(request, export_part);
}

static int export_part(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct exporting *exporting = request->state;
    const struct gs_holdings *holdings = &exporting->holdings;
    struct gs_buffer *out = &response->body;
    const struct gs_player_item *holding = nullptr;
    while (holding == nullptr && exporting->next < holdings->count) {
        holding = holdings->items[exporting->next];
        if (!holding->is_own || holding->is_erased || (!holding->exists && holding->version == 0)) {
            holding = nullptr;
            exporting->next++;
            exporting->cursor.length = 0;
        }
    }
    if (exporting->next > holdings->count) {
        gs_json_end_array(out);
        gs_json_null(out, "next");
        return end_page(response);
    }
    if (out->length > PAGE_BYTES) {
        const struct gs_slice key = holding != nullptr ? holding->entry.key : (struct gs_slice){};
        gs_json_end_array(out);
        gs_json_open_text(out, "next");
        gs_buffer_append(out, key.bytes, key.length);
        gs_buffer_byte(out, '~');
        gs_buffer_append(out, exporting->cursor.bytes, exporting->cursor.length);
        gs_json_close_text(out);
        return end_page(response);
    }
    struct gs_subrequest part = {
        gs_handle_export_subject, {holdings->subject}, .cursor = exporting->cursor, .limit = "1000"};
    if (holding != nullptr) {
        part =
            (struct gs_subrequest){gs_handle_export_state, {holding->type, holding->id}, .cursor = exporting->cursor};
    }
    return gs_await_subrequest(request, &part, &exporting->part, take_part);
}

static int begin_page(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct exporting *exporting = request->state;
    const struct gs_holdings *holdings = &exporting->holdings;
    struct gs_slice cursor = gs_query_text(request, "cursor");
    struct gs_slice key = {};
    int order = gs_slice_next(&cursor, '~', &key) ? -1 : 1;
    while (order < 0 && exporting->next < holdings->count) {
        order = key.length > 0 ? gs_slice_compare(holdings->items[exporting->next]->entry.key, key) : -1;
        exporting->next += order < 0;
    }
    exporting->cursor = order == 0 || key.length == 0 ? cursor : (struct gs_slice){};
    gs_json_object(&response->body, nullptr);
    gs_holdings_write(request, holdings, &response->body);
    gs_json_array(&response->body, "parts");
    return gs_step_then(request, export_part);
}

int gs_handle_export_player(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct exporting *exporting = gs_step_state(request, sizeof *exporting, close_exporting);
    return gs_await_holdings(request, &exporting->holdings, begin_page);
}
