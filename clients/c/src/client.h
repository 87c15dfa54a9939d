/* What a client is made of, for this folder. */
#ifndef GS_CLIENTS_C_CLIENT_H
#define GS_CLIENTS_C_CLIENT_H

#include "policy.h"

struct gs_client {
    struct gs_client *root;   /* the client that the application created; a shard client uses its `curl` and `token` */
    struct gs_client *shards; /* an array if policy.routing.routes is true, and otherwise NULL */
    CURL *curl;
    struct gs_http_pool pool;
    struct gs_policy policy;
    struct gs_text token;
    struct gs_text causal_token;           /* with `shards`, a buffer for the list of their tokens */
    const struct gs_region *causal_region; /* which knows what it stands for; NULL: none is known to */
    struct gs_answer answer;
    struct gs_text key;    /* of the last write */
    struct gs_text detail; /* of the last refusal */
    struct gs_retry retry; /* of the last call */
};

/* Like gs_client_send, but `client` has no `shards`. The region may wait for `wait_ms`, and the call ends after
 * `timeout_ms` plus `wait_ms`. */
int gs_client_send_for(struct gs_client *client, const struct gs_request *request, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply);
/* Ends a call with an error response that the client makes itself. */
int gs_client_reject(struct gs_client *client, enum gs_routing_problem problem, struct gs_reply *ret_reply);

#endif
