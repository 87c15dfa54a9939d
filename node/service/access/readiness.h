/* While the node catches up with its peers after startup (node/core/identity/catch_up.h), its state may be outdated.
 * Requests that read or write state and events are then rejected with GS_EBUSY, over every protocol. A write with an
 * idempotency key passes, but can only return the result of an earlier attempt (retry.h).
 *
 * An ordinary restart catches up within a few round trips. HTTP requests are therefore suspended, and not rejected,
 * during the first GS_READINESS_HOLD_MS of a catch-up. */
#ifndef GS_NODE_SERVICE_READINESS_H
#define GS_NODE_SERVICE_READINESS_H

#include "node/service/request/request.h"

enum { GS_READINESS_HOLD_MS = 2000 };

/* Continues the request with `next` if the node can serve it. While the node catches up with its peers, a request that
 * needs current state may wait briefly or fail with GS_EBUSY. The request's route must be known. */
int gs_readiness_admit(struct gs_request *request, gs_step_fn next);
/* The same for a request that needs current state although its route does not. */
int gs_readiness_await(struct gs_request *request, gs_step_fn next);

/* Returns GS_EBUSY if the node is still catching up with its peers, and otherwise 0. It does not wait. */
int gs_readiness_check(const struct gs_request *request, struct gs_fault *fault);

/* Returns GS_EBUSY if the node is stopping, and otherwise 0. Call it before a write's handler begins. Unlike
 * GS_ESHUTDOWN, GS_EBUSY tells the client that this attempt was not applied. */
int gs_readiness_check_write(const struct gs_request *request, struct gs_fault *fault);

/* Returns true if the request was rejected because the node is catching up with its peers. Such rejections are not
 * audited. */
bool gs_readiness_is_rejection(const struct gs_request *request, const struct gs_fault *fault);

#endif
