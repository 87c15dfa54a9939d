/* Lists at a moment, which is a position in this region's log: GET /state?moment=now, and GET /state/{type}?moment=.
 *
 * Each page first follows the log from where the previous page stopped. If an event is an aggregate's first since the
 * moment, and the pages have not passed its id, the page has the state before that event. When it has reached the log's
 * end, the page continues with the core's list, without the aggregates that have changed. So every aggregate appears
 * once, only changed ones are read from history, and the cursor holds all that the next page needs. */
#ifndef GS_NODE_SERVICE_HISTORY_MOMENT_H
#define GS_NODE_SERVICE_HISTORY_MOMENT_H

#include "node/service/context.h"

/* These are handlers. The first chooses a moment, and responds with all types that may have aggregates at it. */
int gs_moment_list_types(struct gs_request *request);
int gs_moment_list_states(struct gs_request *request, struct gs_slice type, struct gs_fault *fault);

/* Appends the members of a list of types to an open object (state_list.c). */
void gs_types_write(const struct gs_principal *principal, const struct gs_list_result *list, struct gs_buffer *out);

#endif
