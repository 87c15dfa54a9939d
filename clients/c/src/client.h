/* What a client is made of, for this folder. */
#ifndef GS_CLIENTS_C_CLIENT_H
#define GS_CLIENTS_C_CLIENT_H

#include "policy.h"

struct gs_client {
    CURL *curl;
    struct gs_policy policy;
    struct gs_text token;
    struct gs_text causal_token;
    const struct gs_region *causal_region; /* which knows what it stands for; NULL: none is known to */
    struct gs_answer answer;
    struct gs_text key;    /* of the last write */
    struct gs_text detail; /* of the last refusal */
    struct gs_retry retry; /* of the last call */
};

/* Like gs_client_send. The region may wait for `wait_ms`, and the call ends after `timeout_ms` plus `wait_ms`. */
int gs_client_send_for(struct gs_client *client, const struct gs_request *request, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply);

#endif
