/* Turns the call of an action into a request and chooses its shard, for the blocking and the asynchronous client. */
#ifndef GS_CLIENTS_C_ACTION_H
#define GS_CLIENTS_C_ACTION_H

#include "splits.h"

/* Zero-initialize this structure, and free path.bytes even after a failure. */
struct gs_action_request {
    struct gs_request request; /* borrows from `path` and from the call */
    struct gs_text path;
    int shard; /* the shard of the token's player, or GS_ROUTING_NO_SHARD if gs_route_request decides */
    char player[GS_CLIENT_PLAYER_ID_SIZE]; /* the token's player if it may select the shard, or "" */
};

/* Fills in `prepared`. `token` is the bearer token, or "". Errors: GS_EINVAL, GS_ENOMEM. */
int gs_action_request_prepare(struct gs_action_request *prepared, const struct gs_client_action *action,
                              const struct gs_policy *policy, const char *token);

#endif
