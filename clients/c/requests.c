/* The requests that have functions of their own. */
#include "clients/c/client.h"

#include <stdlib.h>
#include <string.h>

/* How long a region may wait because the caller wants it to. */
static uint32_t wait_of(const struct gs_request *request) {
    for (const char *const *line = request->headers; line != NULL && *line != NULL; line++) {
        if (strncmp(*line, "Wait:", 5) == 0) {
            unsigned long ms = strtoul(*line + 5, NULL, 10);
            return ms < 10000 ? (uint32_t)ms : 10000;
        }
    }
    return 0;
}

int gs_client_send(struct gs_client *client, const struct gs_request *request, struct gs_reply *ret_reply) {
    return gs_client_send_for(client, request, wait_of(request), client->timeout_ms, ret_reply);
}

/* Types and ids have no character that has to be encoded; one that has is none, and the node says so. */
static int send_state(struct gs_client *client, const char *method, const char *type, const char *id, const char *body,
                      struct gs_reply *ret_reply) {
    struct gs_text path = {0};
    int error = gs_text_set(&path, "/state/");
    const char *const parts[] = {type, id};
    for (size_t i = 0; i < 2 && error == 0; i++) {
        char *escaped = curl_easy_escape(client->curl, parts[i], (int)strlen(parts[i]));
        error = escaped == NULL ? GS_ENOMEM : gs_text_append(&path, escaped, strlen(escaped));
        error = error == 0 && i == 0 ? gs_text_append(&path, "/", 1) : error;
        curl_free(escaped);
    }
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
