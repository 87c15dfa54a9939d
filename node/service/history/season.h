/* Serves GET /state/{type}/{id}/entries?season=N: the leaderboard at the end of that season, including late scores. */
#ifndef GS_NODE_SERVICE_HISTORY_SEASON_H
#define GS_NODE_SERVICE_HISTORY_SEASON_H

#include "node/service/context.h"

/* A step (gs_step_fn) for a request whose type and id are validated. */
int gs_season_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

#endif
