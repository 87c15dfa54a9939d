/* Causal waits: the request headers Causal-Token and Causal-Wait.
 *
 * A request that carries the token of an earlier response, from any region, runs when this node has every event that
 * the token stands for (node/runtime/gateway/causal_gate.h). It waits for up to Causal-Wait milliseconds. */
#ifndef GS_NODE_SERVICE_CAUSAL_H
#define GS_NODE_SERVICE_CAUSAL_H

#include "node/service/context.h"

enum {
    GS_CAUSAL_WAIT_DEFAULT_MS = 1000, /* without the header; the same for `Wait` */
    GS_CAUSAL_WAIT_MAX_MS = 10000     /* larger values are reduced to this */
};

/* The milliseconds of a header that limits how long a request waits for other regions. GS_EINVAL. */
int gs_request_wait_ms(const struct gs_request *request, const char *header, uint32_t *ret_ms, struct gs_fault *fault);

/* Continues with `next` when the node has all events of the token, which must outlive the wait. Cancellable. Fails with
 * GS_EBUSY after `wait_ms`, with the missing events in fault->lag; GS_EOVERLOADED if too many requests wait already;
 * GS_ETOKENLOST if some will never arrive, with fault->causal_token; GS_ERETIRED if this region is retired and lacks
 * some, and GS_EDRAINING if it is fenced; GS_ESHUTDOWN. */
int gs_await_causal(struct gs_request *request, const struct gs_causal_token *token, uint32_t wait_ms, gs_step_fn next);

/* The same for `text`, the value of a header, which is parsed into `*ret_token` in the request's arena. The time limit
 * is Causal-Wait, and faults name the header: GS_EINVAL, GS_ENOTCAUGHTUP, GS_EOVERLOADED, and for lost events
 * GS_EGONE. */
int gs_await_causal_text(struct gs_request *request, const char *header, struct gs_slice text,
                         const struct gs_causal_token **ret_token, gs_step_fn next);
/* The same for the header Causal-Token, if the request has it. Lost events cause GS_ETOKENLOST, for a write with an
 * idempotency key only after the lookup of that key (retry.h). */
int gs_await_causal_header(struct gs_request *request, gs_step_fn next);

#endif
