/* The internals of the blocking client. */
#ifndef GS_CLIENTS_C_CLIENT_H
#define GS_CLIENTS_C_CLIENT_H

#include "splits.h"

struct gs_client {
    struct gs_client *root; /* the client that the application created; a shard client uses its `curl` and `token` */
    /* An array with one client for each shard. It is NULL without shards, and in the per-shard clients themselves. */
    struct gs_client *shards;
    struct gs_client *retired; /* in the first element of such an array, the array before the last split, or NULL */
    CURL *curl;
    struct gs_http_pool pool;
    struct gs_policy policy;
    struct gs_text token;
    /* The client's causal token. If the client has per-shard clients, this is a buffer for the list of their tokens. */
    struct gs_text causal_token;
    const struct gs_region *causal_region; /* a region known to have the causal token's events, or NULL */
    struct gs_client_response response;
    struct gs_text key;    /* the idempotency key of the last write */
    struct gs_text detail; /* the detail text of the last rejection */
    struct gs_retry retry; /* the retry state of the last call */
    bool is_listening;     /* the call is a request of gs_live_listen, which does not report lost writes */
};

/* Sends a request with retries, like gs_client_send, but chooses a shard only after a split: by the request, or else by
 * `id`, which may be "". The node may delay its response by `wait_ms`, as in a long poll. The call times out after
 * `timeout_ms` plus `wait_ms`. */
int gs_client_send_for(struct gs_client *client, const struct gs_request *request, const char *id, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply);
/* Like gs_client_send, with the `id` of gs_client_send_for. */
int gs_client_route(struct gs_client *client, const struct gs_request *request, const char *id,
                    struct gs_reply *ret_reply);
/* Ends a call with an error response that the client makes itself. */
int gs_client_reject(struct gs_client *client, enum gs_routing_problem problem, struct gs_reply *ret_reply);

#endif
