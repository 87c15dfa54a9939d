/* Serves `…/entries?path=/board&top=10`: the entries of a leaderboard, set, map, list or log (globalstate/entries.h).
 * The core reads them without rendering the whole aggregate. */
#ifndef GS_NODE_SERVICE_ENTRIES_H
#define GS_NODE_SERVICE_ENTRIES_H

#include "node/service/context.h"

#include <globalstate/entries.h>

/* The parsed query parameters of an `…/entries` request. The struct points into the request. */
struct gs_entries_query {
    struct gs_path path;
    struct gs_entries_wanted wanted;
};

/* Parses the query parameters of an `…/entries` request. On failure, returns GS_EINVAL with `fault` filled in. */
int gs_entries_query_read(struct gs_request *request, struct gs_entries_query *query, struct gs_fault *fault);

/* Appends the requested entries of a collection field to the response's body, as
 * {"total":50000,"entries":[…],"next":11}, and continues with `next`. request->view then describes the aggregate, but
 * has no state document. Nothing is appended if the aggregate does not exist. */
int gs_await_entries(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next);

#endif
