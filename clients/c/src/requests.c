/* The requests that have functions of their own. */
#include "client.h"

#include <stdlib.h>

int gs_client_route(struct gs_client *client, const struct gs_request *request, const char *id,
                    struct gs_reply *ret_reply) {
    int shard = gs_route_request(&client->policy.routing, request);
    if (shard < 0) {
        return gs_client_reject(client, shard, ret_reply);
    }
    client = client->policy.routing.routes ? gs_client_shard(client, (uint32_t)shard) : client;
    return gs_client_send_for(client, request, id, gs_request_wait_ms(request), client->policy.timeout_ms, ret_reply);
}

int gs_client_send(struct gs_client *client, const struct gs_request *request, struct gs_reply *ret_reply) {
    return gs_client_route(client, request, "", ret_reply);
}

int gs_client_discover_shards(struct gs_client *client, struct gs_reply *ret_reply) {
    return gs_client_send_for(client->root, &gs_discovery_request, "", 0, client->policy.timeout_ms, ret_reply);
}

/* Valid types and ids need no percent-encoding, and the node rejects invalid ones. */
static int send_state(struct gs_client *client, const char *method, const char *type, const char *id, const char *body,
                      struct gs_reply *ret_reply) {
    struct gs_text path = {0};
    gs_text_add_escaped(&path, "/state/", type);
    gs_text_add_escaped(&path, "/", id);
    int error = path.failed ? GS_ENOMEM : 0;
    if (error == 0) {
        const struct gs_request request = {.method = method, .path = path.bytes, .body = body};
        error = gs_client_send(client, &request, ret_reply);
    } else {
        *ret_reply = (struct gs_reply){.json = "", .etag = "", .code = "out_of_memory", .detail = "", .key = ""};
    }
    free(path.bytes);
    return error;
}

int gs_client_get_state(struct gs_client *client, const char *type, const char *id, struct gs_reply *ret_reply) {
    return send_state(client, "GET", type, id, NULL, ret_reply);
}

int gs_client_patch_state(struct gs_client *client, const char *type, const char *id, const char *patch,
                          struct gs_reply *ret_reply) {
    return send_state(client, "PATCH", type, id, patch, ret_reply);
}

int gs_client_put_state(struct gs_client *client, const char *type, const char *id, const char *state,
                        struct gs_reply *ret_reply) {
    return send_state(client, "PUT", type, id, state, ret_reply);
}

int gs_client_delete_state(struct gs_client *client, const char *type, const char *id, struct gs_reply *ret_reply) {
    return send_state(client, "DELETE", type, id, NULL, ret_reply);
}

int gs_client_post_events(struct gs_client *client, const char *events, struct gs_reply *ret_reply) {
    const struct gs_request request = {.method = "POST", .path = "/events", .body = events};
    return gs_client_send(client, &request, ret_reply);
}

int gs_client_get_me(struct gs_client *client, struct gs_reply *ret_reply) {
    return gs_client_send(client, &(struct gs_request){.method = "GET", .path = "/me"}, ret_reply);
}
