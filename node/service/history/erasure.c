/* Erases one aggregate in all regions (node/model/erasure.h), reports this region's progress, and lists erasures. */
#include "node/service/history/erasure.h"

#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/writing.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/model/erasure.h"
#include "node/model/ownership.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

enum { BODY_DEPTH_MAX = 4, LIST_PAGE = 1000, LIST_SCANNED_MAX = 100000 };

int gs_request_check_erased(const struct gs_request *request, struct gs_fault *fault) {
    struct gs_slice type = request->target.segments[1];
    struct gs_slice id = request->target.segments[2];
    return gs_erased_has(gs_gateway_erased(request->service->gateway), type, id)
               ? gs_erasure_reject(type, id, &fault->problem)
               : 0;
}

int gs_route_check_erased(const struct gs_request *request, struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    bool is_checked = route->patterns == GS_PATTERNS_AGGREGATE && route->handle != gs_handle_erase_state &&
                      route->handle != gs_handle_get_erasure &&
                      (request->principal == NULL || !request->principal->player);
    return is_checked ? gs_request_check_erased(request, fault) : 0;
}

/* Reads the record in a view of gs.erasure/ID. The result borrows from `value`. GS_ENOTFOUND or GS_ENOMEM. */
static int read_record(const struct gs_view *view, struct gs_buffer *value, struct gs_erasure_record *ret_record) {
    value->length = 0;
    if (view->json.length == 0) { /* a foreign aggregate's record has a document, although `exists` is false */
        return GS_ENOTFOUND;
    }
    if (gs_json_parse((const char *)view->json.bytes, view->json.length, GS_VALUE_DEPTH_MAX + 8, value, NULL) != 0) {
        return GS_ENOMEM;
    }
    struct gs_slice state = gs_map_get(gs_slice_make(value->bytes, value->length), "state");
    return gs_erasure_read_state(state, ret_record) == 0 ? 0 : GS_ENOTFOUND;
}

/* Appends the members of a decision. `at_ms` is 0 if its event has not arrived. */
static void write_record(const struct gs_erasure_record *record, struct gs_buffer *out) {
    gs_json_slice(out, "aggregateType", record->type);
    gs_json_slice(out, "aggregateId", record->id);
    if (record->at_ms != 0) {
        gs_json_slice(out, "reason", record->reason);
        gs_json_slice(out, "erasedBy", record->by);
        gs_json_time(out, "erasedAt", record->at_ms);
    }
}

/* Begins the response object with the decision in request->view. */
static int begin_response(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_erasure_record record = {.type = request->target.segments[1], .id = request->target.segments[2]};
    struct gs_buffer value = {0};
    int error = read_record(request->view, &value, &record);
    response->status = 200;
    gs_json_object(&response->body, NULL);
    write_record(&record, &response->body);
    if (gs_gateway_is_successor(request->service->gateway)) {
        gs_json_bool(&response->body, "needsAllShards", true);
    }
    gs_buffer_close(&value);
    return error == GS_ENOMEM ? gs_fault_set(fault, error) : 0;
}

static int await_record(struct gs_request *request, gs_step_fn next) {
    char *id = gs_arena_alloc(&request->arena, GS_ERASURE_ID_SIZE);
    return gs_await_view(request, gs_text_slice(GS_ERASURE_TYPE),
                         gs_erasure_id(request->target.segments[1], request->target.segments[2], id), NULL, next);
}

/* --- POST /state/{type}/{id}/erase --- */

int gs_erasure_read_reason(struct gs_request *request, struct gs_slice *ret_reason, struct gs_fault *fault) {
    static const char *const names[] = {"reason"};
    struct gs_slice value = {0};
    const int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &request->arena, names, 1, &value, fault);
    if (error != 0) {
        return error;
    }
    *ret_reason = gs_item_text(value);
    if (ret_reason->length == 0 || ret_reason->length > GS_ERASURE_REASON_MAX) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "/reason",
                              "must be a string of 1 to %d bytes, as in {\"reason\":\"ticket 4711\"}",
                              GS_ERASURE_REASON_MAX);
    }
    return 0;
}

