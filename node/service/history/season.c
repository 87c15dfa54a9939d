#include "node/service/history/season.h"

#include "node/history/seasons.h"
#include "node/model/erasure.h"
#include "node/runtime/gateway/news.h"
#include "node/runtime/gateway/renames.h"
#include "node/service/history/look.h"
#include "node/service/history/state_past.h"
#include "node/service/request/query.h"
#include "node/service/state/entries.h"

#include <globalstate/expiry.h>
#include <globalstate/json_document.h>
#include <globalstate/seasons.h>

struct reading {
    struct gs_season_read read;
    struct gs_season season;
    struct gs_schema renames;
    struct gs_entries_query query;
    /* These members belong to the running step. */
    struct gs_response *response;
    struct gs_problem *problem;
};

static int write_entries(void *context, const struct gs_past_state *state, bool is_final) {
    const struct reading *reading = context;
    struct gs_buffer *out = &reading->response->body;
    if (state->version == 0) {
        return gs_problem_set(reading->problem, GS_ENOTFOUND, NULL, "the aggregate did not exist at that point");
    }
    if (gs_aggregate_is_erased(state->aggregate)) {
        return gs_erasure_reject(reading->read.type, reading->read.id, reading->problem);
    }
    /* Like a deletion, an announced expiry empties only the current season. */
    const bool is_hidden =
        state->later.count == 0 && gs_aggregate_exists(state->aggregate) && !gs_aggregate_is_visible(state->aggregate);
    struct gs_aggregate *empty = is_hidden ? gs_aggregate_new(NULL) : NULL;
    int error = gs_aggregate_write_entries(is_hidden ? empty : state->aggregate, &reading->renames,
                                           &reading->query.path, &reading->query.wanted, out, reading->problem);
    gs_aggregate_free(empty);
    if (error != 0) {
        return error;
    }
    gs_json_bool(out, "final", is_final);
    gs_json_end_object(out);
    reading->response->status = 200;
    return 0;
}

static struct reading *begin_step(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_history_pool *pool = gs_gateway_history(request->service->gateway);
    struct reading *reading = request->state;
    reading->read.generation = pool != NULL ? gs_history_generation(pool) : 0;
    reading->read.strike_epoch = gs_news_strike_epoch(gs_gateway_news(request->service->gateway));
    reading->response = response;
    reading->problem = &fault->problem;
    return reading;
}

static int read_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_season_read *read = &begin_step(request, response, fault)->read;
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    if (error == 0) {
        read->generation = look.past.reader->generation;
        error = gs_seasons_read(request->service->seasons, &look.past, read, &fault->problem);
    }
    if (error == GS_EGONE) {
        error = gs_look_gone(&look, read->type, read->id, fault);
    }
    gs_look_close(&look);
    return error;
}

static int read_query(struct gs_request *request, struct reading *reading, struct gs_fault *fault) {
    int error = gs_entries_query_read(request, &reading->query, fault);
    if (error != 0) {
        return error;
    }
    if (gs_state_past_wanted(request)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "season", "cannot be combined with at or atVersion");
    }
    reading->season = (struct gs_season){
        .schema = &reading->renames, .path = reading->query.path, .number = (uint32_t)gs_query_uint(request, "season")};
    reading->read = (struct gs_season_read){.type = request->target.segments[1],
                                            .id = request->target.segments[2],
                                            .season = &reading->season,
                                            .use = write_entries,
                                            .context = reading};
    reading->query.wanted.has_season = true;
    reading->query.wanted.season = reading->season.number;
    reading->query.wanted.stays_open = true;
    gs_rename_table_find(gs_gateway_renames(request->service->gateway), reading->read.type, &request->arena,
                         &reading->renames);
    return 0;
}

int gs_season_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct reading *reading = gs_step_state(request, sizeof *reading, NULL);
    int error = read_query(request, reading, fault);
    if (error != 0) {
        return error;
    }
    const struct gs_season_read *read = &begin_step(request, response, fault)->read;
    error = gs_seasons_read_final(request->service->seasons, gs_gateway_erased(request->service->gateway), read);
    if (error != GS_EBUSY) {
        return error;
    }
    gs_catch_volatile(request, read->type, read->id);
    return gs_await_look(request, read_log);
}
