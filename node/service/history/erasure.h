/* The 410 response for a request whose path names an erased aggregate, and the progress of an erasure. */
#ifndef GS_NODE_SERVICE_HISTORY_ERASURE_H
#define GS_NODE_SERVICE_HISTORY_ERASURE_H

#include "node/history/erasure_progress.h"
#include "node/service/context.h"

/* Returns GS_EERASED if the aggregate in the request's path is erased, and otherwise 0. A handler calls this when it
 * finds no state. The earlier gs_route_check_erased is not enough: it skips players and public routes, and the erasure
 * may have arrived since. */
int gs_request_check_erased(const struct gs_request *request, struct gs_fault *fault);

/* Returns GS_EERASED if the aggregate in the request's path is erased, and otherwise 0. It runs before the handler, and
 * skips the routes that perform or report an erasure. It also skips players, because a player who may not read the
 * aggregate must get 403. */
int gs_route_check_erased(const struct gs_request *request, struct gs_fault *fault);

/* Reads this region's progress with an erased aggregate. Call it in a disk step, after a gs_look_open has succeeded and
 * its look is closed. Returns an error of gs_look_open. */
int gs_request_erasure_progress(const struct gs_request *request, struct gs_slice type, struct gs_slice id,
                                struct gs_erasure_progress *ret_progress, struct gs_fault *fault);

/* The member `detail` of a response that counts unsealed events. */
#define GS_UNSEALED_DETAIL                                                                                           \
    "signed events from before release 0.9, or of a type with \"personal\":false, still hold values in the log and " \
    "in its backups; only retention (GS_RETENTION) removes them"

/* Reads the body of an erasure. The reason is in the request's arena. GS_EINVAL, or an error of parsing. */
int gs_erasure_read_reason(struct gs_request *request, struct gs_slice *ret_reason, struct gs_fault *fault);

#endif
