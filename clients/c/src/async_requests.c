/* The asynchronous requests that have their own functions. */
#include "action.h"
#include "async.h"

#include <stdlib.h>

int64_t gs_async_send(struct gs_async *client, const struct gs_request *request, gs_done_callback *done,
                      void *context) {
    return gs_call_start(client, request, false, NULL, client->policy.timeout_ms, done, context);
}

static int64_t send_state(struct gs_async *client, const char *method, const char *type, const char *id,
                          const char *body, gs_done_callback *done, void *context) {
    if (type == NULL || type[0] == '\0' || (id != NULL && id[0] == '\0')) {
        return GS_EINVAL;
    }
    struct gs_text path = {0};
    gs_text_add_escaped(&path, "/state/", type);
    if (id != NULL) {
        gs_text_add_escaped(&path, "/", id);
    }
    const struct gs_request request = {.method = method, .path = path.bytes, .body = body};
    int64_t task = path.failed ? GS_ENOMEM : gs_async_send(client, &request, done, context);
    free(path.bytes);
    return task;
}

int64_t gs_async_get_state(struct gs_async *client, const char *type, const char *id, gs_done_callback *done,
                           void *context) {
    return id != NULL ? send_state(client, "GET", type, id, NULL, done, context) : GS_EINVAL;
}

int64_t gs_async_patch_state(struct gs_async *client, const char *type, const char *id, const char *patch,
                             gs_done_callback *done, void *context) {
    return id != NULL && patch != NULL ? send_state(client, "PATCH", type, id, patch, done, context) : GS_EINVAL;
}

int64_t gs_async_put_state(struct gs_async *client, const char *type, const char *id, const char *state,
                           gs_done_callback *done, void *context) {
    return id != NULL && state != NULL ? send_state(client, "PUT", type, id, state, done, context) : GS_EINVAL;
}

int64_t gs_async_create_state(struct gs_async *client, const char *type, const char *state, gs_done_callback *done,
                              void *context) {
    return state != NULL ? send_state(client, "POST", type, NULL, state, done, context) : GS_EINVAL;
}

int64_t gs_async_delete_state(struct gs_async *client, const char *type, const char *id, gs_done_callback *done,
                              void *context) {
    return id != NULL ? send_state(client, "DELETE", type, id, NULL, done, context) : GS_EINVAL;
}

int64_t gs_async_post_events(struct gs_async *client, const char *events, gs_done_callback *done, void *context) {
    const struct gs_request request = {.method = "POST", .path = "/events", .body = events};
    return events != NULL ? gs_async_send(client, &request, done, context) : GS_EINVAL;
}

int64_t gs_async_get_me(struct gs_async *client, gs_done_callback *done, void *context) {
    return gs_async_send(client, &(struct gs_request){.method = "GET", .path = "/me"}, done, context);
}

int64_t gs_async_call_action(struct gs_async *client, const struct gs_client_action *action, gs_done_callback *done,
                             void *context) {
    struct gs_loop *loop = client->loop;
    const struct gs_routing *routing = &client->policy.routing;
    struct gs_action_request prepared = {0};
    int64_t result = gs_action_request_prepare(&prepared, action, &client->policy, gs_text_or_empty(&loop->token));
    if (result == 0) {
        /* An uncertain call returns to its shard even without a token, so that it is still reported as uncertain. */
        for (uint32_t i = 0; routing->routes && action->player == NULL && i < routing->count; i++) {
            prepared.shard = gs_policy_is_uncertain(&loop->shards[i].policy, action->key) ? (int)i : prepared.shard;
        }
        client = prepared.shard >= 0 ? &loop->shards[prepared.shard] : client;
        result = gs_call_start_action(client, &prepared.request, prepared.player, done, context);
    }
    free(prepared.path.bytes);
    return result;
}
