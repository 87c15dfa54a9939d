/* The blocking client, which retries a request until it gets a response. */
#include "client.h"

#include "errors.h"
#include "system.h"

#include <stdio.h>
#include <stdlib.h>

static uint32_t count_shard_clients(const struct gs_client *client) {
    return client->shards != NULL ? client->policy.routing.count : 0;
}

static int open_shards(struct gs_client *client, const struct gs_client_options *options, uint32_t count) {
    gs_policy_set_shard(&client->policy, count, count);
    client->shards = calloc(count, sizeof *client->shards);
    int error = client->shards == NULL ? GS_ENOMEM : 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        client->shards[i].root = client;
        error = gs_policy_open(&client->shards[i].policy, options->regions, options->timeout_ms);
        gs_policy_set_shard(&client->shards[i].policy, i, count);
    }
    return error;
}

struct gs_client *gs_client_new_sharded(const struct gs_client_options *options, uint32_t shards) {
    struct gs_client *client = shards <= GS_CLIENT_SHARDS_MAX ? calloc(1, sizeof *client) : NULL;
    if (client == NULL) {
        return NULL;
    }
    client->root = client;
    int error = gs_policy_open(&client->policy, options->regions, options->timeout_ms);
    error = error == 0 && shards > 0 ? open_shards(client, options, shards) : error;
    if (error == 0) {
        client->curl = curl_easy_init();
        error = client->curl == NULL ? GS_ENOMEM : 0;
    }
    if (error != 0 || gs_client_set_token(client, options->token) != 0) {
        gs_client_free(client);
        return NULL;
    }
    return client;
}

struct gs_client *gs_client_new(const struct gs_client_options *options) {
    return gs_client_new_sharded(options, 0);
}

static void close_client(struct gs_client *client) {
    gs_policy_close(&client->policy);
    if (client->curl != NULL) {
        curl_easy_cleanup(client->curl);
    }
    gs_client_response_close(&client->response);
    free(client->token.bytes);
    free(client->causal_token.bytes);
    free(client->key.bytes);
    free(client->detail.bytes);
}

void gs_client_free(struct gs_client *client) {
    if (client == NULL || client != client->root) {
        return;
    }
    for (uint32_t i = 0; i < count_shard_clients(client); i++) {
        close_client(&client->shards[i]);
    }
    free(client->shards);
    close_client(client);
    free(client);
}

struct gs_client *gs_client_shard(struct gs_client *client, uint32_t shard) {
    struct gs_client *root = client->root;
    if (root->shards == NULL) {
        return shard == 0 ? root : NULL;
    }
    return shard < count_shard_clients(root) ? &root->shards[shard] : NULL;
}

uint32_t gs_client_shard_of(const struct gs_client *client, const char *id) {
    return gs_route_id(id, client->policy.routing.count);
}

int gs_client_set_token(struct gs_client *client, const char *token) {
    return gs_text_set(&client->root->token, token);
}

const char *gs_client_causal_token(const struct gs_client *client) {
    if (client->shards == NULL) {
        return gs_text_or_empty(&client->causal_token);
    }
    struct gs_text *list = &client->root->causal_token;
    gs_text_clear(list);
    for (uint32_t i = 0; i < count_shard_clients(client); i++) {
        gs_routing_list_token(list, i, gs_text_or_empty(&client->shards[i].causal_token));
    }
    return list->failed ? "" : gs_text_or_empty(list);
}

static int set_causal_token(void *context, uint32_t shard, const char *token) {
    struct gs_client *client = gs_client_shard(context, shard);
    int error = gs_text_set(&client->causal_token, token);
    client->causal_region = error == 0 ? NULL : client->causal_region;
    return error;
}

int gs_client_set_causal_token(struct gs_client *client, const char *token) {
    if (client->shards == NULL) {
        return set_causal_token(client, client->policy.routing.index, token);
    }
    if (token != NULL && token[0] != '\0') {
        return gs_routing_each_token(token, count_shard_clients(client), set_causal_token, client);
    }
    for (uint32_t i = 0; i < count_shard_clients(client); i++) {
        gs_text_clear(&client->shards[i].causal_token);
    }
    return 0;
}

/* A response's token covers all events of its region, including those of another region for which the request has
 * waited. */
