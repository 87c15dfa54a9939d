/* GET /players/{player}/export: the exports of the player's aggregates, and then of the player's subject.
 *
 * The handlers of those exports run as steps of this request, each with its own route and target. The cursor is
 * "KEY~CURSOR": the aggregate's "type/id", or nothing for the subject, and the cursor of that export. */
#include "gossip/actor.h"
#include "node/base/items.h"
#include "node/service/handlers.h"
#include "node/service/history/holdings.h"
#include "node/service/request/json_walk.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/json_document.h>

enum { PAGE_BYTES = 16 * 1024 * 1024, PAGE_PARTS = 1000 };

struct exporting {
    struct gs_holdings holdings;
    const struct gs_route *route; /* the request's own route and target */
    struct gs_target target;
    uint32_t next; /* the current holding; the subject follows the last one */
    uint32_t part_count;
    struct gs_slice cursor;
    struct gs_buffer page; /* the response's body receives the current part */
};

static void close_exporting(void *state) {
    gs_buffer_close(&((struct exporting *)state)->page);
}

/* --- other players' data --- */

static bool is_by_player(struct gs_slice item) {
    return gs_actor_is_player(gs_json_string(gs_json_member(item, "actor"))) ||
           gs_actor_is_player(gs_json_string(gs_json_member(item, "subject"))) ||
           gs_is_player_id(gs_json_string(gs_json_member(item, "player"))) ||
           gs_is_player_id(gs_json_string(gs_json_member(gs_json_member(item, "metadata"), "player")));
}

static void write_anonymous(struct gs_slice event, struct gs_buffer *out) {
    gs_json_object(out, nullptr);
    for (struct gs_json_walk member = gs_json_walk_into(event); gs_json_walk_next(&member);) {
        const struct gs_slice name = gs_json_string(member.name);
        if (gs_slice_is(name, "actor")) {
            gs_json_text(out, "actor", "(a player)");
        } else if (gs_slice_is(name, "data")) {
            gs_json_null(out, "data");
        } else if (!gs_slice_is(name, "metadata") && !gs_slice_is(name, "timers")) {
            gs_json_key(out, name);
            gs_json_raw(out, nullptr, gs_json_walk_value(&member));
        }
    }
    gs_json_end_object(out);
}

/* An aggregate's export has the names, addresses and arguments of everybody who has used it. This omits those of all
 * players, because the subject's export has the player's own. */
static void write_without_players(struct gs_slice part, struct gs_buffer *out) {
    gs_json_object(out, nullptr);
    for (struct gs_json_walk member = gs_json_walk_into(part); gs_json_walk_next(&member);) {
        gs_json_key(out, gs_json_string(member.name));
        if (member.open.bytes[0] != '[') {
            gs_json_raw(out, nullptr, gs_json_walk_value(&member));
            continue;
        }
        gs_json_array(out, nullptr);
        for (struct gs_json_walk list = gs_json_walk_into(member.open); gs_json_walk_next(&list);) {
            const struct gs_slice item = gs_json_walk_value(&list);
            if (!is_by_player(item)) {
                gs_json_raw(out, nullptr, item);
            } else if (gs_json_member(item, "eventId").length > 0) {
                write_anonymous(item, out);
            }
        }
        gs_json_end_array(out);
    }
    gs_json_end_object(out);
}

/* --- the parts --- */

static int export_part(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int take_part(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct exporting *exporting = request->state;
    const struct gs_slice part = gs_contents_of(&response->body);
    const struct gs_slice next = gs_json_string(gs_json_member(part, "next"));
    if (exporting->next < exporting->holdings.count) {
        write_without_players(part, &exporting->page);
    } else {
        gs_json_raw(&exporting->page, nullptr, part);
    }
    exporting->cursor = gs_text_copy(&request->arena, next);
    exporting->next += next.length == 0;
    response->body.length = 0;
    return gs_step_then(request, export_part);
}

/* Only the query is validated, because this route's token may export everything. */
static int await_part(struct gs_request *request, gs_step_fn handle, struct gs_slice first, struct gs_slice second) {
    const struct exporting *exporting = request->state;
    for (request->route = gs_routes; request->route->handle != handle;) {
        request->route++;
    }
    request->target = (struct gs_target){
        .segment_count = 3,
        .segments = {exporting->target.segments[0], first, second},
        .parameter_count = exporting->cursor.length > 0 ? 2 : 1,
        .parameters = {{gs_text_slice("limit"), gs_text_slice("1000")}, {gs_text_slice("cursor"), exporting->cursor}}};
    gs_step_push(request, take_part);
    const int error = gs_query_check(request, &request->fault);
    return error != 0 ? error : gs_step_then(request, handle);
}

static bool has_export(const struct gs_player_item *holding) {
    return holding->is_own && !holding->is_erased && (holding->exists || holding->version > 0);
}

static int export_part(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct exporting *exporting = request->state;
    const struct gs_holdings *holdings = &exporting->holdings;
    struct gs_buffer *out = &exporting->page;
    for (; exporting->next < holdings->count && !has_export(holdings->items[exporting->next]); exporting->next++) {
        exporting->cursor.length = 0;
    }
    const struct gs_player_item *holding =
        exporting->next < holdings->count ? holdings->items[exporting->next] : &(struct gs_player_item){};
    const bool has_ended = exporting->next > holdings->count;
    if (!has_ended && out->length <= PAGE_BYTES && exporting->part_count++ < PAGE_PARTS) {
        return holding->is_own ? await_part(request, gs_handle_export_state, holding->type, holding->id)
                               : await_part(request, gs_handle_export_subject, holdings->subject, (struct gs_slice){});
    }
    gs_json_end_array(out);
    if (has_ended) {
        gs_json_null(out, "next");
    } else {
        gs_json_open_text(out, "next");
        gs_buffer_append(out, holding->entry.key.bytes, holding->entry.key.length);
        gs_buffer_byte(out, '~');
        gs_buffer_append(out, exporting->cursor.bytes, exporting->cursor.length);
        gs_json_close_text(out);
    }
    gs_json_end_object(out);
    gs_buffer_append(&response->body, out->bytes, out->length);
    response->status = 200;
    return 0;
}

static int restore_route(struct gs_request *request, struct gs_response *, struct gs_fault *fault) {
    const struct exporting *exporting = request->state;
    request->route = exporting->route;
    request->target = exporting->target;
    return fault->problem.code;
}

static int begin_page(struct gs_request *request, struct gs_response *, struct gs_fault *) {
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
    exporting->route = request->route;
    exporting->target = request->target;
    gs_json_object(&exporting->page, nullptr);
    gs_holdings_write(request, holdings, &exporting->page);
    gs_json_array(&exporting->page, "parts");
    gs_step_catch(request, restore_route);
    return gs_step_then(request, export_part);
}

int gs_handle_export_player(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct exporting *exporting = gs_step_state(request, sizeof *exporting, close_exporting);
    return gs_await_holdings(request, &exporting->holdings, begin_page);
}
