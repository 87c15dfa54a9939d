#include "routing.h"

#include "json.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ID_MAX = 512 }; /* the node rejects a longer id, in whichever shard */

/* Ids are short, so this CRC-32 needs no table, and users of the blocking client need not link zlib. */
static uint32_t shard_of(const char *bytes, size_t length, uint32_t count) {
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < length; i++) {
        crc ^= (uint8_t)bytes[i];
        for (int bit = 0; bit < 8; bit++) {
            crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0xedb88320 : 0);
        }
    }
    return count > 0 ? ~crc % count : 0;
}

uint32_t gs_route_id(const char *id, uint32_t count) {
    const char *separator = strstr(id, "::");
    return shard_of(id, separator != NULL ? (size_t)(separator - id) : strlen(id), count);
}

uint32_t gs_route_key(const char *key, uint32_t count) {
    return shard_of(key, strlen(key), count);
}

int gs_route_selector(const char *id, const char *prefix, uint32_t count) {
    if (id != NULL && strcmp(id, "*") != 0) {
        return (int)gs_route_id(id, count);
    }
    return prefix != NULL && strstr(prefix, "::") != NULL ? (int)gs_route_id(prefix, count) : GS_ROUTING_NO_SHARD;
}

/* Percent-decodes a part of a URL that ends before one of the characters in `ends`. */
static void decode(const char *text, const char *ends, char ret_text[ID_MAX]) {
    size_t length = 0;
    for (; strchr(ends, *text) == NULL && length + 1 < ID_MAX; text++) {
        if (*text == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2])) {
            ret_text[length++] = (char)strtol((char[]){text[1], text[2], '\0'}, NULL, 16);
            text += 2;
        } else {
            ret_text[length++] = *text;
        }
    }
    ret_text[length] = '\0';
}

static bool read_text(struct gs_json_part json, char ret_text[ID_MAX]) {
    char quoted[ID_MAX] = "";
    if (json.at == NULL || *json.at != '"' || json.length >= sizeof quoted) {
        return false;
    }
    memcpy(quoted, json.at, json.length);
    return gs_json_find_text(quoted, "", ret_text, ID_MAX);
}

/* Finds the first id, or prefix with "::", in an event, a batch or a read of several aggregates. `depth` limits the
 * recursion. */
static bool find_id(struct gs_json_part json, const char *pointer, int depth, char id[ID_MAX]) {
    static const char *const lists[][2] = {
        {"/changes", "/aggregateId"}, {"/events", "/aggregateId"}, {"/aggregates", "/id"}};
    if (read_text(gs_json_at(json, pointer), id) ||
        (read_text(gs_json_at(json, "/prefix"), id) && strstr(id, "::") != NULL)) {
        return true;
    }
    for (size_t i = 0; depth > 0 && i < sizeof lists / sizeof lists[0]; i++) {
        for (struct gs_json_items items = gs_json_items(gs_json_at(json, lists[i][0])); gs_json_next(&items);) {
            if (find_id(items.value, lists[i][1], depth - 1, id)) {
                return true;
            }
        }
    }
    return false;
}

static int shard_of_body(const char *body, uint32_t count) {
    char id[ID_MAX] = "";
    return body != NULL && find_id(gs_json_whole(body), "/aggregateId", 2, id) ? (int)gs_route_id(id, count) : 0;
}

/* Returns the value of a header of the request, or NULL. `name` includes the colon. */
static const char *header_of(const struct gs_request *request, const char *name) {
    for (const char *const *line = request->headers; line != NULL && *line != NULL; line++) {
        if (curl_strnequal(*line, name, strlen(name))) {
            return *line + strlen(name) + strspn(*line + strlen(name), " ");
        }
    }
    return NULL;
}

/* Decodes the last value of a query parameter, and returns false if there is none. `name` includes the "=". */
static bool read_parameter(const struct gs_request *request, const char *name, char ret_value[ID_MAX]) {
    bool found = false;
    for (const char *at = strchr(request->path, '?'); at != NULL; at = strchr(at + 1, '&')) {
        if (gs_text_starts_with(at + 1, name)) {
            decode(at + 1 + strlen(name), "&", ret_value);
            found = true;
        }
    }
    return found;
}

bool gs_request_is_action(const struct gs_request *request) {
    return strcmp(request->method, "POST") == 0 && gs_text_starts_with(request->path, "/actions/");
}

bool gs_request_is_dry_run(const struct gs_request *request) {
    char value[ID_MAX];
    return gs_request_is_action(request) && read_parameter(request, "dryRun=", value) && strcmp(value, "true") == 0;
}