static int answer_decision(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    int error = begin_response(request, response, fault);
    gs_json_end_object(&response->body);
    return error;
}

/* The response has the recorded decision, which is an earlier one if the aggregate was erased before. */
static int after_erasing(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    int error = gs_write_result_fault(request, &gs_step_result(request)->result.write.items[0], fault);
    return error != 0 ? error : await_record(request, answer_decision);
}

static int write_erasure(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    gs_erasure_write(request->state, &command->arena, write);
    command->request.write.writes = write;
    command->request.write.count = 1;
    return gs_await_write(request, command, after_erasing);
}

/* A disk step. A new event makes every region repeat the removal. */
static int check_removal(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct gs_erasure_record *record = request->state;
    struct gs_erasure_progress progress = {};
    /* A repeated request succeeds without the history. The progress then still asks for another one. */
    (void)gs_request_erasure_progress(request, record->type, record->id, &progress, &(struct gs_fault){});
    record->is_repeated = progress.needs_repeat;
    return gs_step_then(request, write_erasure);
}

int gs_handle_erase_state(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_erasure_record *record = gs_step_state(request, sizeof *record, NULL);
    *record = (struct gs_erasure_record){.by = request->principal->subject, .at_ms = gs_wall_ms()};
    int error = gs_request_aggregate(request, &record->type, &record->id, fault);
    error = error != 0 ? error : gs_erasure_read_reason(request, &record->reason, fault);
    if (error != 0) {
        return error;
    }
    return gs_erased_has(gs_gateway_erased(request->service->gateway), record->type, record->id) &&
                   gs_gateway_history(request->service->gateway) != NULL
               ? gs_await_disk(request, check_removal)
               : write_erasure(request, response, fault);
}

/* --- GET /state/{type}/{id}/erase --- */

/* The core has no entry for a foreign aggregate, whose removal waits for nothing. */
static void write_wait(const struct gs_command *command, struct gs_buffer *out) {
    const struct gs_stability_result *result = &command->result.stability;
    if (command->error == 0 && result->erasure_wait != GS_ERASURE_AWAITS_NOTHING) {
        gs_json_text(out, "waitsFor", result->erasure_wait == GS_ERASURE_AWAITS_REGION ? "second_region" : "snapshot");
        gs_json_array(out, "awaitedRegions");
        for (uint32_t i = 0; i < result->holder_count; i++) {
            gs_json_text(out, NULL, result->holders[i].region.text);
        }
        gs_json_end_array(out);
    }
}

int gs_request_erasure_progress(const struct gs_request *request, struct gs_slice type, struct gs_slice id,
                                struct gs_erasure_progress *ret_progress, struct gs_fault *fault) {
    const struct gs_erased_state state = {
        .type = type, .id = id, .is_foreign = gs_is_foreign(request->service->shard, type, id)};
    const int error = gs_erasure_progress_read(gs_gateway_history(request->service->gateway), &state, ret_progress);
    return error != 0 ? gs_fault_set(fault, error) : 0;
}

/* A disk step. */
static int answer_progress(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_look look = {0};
    struct gs_erasure_progress progress;
    int error = gs_look_open(request, &look, fault);
    gs_look_close(&look);
    error = error != 0 ? error
                       : gs_request_erasure_progress(request, request->target.segments[1], request->target.segments[2],
                                                     &progress, fault);
    if (error != 0) {
        return error;
    }
    error = begin_response(request, response, fault);
    gs_json_text(&response->body, "region", request->service->region);
    gs_json_text(&response->body, "status", gs_erasure_progress_status(&progress));
    if (!progress.is_finished) {
        write_wait(*(struct gs_command **)request->state, &response->body);
    }
    gs_json_uint(&response->body, "eventsLeftOnDisk", progress.events);
    gs_json_uint(&response->body, "unsealedEvents", progress.unsealed_events);
    if (progress.unsealed_events > 0) {
        gs_json_format(&response->body, "detail", "%s%s", GS_UNSEALED_DETAIL,
                       progress.needs_repeat ? "; repeat this erasure of an earlier release to blank their SQL rows"
                                             : "");
    }
    gs_json_end_object(&response->body);
    return error;
}

