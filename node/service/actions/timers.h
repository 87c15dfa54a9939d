/* Adds pending timers to an export. */
#ifndef GS_NODE_SERVICE_ACTIONS_TIMERS_H
#define GS_NODE_SERVICE_ACTIONS_TIMERS_H

#include "node/service/request/steps.h"

/* Appends the member "timers" to the open JSON object of the response, unless it would be empty, and continues with
 * `next`. It lists the timers that match the filter's type, id and player, and that the token's patterns cover. The
 * filter's slices must live as long as the request. */
int gs_await_timer_export(struct gs_request *request, struct gs_timers_request filter, gs_step_fn next);

#endif
