/* Causal tokens over HTTP: `Causal-Token` and `Causal-Wait` of a request, `Causal-Token` of an answer.
 *
 * A request with the token of an earlier answer, from whatever region, is carried out when this node has all that the
 * token stands for (node/runtime/gateway/causal_gate.h); it waits for that up to `Causal-Wait` milliseconds. */
#ifndef GS_NODE_HTTP_CAUSAL_H
#define GS_NODE_HTTP_CAUSAL_H

#include "node/front/http/request.h"
#include "node/runtime/gateway/causal_gate.h"

enum {
    GS_CAUSAL_WAIT_DEFAULT_MS = 1000, /* without the header; the same for `Wait` */
    GS_CAUSAL_WAIT_MAX_MS = 10000     /* more is cut to this */
};

/* The milliseconds of a header that says how long a request may wait for other regions. GS_EINVAL. */
int gs_http_wait_ms(const struct gs_http_request *request, const char *header, uint32_t *ret_ms,
                    struct gs_http_fault *fault);
/* 0 at once if the request has no token. GS_EINVAL: a header is malformed; GS_HTTP_ENOTCAUGHTUP, with how far behind;
 * GS_EOVERLOADED: as many requests wait as may; GS_ESHUTDOWN. */
int gs_http_causal_wait(struct gs_http_request *request, struct gs_http_fault *fault);
/* The same for a token that stands in another header, which is `*ret_token` (in the request's arena) then. */
int gs_http_causal_await(struct gs_http_request *request, const char *header, struct gs_slice text,
                         struct gs_causal_token **ret_token, struct gs_http_fault *fault);

#endif