static int await_progress(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_look(request, answer_progress);
}

static int await_hold(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_STABILITY);
    (void)response, (void)fault;
    *(struct gs_command **)gs_step_state(request, sizeof(struct gs_command *), NULL) = command;
    command->request.stability.key = (struct gs_read_key){.aggregate_type = request->target.segments[1],
                                                          .aggregate_id = request->target.segments[2]};
    return gs_await_command(request, command, await_progress);
}

int gs_handle_get_erasure(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice type;
    struct gs_slice id;
    (void)response;
    int error = gs_request_aggregate(request, &type, &id, fault);
    if (error == 0 && !gs_erased_has(gs_gateway_erased(request->service->gateway), type, id)) {
        error = gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "this region has received no erasure of %.*s/%.*s",
                               (int)type.length, (const char *)type.bytes, (int)id.length, (const char *)id.bytes);
    }
    return error != 0 ? error : await_record(request, await_hold);
}

/* --- GET /erasures --- */

struct listing {
    uint64_t shown, scanned;
    struct gs_slice last; /* the id of the last record that was scanned; in `id`, or in the request */
    uint8_t id[GS_ERASURE_ID_SIZE];
    bool is_full;
};

static bool is_wanted(const struct gs_request *request, const struct gs_erasure_record *record) {
    struct gs_slice type = gs_query_text(request, "type");
    return gs_principal_covers(request->principal, record->type, record->id) &&
           record->at_ms >= gs_query_time(request, "since", 0) &&
           (type.length == 0 || gs_slice_compare(type, record->type) == 0);
}

static int write_items(struct gs_request *request, const struct gs_list_result *list, struct gs_buffer *out) {
    struct listing *listing = request->state;
    struct gs_buffer value = {0};
    int error = 0;
    for (uint32_t i = 0; error != GS_ENOMEM && i < list->view_count; i++) {
        struct gs_erasure_record record;
        error = read_record(list->views[i], &value, &record);
        if (error == 0 && is_wanted(request, &record)) {
            listing->is_full = listing->shown++ == gs_query_uint(request, "limit");
            if (listing->is_full) {
                break;
            }
            gs_json_object(out, NULL);
            write_record(&record, out);
            gs_json_end_object(out);
        }
        struct gs_slice id = gs_view_id(list->views[i]);
        listing->last = gs_slice_make(memcpy(listing->id, id.bytes, id.length), id.length);
        listing->scanned++;
    }
    gs_buffer_close(&value);
    return error == GS_ENOMEM ? error : 0;
}

static int take_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct listing *listing = request->state;
    const struct gs_list_result *page = &gs_step_result(request)->result.list;
    if (write_items(request, page, &response->body) != 0) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    const bool more = listing->is_full || page->next.length > 0;
    if (more && !listing->is_full && listing->scanned < LIST_SCANNED_MAX) {
        return gs_await_views(request, GS_ERASURE_TYPE, listing->last, LIST_PAGE, take_page);
    }
    gs_json_end_array(&response->body);
    if (more) {
        gs_json_slice(&response->body, "next", listing->last);
    } else {
        gs_json_null(&response->body, "next");
    }
    gs_json_end_object(&response->body);
    response->status = 200;
    return 0;
}

int gs_handle_list_erasures(struct gs_request *request, struct gs_response *response, struct gs_fault *) {
    struct listing *listing = gs_step_state(request, sizeof *listing, NULL);
    listing->last = gs_query_text(request, "cursor");
    gs_json_object(&response->body, NULL);
    gs_json_array(&response->body, "items");
    return gs_await_views(request, GS_ERASURE_TYPE, listing->last, LIST_PAGE, take_page);
}
