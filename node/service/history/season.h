/* Serves GET /state/{type}/{id}/entries?season=N: the leaderboard at the end of that season, including late scores. */
#ifndef GS_NODE_SERVICE_HISTORY_SEASON_H
#define GS_NODE_SERVICE_HISTORY_SEASON_H

#include "node/service/context.h"

/* Responds with the leaderboard at the end of the requested season. This is a handler step (gs_step_fn), and the
 * request's aggregate type and id must already be validated. */
int gs_season_answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

#endif