static int note_causal_token(struct gs_client *client, const struct gs_region *region) {
    bool knew = client->causal_region == region || client->causal_token.length == 0;
    if (client->response.causal_token.length == 0 || (!knew && client->response.status >= 400)) {
        return 0;
    }
    client->causal_region = region;
    return gs_text_set(&client->causal_token, client->response.causal_token.bytes);
}

/* Makes one attempt. Returns GS_ENOMEM, GS_EUNCERTAIN or the result of gs_retry_evaluate. */
static int try_once(struct gs_client *client, const struct gs_request *request, uint32_t *ret_delay_ms) {
    uint32_t timeout_ms = gs_retry_choose(&client->policy, &client->retry);
    const struct gs_region *region = client->retry.region;
    struct gs_exchange exchange = {
        .url = region->url.bytes,
        .request = request,
        .token = gs_text_or_empty(&client->root->token),
        .causal_token = client->causal_region != region ? gs_text_or_empty(&client->causal_token) : "",
        .key = gs_text_or_empty(&client->key),
        .shard = client->policy.routing.name,
        .timeout_ms = timeout_ms,
    };
    enum gs_sent sent = GS_SENT_NOT;
    int error = gs_exchange(client->root->curl, &client->root->pool, &exchange, &client->response, &sent);
    if (error == 0 && sent == GS_SENT_RESPONDED && client->retry.reads) {
        error = gs_routing_check_read(&client->policy.routing, &client->response);
    }
    if (error == 0 && sent == GS_SENT_RESPONDED) {
        error = note_causal_token(client, region);
    }
    if (error != 0) {
        bool is_uncertain = gs_retry_abandon(&client->policy, &client->retry, sent != GS_SENT_NOT) == GS_EUNCERTAIN;
        return is_uncertain ? GS_EUNCERTAIN : error;
    }
    return gs_retry_evaluate(&client->policy, &client->retry, sent, &client->response, ret_delay_ms);
}

/* Fills in the caller's reply. */
static int reply_with(struct gs_client *client, int error, struct gs_reply *ret_reply) {
    const struct gs_client_response *response = &client->response;
    char detail[1024] = "";
    if (error != 0) {
        snprintf(client->retry.code, sizeof client->retry.code, "%s",
                 error == GS_ENOMEM ? "out_of_memory" : "no_answer");
        snprintf(detail, sizeof detail, "%s", response->error);
    } else if (response->status >= 400) {
        error = gs_error_of_problem(client->retry.code);
        gs_json_find_text(gs_text_or_empty(&response->body), "/detail", detail, sizeof detail);
    }
    if (gs_text_set(&client->detail, detail) != 0) {
        error = GS_ENOMEM;
    }
    *ret_reply = (struct gs_reply){
        .status = response->status,
        .json = gs_text_or_empty(&response->body),
        .etag = gs_text_or_empty(&response->etag),
        .code = client->retry.code,
        .detail = gs_text_or_empty(&client->detail),
        .key = gs_text_or_empty(&client->key),
    };
    return error;
}

int gs_client_reject(struct gs_client *client, enum gs_routing_problem problem, struct gs_reply *ret_reply) {
    int error = gs_routing_reject(problem, &client->response);
    gs_json_find_text(gs_text_or_empty(&client->response.body), "/code", client->retry.code, sizeof client->retry.code);
    gs_text_clear(&client->key);
    return reply_with(client, error, ret_reply);
}

int gs_client_send_for(struct gs_client *client, const struct gs_request *request, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply) {
    uint32_t delay_ms = 0;
    int error = gs_retry_begin(&client->policy, &client->retry, request, wait_ms, timeout_ms, &client->key);
    error = error == 0 ? try_once(client, request, &delay_ms) : error;
    while (error == GS_RETRY) {
        gs_system_sleep(delay_ms);
        error = try_once(client, request, &delay_ms);
    }
    if (error == 0 && gs_retry_drops_key(&client->policy, &client->retry, &client->response)) {
        struct gs_request without = *request;
        without.key = "";
        return gs_client_send_for(client, &without, wait_ms, timeout_ms, ret_reply);
    }
    return reply_with(client, error, ret_reply);
}
