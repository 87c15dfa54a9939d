/* While the node catches up after a start (node/core/identity/catch_up.h), its state may be outdated. The routes that
 * read or write state and events are then rejected with GS_EBUSY, on every front. A write with an idempotency key
 * passes, but can only be replayed (retry.h).
 *
 * An ordinary restart catches up within a few round trips. HTTP requests are therefore suspended, and not rejected,
 * during the first GS_READINESS_HOLD_MS of a catch-up. */
#ifndef GS_NODE_SERVICE_READINESS_H
#define GS_NODE_SERVICE_READINESS_H

#include "node/service/request/request.h"

enum { GS_READINESS_HOLD_MS = 2000 };

/* A step for a request whose route is known. It continues with `next` if the node serves the request. */
int gs_readiness_admit(struct gs_request *request, gs_step_fn next);

/* Checks a request that cannot wait for the catch-up. Returns 0 or GS_EBUSY. */
int gs_readiness_check(const struct gs_request *request, struct gs_fault *fault);

/* For a write whose handler has not begun: GS_EBUSY if the node is stopping, or 0. Unlike GS_ESHUTDOWN, that error
 * tells clients that this attempt was not applied. */
int gs_readiness_check_write(const struct gs_request *request, struct gs_fault *fault);

/* Returns true for a rejection during a catch-up, which is not audited. */
bool gs_readiness_is_rejection(const struct gs_request *request, const struct gs_fault *fault);

#endif
