/* The blocking client, which retries a request until it gets a response. */
#include "client.h"

#include "errors.h"
#include "system.h"

#include <stdio.h>
#include <stdlib.h>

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

static void free_shards(struct gs_client *shards) {
    for (uint32_t i = 0, count = shards->policy.routing.count; i < count; i++) {
        close_client(&shards[i]);
    }
    free(shards);
}

/* Creates the clients of `count` shards, which inherit the causal tokens. A failure changes nothing. */
static int open_shards(struct gs_client *root, uint32_t count) {
    struct gs_client *shards = calloc(count, sizeof *shards);
    if (shards == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_client *from = gs_client_shard(root, i % gs_client_shard_count(root));
        if (gs_policy_open_shard(&shards[i].policy, &root->policy, i, count) != 0 ||
            gs_text_set(&shards[i].causal_token, from->causal_token.bytes) != 0) {
            free_shards(shards);
            return GS_ENOMEM;
        }
        shards[i].root = root;
        shards[i].causal_region = gs_policy_same_region(&shards[i].policy, &from->policy, from->causal_region);
    }
    shards->retired = root->shards;
    root->shards = shards;
    root->policy.layout.count = count;
    return 0;
}

struct gs_client *gs_client_new_sharded(const struct gs_client_options *options, uint32_t shards) {
    struct gs_client *client = calloc(1, sizeof *client);
    if (client == NULL) {
        return NULL;
    }
    client->root = client;
    int error = gs_policy_open(&client->policy, options->regions, options->timeout_ms, shards);
    error = error == 0 && shards > 0 && client->policy.routing.routes ? open_shards(client, shards) : error;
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

void gs_client_free(struct gs_client *client) {
    if (client == NULL || client != client->root) {
        return;
    }
    for (struct gs_client *shards = client->shards, *retired = NULL; shards != NULL; shards = retired) {
        retired = shards->retired;
        free_shards(shards);
    }
    close_client(client);
    free(client);
}

struct gs_client *gs_client_shard(struct gs_client *client, uint32_t shard) {
    struct gs_client *root = client->root;
    if (root->shards == NULL) {
        return shard == 0 ? root : NULL;
    }
    return shard < root->policy.layout.count ? &root->shards[shard] : NULL;
}

uint32_t gs_client_shard_count(const struct gs_client *client) {
    uint32_t count = client->root->policy.layout.count;
    return count > 0 ? count : 1;
}

uint32_t gs_client_shard_of(const struct gs_client *client, const char *id) {
    return gs_route_id(id, gs_client_shard_count(client));
}

int gs_client_set_token(struct gs_client *client, const char *token) {
    return gs_text_set(&client->root->token, token);
}

const char *gs_client_causal_token(const struct gs_client *client) {
    if (client->shards == NULL && !gs_policy_is_retired(&client->policy)) {
        return gs_text_or_empty(&client->causal_token);
    }
    struct gs_text *list = &client->root->causal_token;
    gs_text_clear(list);
    for (uint32_t i = 0; i < gs_client_shard_count(client); i++) {
        const struct gs_client *shard = &client->root->shards[i];
        if (gs_policy_covers(&client->policy, i)) {
            gs_tokens_list(list, &shard->policy, gs_text_or_empty(&shard->causal_token));
        }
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
    if (token != NULL && token[0] != '\0') {
        return gs_tokens_import(&client->policy, token, (struct gs_token_sink){set_causal_token, client});
    }
    for (uint32_t i = 0; i < gs_client_shard_count(client); i++) {
        if (gs_policy_covers(&client->policy, i)) {
            gs_text_clear(&gs_client_shard(client, i)->causal_token);
            gs_text_clear(&gs_client_shard(client, i)->policy.loss);
        }
    }
    gs_text_clear(&client->policy.layout.held);
    return 0;
}

/* A response's token covers all events of its region, including those of another region for which the request has
 * waited. */
static int note_causal_token(struct gs_client *client, const struct gs_region *region,
                             const struct gs_client_response *response) {
    bool knew = client->causal_region == region || client->causal_token.length == 0;
    if (response->causal_token.length == 0 || (!knew && response->status >= 400)) {
        return 0;
    }
    client->causal_region = region;
    return gs_text_set(&client->causal_token, response->causal_token.bytes);
}

/* Replaces the causal token that an attempt has carried, if it covers lost writes. */
static int repair_causal_token(struct gs_client *shard, struct gs_retry *retry,
                               const struct gs_client_response *response) {
    const struct gs_text *token = &shard->causal_token;
    struct gs_text rest = {0};
    int error = 0;
    if (gs_retry_finds_loss(retry, response, gs_text_hash(token->bytes, token->length), &rest)) {
        shard->causal_region = NULL;
        error = gs_text_set(&shard->policy.loss, response->body.bytes);
        error = error == 0 ? gs_text_set(&shard->causal_token, rest.bytes) : error;
    }
    free(rest.bytes);
    return error;
}

/* Follows the split that a response reveals, and records its causal token for the shard that issued it. */
static int observe(struct gs_client *sender, const struct gs_retry *retry, struct gs_client_response *response) {
    struct gs_client *root = sender->root;
    uint32_t count = gs_split_revealed(&sender->policy, retry, response);
    root->policy.layout.needs_discovery &= !retry->discovers || response->status >= 400;
    int error = count > 0 ? open_shards(root, count) : 0;
    if (retry->reads && !retry->discovers && !gs_policy_is_auto(&sender->policy)) {
        error = gs_routing_check_read(&sender->policy.routing, response);
    }
    for (uint32_t i = 0; i < gs_client_shard_count(root) && error == 0 && !retry->discovers; i++) {
        struct gs_client *shard = gs_client_shard(root, i);
        if (gs_split_owns_token(&shard->policy, &sender->policy, response)) {
            error = note_causal_token(shard, gs_policy_same_region(&shard->policy, &sender->policy, retry->region),
                                      response);
        }
    }
    const struct gs_token_sink sink = {set_causal_token, root};
    return error == 0 && count > 0 ? gs_tokens_release(&root->policy, sink) : error;
}

static uint32_t time_left_ms(uint64_t end_ms) {
    const uint64_t now_ms = gs_system_ms();
    return end_ms > now_ms ? (uint32_t)(end_ms - now_ms) : 1;
}

/* Asks the region that `retry` selects for the number of shards, once and in at most half of the remaining time. */
static int discover(struct gs_client *shard, struct gs_retry retry) {
    struct gs_client *root = shard->root;
    struct gs_client_response response = {0};
    retry.discovers = true;
    retry.wait_ms = 0;
    retry.end_ms = (gs_system_ms() + retry.end_ms) / 2;
    uint32_t timeout_ms = gs_retry_choose(&shard->policy, &retry);
    const struct gs_exchange exchange = {.url = retry.region->url.bytes,
                                         .request = &gs_discovery_request,
                                         .token = "",
                                         .causal_token = "",
                                         .key = "",
                                         .shard = "",
                                         .region = "",
                                         .timeout_ms = timeout_ms};
    enum gs_sent sent = GS_SENT_NOT;
    int error = gs_exchange(root->curl, &root->pool, &exchange, &response, &sent);
    if (error == 0 && sent == GS_SENT_RESPONDED) {
        error = observe(shard, &retry, &response);
    } else {
        gs_region_suspend(retry.region, 0);
    }
    root->policy.layout.needs_discovery &= root->policy.layout.held.length > 0;
    gs_client_response_close(&response);
    return error;
}

/* Asks the candidate for room, in at most half of the time until `end_ms`. */
static void ask_for_room(struct gs_client *shard, uint64_t end_ms) {
    struct gs_client *root = shard->root;
    const struct gs_region *region = shard->policy.load.candidate;
    const uint32_t half_ms = time_left_ms(end_ms) / 2 + 1;
    const struct gs_exchange exchange = {.url = region->url.bytes,
                                         .request = &gs_empty_read,
                                         .token = gs_text_or_empty(&root->token),
                                         .causal_token = "",
                                         .key = "",
                                         .shard = shard->policy.routing.name,
                                         .region = "",
                                         .timeout_ms = half_ms < GS_QUESTION_MS ? half_ms : GS_QUESTION_MS,
                                         .asks_room = true};
    struct gs_client_response response = {0};
    enum gs_sent sent = GS_SENT_NOT;
    shard->policy.load.candidate = NULL;
    if (gs_exchange(root->curl, &root->pool, &exchange, &response, &sent) == 0 && sent == GS_SENT_RESPONDED &&
        response.status < 400) {
        gs_load_prefer(&shard->policy, region);
    }
    gs_client_response_close(&response);
}

/* Makes one attempt of the call of `client` in `shard`. Returns GS_ENOMEM, GS_EUNCERTAIN or the result of
 * gs_retry_evaluate. */
static int try_once(struct gs_client *client, struct gs_client *shard, const struct gs_request *request,
                    uint32_t *ret_delay_ms) {
    struct gs_retry *retry = &client->retry;
    if (shard->policy.load.candidate != NULL) {
        ask_for_room(shard, retry->end_ms);
    }
    uint32_t timeout_ms = gs_retry_choose(&shard->policy, retry);
    gs_retry_name_region(retry);
    bool carries = shard->causal_region != retry->region && !retry->discovers && !retry->asks_name;
    struct gs_exchange exchange = {
        .url = retry->region->url.bytes,
        .request = retry->asks_name ? &gs_empty_read : request,
        .token = gs_text_or_empty(&client->root->token),
        .causal_token = carries ? gs_text_or_empty(&shard->causal_token) : "",
        .key = retry->asks_name ? "" : gs_text_or_empty(&client->key),
        .shard = shard->policy.routing.name,
        .region = retry->name,
        .timeout_ms = timeout_ms,
        .follows_unknown = retry->uncertain,
    };
    enum gs_sent sent = GS_SENT_NOT;
    int error = gs_exchange(client->root->curl, &client->root->pool, &exchange, &client->response, &sent);
    if (error == 0 && sent == GS_SENT_RESPONDED) {
        gs_retry_note_name(retry, &client->response);
        error = exchange.causal_token[0] != '\0' ? repair_causal_token(shard, retry, &client->response) : 0;
        error = error == 0 && !retry->is_repaired ? observe(shard, retry, &client->response) : error;
    }
    if (error == 0 && sent == GS_SENT_RESPONDED && gs_split_is_misrouted(&shard->policy, retry, &client->response)) {
        gs_split_discard(&client->response);
        sent = GS_SENT_NOT;
        error = gs_policy_is_retired(&shard->policy)
                    ? 0
                    : discover(shard, (struct gs_retry){.pinned = retry->region, .end_ms = retry->end_ms});
    }
    if (error != 0) {
        bool is_uncertain = gs_retry_abandon(&shard->policy, retry, sent != GS_SENT_NOT) == GS_EUNCERTAIN;
        return is_uncertain ? GS_EUNCERTAIN : error;
    }
    return gs_retry_evaluate(&shard->policy, retry, sent, &client->response, ret_delay_ms);
}

/* Makes the response to a call that has no shard. */
static int make_rejection(struct gs_client *client, enum gs_routing_problem problem) {
    int error = gs_routing_reject(problem, &client->response);
    gs_json_find_text(gs_text_or_empty(&client->response.body), "/code", client->retry.code, sizeof client->retry.code);
    return error;
}

/* Makes attempts until the call of `client` has a result. `*shard` is the client whose regions the call uses. */
static int try_until_final(struct gs_client *client, struct gs_client **shard, const struct gs_request *request,
                           const char *id) {
    struct gs_retry *retry = &client->retry;
    uint32_t delay_ms = 0;
    int error = GS_RETRY;
    while (error == GS_RETRY) {
        struct gs_policy *policy = &(*shard)->policy;
        if (gs_policy_is_retired(policy) && !retry->discovers) {
            int next = gs_policy_follow(policy, request, gs_text_or_empty(&client->key), id);
            if (next < 0) {
                error = make_rejection(client, next);
                return retry->uncertain ? gs_retry_abandon(policy, retry, false) : error;
            }
            *shard = &client->root->shards[next];
            gs_retry_move(retry, policy, &(*shard)->policy);
        } else if (delay_ms > 0) {
            gs_system_sleep(delay_ms);
        }
        if (!client->is_listening && gs_retry_takes_loss(&(*shard)->policy, retry, request, &client->response)) {
            return 0;
        }
        if (gs_retry_is_held(&(*shard)->policy, retry, &delay_ms)) {
            error = delay_ms > 0 ? GS_RETRY : 0;
        } else {
            error = try_once(client, *shard, request, &delay_ms);
        }
    }
    return error;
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
    int error = make_rejection(client, problem);
    gs_text_clear(&client->key);
    return reply_with(client, error, ret_reply);
}

int gs_client_send_for(struct gs_client *client, const struct gs_request *request, const char *id, uint32_t wait_ms,
                       uint32_t timeout_ms, struct gs_reply *ret_reply) {
    struct gs_client *shard = client;
    int error = gs_retry_begin(&client->policy, &client->retry, request, wait_ms, timeout_ms, &client->key);
    client->retry.discovers = request == &gs_discovery_request;
    if (error == 0 && client->root->policy.layout.needs_discovery && !client->retry.discovers) {
        discover(client, client->retry); /* the call proceeds after a failure, unless it would lack a held token */
        if (client->root->policy.layout.needs_discovery) {
            const uint64_t end_ms = client->retry.end_ms;
            error = gs_client_send_for(client->root, &gs_discovery_request, "", 0, time_left_ms(end_ms), ret_reply);
            return error != 0 ? error
                              : gs_client_send_for(client, request, id, wait_ms, time_left_ms(end_ms), ret_reply);
        }
    }
    error = error == 0 ? try_until_final(client, &shard, request, id) : error;
    if (error == 0 && gs_split_needs_read(&shard->policy, &client->retry, &client->response)) {
        char *path = client->response.location.bytes;
        client->response.location = (struct gs_text){0};
        gs_retry_move(&client->retry, &shard->policy, &client->root->policy);
        shard = client->root;
        error = try_until_final(client, &shard, &(struct gs_request){.method = "GET", .path = path}, "");
        free(path);
    }
    if (error == 0 && gs_retry_drops_key(&client->policy, &client->retry, &client->response)) {
        struct gs_request without = *request;
        without.key = "";
        return gs_client_send_for(client, &without, id, wait_ms, timeout_ms, ret_reply);
    }
    return reply_with(client, error, ret_reply);
}
