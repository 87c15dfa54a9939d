#include "node/service/history/state_past.h"

#include "node/core/rules/rules.h"
#include "node/history/expiry_outcome.h"
#include "node/model/erasure.h"
#include "node/runtime/gateway/renames.h"
#include "node/service/history/look.h"
#include "node/service/request/outline.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/entries.h"
#include "node/store/finder/finder.h"

#include <globalstate/expiry.h>
#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <string.h>

struct wanted {
    struct gs_slice type;
    struct gs_slice id;
    struct gs_past_point point;
    struct gs_slice as;   /* a region's name; empty: ours */
    struct gs_vector cut; /* what `as` had; owned */
    uint64_t cut_ms;
    struct gs_schema renames; /* of today: a past state has the names that clients use now */
    uint64_t outline;         /* 0: none is asked for */
    bool has_entries;         /* a page of a collection is asked for, and not the state */
    struct gs_entries_query entries;
};

bool gs_state_past_wanted(const struct gs_request *request) {
    return gs_query_text(request, "at").bytes != NULL || gs_query_text(request, "atVersion").bytes != NULL ||
           gs_query_text(request, "as").bytes != NULL;
}

static int read_wanted(const struct gs_request *request, struct wanted *wanted, struct gs_fault *fault) {
    bool by_time = gs_query_text(request, "at").bytes != NULL;
    bool by_version = gs_query_text(request, "atVersion").bytes != NULL;
    wanted->as = gs_query_text(request, "as");
    if (by_time == by_version) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "at", "one of at and atVersion is required%s",
                              by_time ? ", not both" : "");
    }
    if (by_version && wanted->as.bytes != NULL) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "as",
                              "requires at instead of atVersion, because each region numbers versions separately");
    }
    wanted->point.kind = by_version ? GS_POINT_VERSION : GS_POINT_TIME;
    wanted->point.version = gs_query_uint(request, "atVersion");
    wanted->outline = gs_query_uint(request, "outline");
    wanted->point.ms = gs_query_time(request, "at", 0);
    return 0;
}

/* Turns "as REGION at TIME" into a cut. A region that had written nothing by then had the empty cut, as far as anybody
 * can know. */
static int resolve_region(const struct gs_look *look, struct wanted *wanted, struct gs_fault *fault) {
    if (!gs_past_has_region(&look->past, wanted->as)) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, "as",
                              "this region has received no events from a region with this name");
    }
    int error =
        gs_past_region_cut(&look->past, wanted->as, wanted->point.ms, &wanted->cut, &wanted->cut_ms, &fault->problem);
    if (error == GS_EGONE) {
        return gs_look_gone(look, wanted->type, wanted->id, fault);
    }
    if (error != 0 && error != GS_ENOTFOUND) {
        return fault->problem.code != 0 ? error : gs_fault_set(fault, error);
    }
    wanted->point = (struct gs_past_point){.kind = GS_POINT_CUT, .ms = wanted->cut_ms, .cut = &wanted->cut};
    return 0;
}

/* Appends the member that names the point. True if no event can still arrive that belongs before it. */
static bool write_point(const struct gs_look *look, const struct wanted *wanted, struct gs_buffer *out) {
    if (wanted->point.kind == GS_POINT_VERSION) {
        gs_json_uint(out, "atVersion", wanted->point.version);
        return true;
    }
    gs_json_time(out, "at", wanted->point.ms);
    /* A cut is named by a batch that is here, and whose deps are: nothing can be missing from it. */
    return wanted->point.kind == GS_POINT_CUT || wanted->point.ms < look->final_ms;
}

static int write_entries(const struct gs_look *look, struct wanted *wanted, const struct gs_past_state *state,
                         struct gs_response *response, struct gs_fault *fault) {
    struct gs_buffer *out = &response->body;
    if (!gs_aggregate_is_visible(state->aggregate)) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "the aggregate did not exist at that point");
    }
    wanted->entries.wanted.stays_open = true;
    int error = gs_merges_write_entries(gs_past_merges(&look->past), state->aggregate, &wanted->renames,
                                        &wanted->entries.path, &wanted->entries.wanted, out, &fault->problem);
    if (error != 0) {
        return error;
    }
    bool final = write_point(look, wanted, out);
    gs_json_bool(out, "final", final);
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}

/* Appends the member "expired" if an expiry has ended the aggregate at that version. */
static int write_expired(const struct gs_look *look, const struct wanted *wanted, const struct gs_aggregate *state,
                         struct gs_buffer *out) {
    struct gs_expiry_outcome outcome = {0};
    const bool is_visible = gs_aggregate_is_visible(state) && !gs_aggregate_has_only_rights(state);
    int error =
        gs_expiry_outcome_find(&look->past, wanted->type, wanted->id, wanted->point.version, is_visible, &outcome);
    if (outcome.state != NULL) {
        gs_json_object(out, "expired");
        gs_json_name(out, "state");
        gs_schema_write_json(&wanted->renames, outcome.state, out);
        gs_json_bool(out, "final", outcome.deletion != 0);
        gs_json_end_object(out);
    }
    gs_aggregate_free(outcome.state);
    return error;
}