/* Routes a list or a creation. A resent creation must reach the shard that has its idempotency key. Without a key of
 * the application, any shard will do, because gs_retry_begin then generates a key that belongs to that shard. */
static int shard_of_type(struct gs_routing *routing, const struct gs_request *request) {
    char prefix[ID_MAX] = "";
    read_parameter(request, "prefix=", prefix);
    int shard = gs_route_selector(NULL, prefix, routing->count);
    bool has_key = request->key != NULL && request->key[0] != '\0';
    const char *key = has_key ? request->key : header_of(request, "Idempotency-Key:");
    return shard >= 0 || strcmp(request->method, "POST") != 0 ? shard
           : key != NULL                                      ? (int)gs_route_key(key, routing->count)
                                                              : (int)(routing->rotation++ % routing->count);
}

static bool has_path(const struct gs_request *request, const char *path) {
    return strcspn(request->path, "?") == strlen(path) && gs_text_starts_with(request->path, path);
}

int gs_route_request(struct gs_routing *routing, const struct gs_request *request) {
    if (routing->count > 0 && header_of(request, "Shard:") != NULL) {
        return GS_ROUTING_OWN_HEADER;
    }
    if (routing->count == 0 || !routing->routes) {
        return (int)routing->index;
    }
    if (has_path(request, "/me")) {
        return 0;
    }
    char id[ID_MAX];
    if (gs_request_is_action(request) && read_parameter(request, "player=", id)) {
        return (int)gs_route_id(id, routing->count);
    }
    const char *path = request->path;
    bool posts = strcmp(request->method, "POST") == 0, is_state = gs_text_starts_with(path, "/state/");
    if (posts && (has_path(request, "/events") || has_path(request, "/state/read"))) {
        return shard_of_body(request->body, routing->count);
    }
    if (has_path(request, "/events") || has_path(request, "/timers") || has_path(request, "/violations")) {
        bool has_id = read_parameter(request, "id=", id) && id[0] != '\0';
        return has_id ? (int)gs_route_id(id, routing->count) : GS_ROUTING_NO_SHARD;
    }
    if (!is_state && !gs_text_starts_with(path, "/events/") && !gs_text_starts_with(path, "/public/") &&
        !gs_text_starts_with(path, "/timers/")) {
        return GS_ROUTING_NO_SHARD;
    }
    const char *type = path + strcspn(path + 1, "/") + 2;
    const char *after = type + strcspn(type, "/?");
    if (*after != '/') {
        return is_state ? shard_of_type(routing, request) : GS_ROUTING_NO_SHARD;
    }
    decode(after + 1, "/?", id);
    return (int)gs_route_id(id, routing->count);
}

static int set_problem(struct gs_client_response *response, int status, const char *code, const char *detail) {
    gs_client_response_clear(response);
    response->status = status;
    gs_text_add(&response->body, "{\"status\":");
    gs_text_add_integer(&response->body, status);
    gs_text_add_quoted(&response->body, ",\"code\":", code);
    gs_text_add_quoted(&response->body, ",\"detail\":", detail);
    gs_text_add(&response->body, "}");
    return response->body.failed ? GS_ENOMEM : 0;
}

int gs_routing_reject(enum gs_routing_problem problem, struct gs_client_response *response) {
    if (problem == GS_ROUTING_SEVERAL_SHARDS) {
        return set_problem(response, 422, "cross_shard",
                           "the live query selects aggregates of several shards: start one query for each shard");
    }
    return set_problem(response, 400, "shard_required",
                       problem == GS_ROUTING_OWN_HEADER
                           ? "the client sets the Shard header: use gs_async_shard(client, 0) or "
                             "gs_client_shard(client, 0) instead"
                           : "no aggregate or player determines the shard of this call: use a current shard, "
                             "such as gs_async_shard(client, 0) or gs_client_shard(client, 0)");
}

int gs_routing_check_read(const struct gs_routing *routing, struct gs_client_response *response) {
    if (routing->count == 0 || response->status >= 400 || response->shard[0] == '\0') {
        return 0;
    }
    char own[24], detail[160];
    snprintf(own, sizeof own, "%" PRIu32 "/%" PRIu32, routing->index, routing->count);
    if (strcmp(own, response->shard) == 0) {
        return 0;
    }
    snprintf(detail, sizeof detail, "the response is from shard %s, not %s: check the client's number of shards",
             response->shard, own);
    return set_problem(response, 421, "wrong_shard", detail);
}
