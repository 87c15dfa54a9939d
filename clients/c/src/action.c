/* Actions have their own file, so that other users of the blocking client need not link libcrypto. */
#include "action.h"

#include "client.h"
#include "json.h"

#include <stdlib.h>
#include <string.h>

/* Appends the payload of a JWT, which is the base64url text after the first dot. */
static void decode_claims(const char *token, struct gs_text *claims) {
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    const char *dot = strchr(token, '.');
    size_t length = dot != NULL ? strspn(dot + 1, digits) : 0;
    uint32_t bits = 0, count = 0;
    for (size_t i = 1; i <= length; i++) {
        bits = (bits & 0xff) << 6 | (uint32_t)(strchr(digits, dot[i]) - digits);
        count += 6;
        if (count >= 8) {
            count -= 8;
            gs_text_append(claims, &(char){(char)(bits >> count)}, 1);
        }
    }
}

/* Leaves `ret_id` unchanged for a server's or a malformed token. The token is not verified, because the id only selects
 * a shard. Error: GS_ENOMEM. */
static int player_of_token(const char *token, char ret_id[GS_CLIENT_PLAYER_ID_SIZE]) {
    struct gs_text claims = {0}, subject = {0}, scopes = {0};
    decode_claims(token, &claims);
    struct gs_json_part json = gs_json_whole(gs_text_or_empty(&claims));
    gs_json_decode(gs_json_at(json, "/sub"), &subject);
    gs_text_add(&scopes, " ");
    gs_json_decode(gs_json_at(json, "/scope"), &scopes);
    gs_text_add(&scopes, " ");
    int error = claims.failed || subject.failed || scopes.failed ? GS_ENOMEM : 0;
    if (error == 0 && subject.length > 0 && strstr(scopes.bytes, " admin ") == NULL &&
        strstr(scopes.bytes, " events:write ") == NULL) {
        error = gs_client_player_id(subject.bytes, ret_id);
    }
    free(claims.bytes);
    free(subject.bytes);
    free(scopes.bytes);
    return error;
}

int gs_action_request_prepare(struct gs_action_request *prepared, const struct gs_client_action *action,
                              const struct gs_policy *policy, const char *token) {
    if (action->name == NULL || action->name[0] == '\0' || !gs_text_is_printable(action->key)) {
        return GS_EINVAL;
    }
    struct gs_text *path = &prepared->path;
    gs_text_add_escaped(path, "/actions/", action->name);
    gs_text_add(path, action->dry_run ? "?dryRun=true" : "");
    if (action->player != NULL) {
        gs_text_add_escaped(path, action->dry_run ? "&player=" : "?player=", action->player);
    }
    prepared->request = (struct gs_request){.method = "POST",
                                            .path = path->bytes,
                                            .body = action->args != NULL ? action->args : "{}",
                                            .key = action->key,
                                            .headers = action->headers};
    const struct gs_routing *routing = &policy->routing;
    char *player = prepared->player;
    bool needs_player = action->player == NULL && (routing->routes || gs_policy_is_auto(policy));
    int error = needs_player ? player_of_token(token, player) : 0;
    prepared->shard =
        routing->routes && player[0] != '\0' ? (int)gs_route_id(player, routing->count) : GS_ROUTING_NO_SHARD;
    return path->failed ? GS_ENOMEM : error;
}

int gs_client_call_action(struct gs_client *client, const struct gs_client_action *action, struct gs_reply *ret_reply) {
    struct gs_action_request prepared = {0};
    int error = gs_action_request_prepare(&prepared, action, &client->policy, gs_text_or_empty(&client->root->token));
    if (error == 0) {
        /* An uncertain call returns to its shard even without a token, so that it is still reported as uncertain. */
        for (uint32_t i = 0;
             client->policy.routing.routes && action->player == NULL && i < client->policy.routing.count; i++) {
            prepared.shard = gs_policy_is_uncertain(&client->shards[i].policy, action->key) ? (int)i : prepared.shard;
        }
        client = prepared.shard >= 0 ? gs_client_shard(client, (uint32_t)prepared.shard) : client;
        error = gs_client_route(client, &prepared.request, prepared.player, ret_reply);
    } else {
        *ret_reply = (struct gs_reply){.json = "",
                                       .etag = "",
                                       .code = error == GS_EINVAL ? "invalid_argument" : "out_of_memory",
                                       .detail = gs_client_strerror(error),
                                       .key = ""};
    }
    free(prepared.path.bytes);
    return error;
}