static int write_state(const struct gs_look *look, const struct wanted *wanted, const struct gs_past_state *state,
                       struct gs_response *response) {
    struct gs_buffer *out = &response->body;
    const struct gs_document document = {
        .type = wanted->type,
        .id = wanted->id,
        .version = state->version,
        .updated = state->updated,
        .region = look->past.region,
        .aggregate = state->aggregate,
        .schema = &wanted->renames,
    };
    gs_document_write_open(&document, gs_past_namer(&look->past), out);
    int error = 0;
    bool final = write_point(look, wanted, out);
    if (wanted->as.bytes != NULL) {
        gs_json_slice(out, "as", wanted->as);
    }
    if (wanted->outline > 0) {
        gs_outline_write_types(state->aggregate, &wanted->renames, wanted->outline, out);
    }
    if (wanted->point.kind == GS_POINT_VERSION) {
        error = write_expired(look, wanted, state->aggregate, out);
    }
    gs_json_bool(out, "exists", gs_aggregate_is_visible(state->aggregate));
    gs_json_bool(out, "final", final);
    gs_json_uint(out, "currentVersion", state->current);
    gs_json_end_object(out);
    response->status = 200;
    return error;
}

/* The aggregate may have been erased since the request arrived, or be the record of an erased aggregate's violation. */
static int check_erased(const struct gs_look *look, const struct wanted *wanted, const struct gs_aggregate *aggregate,
                        struct gs_fault *fault) {
    struct gs_buffer state = {0};
    if (gs_slice_is(wanted->type, GS_VIOLATION_TYPE)) {
        gs_aggregate_write_value(aggregate, &state);
    }
    int error = 0;
    struct gs_slice value = gs_map_get(gs_slice_make(state.bytes, state.length), "violation");
    if (gs_aggregate_is_erased(aggregate) || gs_past_quotes_erased(&look->past, wanted->type, value)) {
        error = gs_erasure_reject(wanted->type, wanted->id, &fault->problem);
    }
    gs_buffer_close(&state);
    return error;
}

/* An event with an early timestamp can arrive late. Without the search index, all later entries are examined. */
static void find_last_position(const struct gs_request *request, const struct gs_look *look,
                               struct gs_past_point *point) {
    struct gs_finder *finder = NULL;
    if (point->kind != GS_POINT_VERSION && gs_look_settle(request, look, &finder, &(struct gs_fault){}) == 0) {
        (void)gs_finder_next(finder, &(struct gs_finder_question){.to_ms = point->ms}, INT64_MAX, true,
                             &point->last_position);
    }
}

static int answer(const struct gs_request *request, const struct gs_look *look, struct wanted *wanted,
                  struct gs_response *response, struct gs_fault *fault) {
    struct gs_past_state state = {0};
    int error = wanted->as.bytes != NULL ? resolve_region(look, wanted, fault) : 0;
    if (error != 0) {
        return error;
    }
    find_last_position(request, look, &wanted->point);
    error = gs_past_rebuild(&look->past, wanted->type, wanted->id, &wanted->point, &state, &fault->problem);
    if (error == GS_ENOTFOUND) {
        return gs_problem_set(&fault->problem, error, "atVersion", "the aggregate has not reached this version");
    }
    if (error == GS_EGONE) {
        return gs_look_gone(look, wanted->type, wanted->id, fault);
    }
    if (error == 0 && state.version == 0) {
        gs_past_state_close(&state);
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "the aggregate did not exist at that point");
    }
    error = error != 0 ? error : check_erased(look, wanted, state.aggregate, fault);
    if (error == 0) {
        error = wanted->has_entries ? write_entries(look, wanted, &state, response, fault)
                                    : write_state(look, wanted, &state, response);
    }
    gs_past_state_close(&state);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static int read_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : answer(request, &look, request->state, response, fault);
    gs_look_close(&look);
    return error;
}

static void close_wanted(void *state) {
    gs_vector_close(&((struct wanted *)state)->cut);
}

static int begin(struct gs_request *request, bool has_entries, struct gs_fault *fault) {
    struct wanted *wanted = gs_step_state(request, sizeof *wanted, close_wanted);
    wanted->type = request->target.segments[1];
    wanted->id = request->target.segments[2];
    wanted->has_entries = has_entries;
    int error = has_entries ? gs_entries_query_read(request, &wanted->entries, fault) : 0;
    error = error != 0 ? error : read_wanted(request, wanted, fault);
    if (error == 0) {
        gs_rename_table_find(gs_gateway_renames(request->service->gateway), wanted->type, &request->arena,
                             &wanted->renames);
        gs_catch_volatile(request, wanted->type, wanted->id);
    }
    return error != 0 ? error : gs_await_look(request, read_log);
}

int gs_state_past_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return begin(request, false, fault);
}

int gs_entries_past_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return begin(request, true, fault);
}
