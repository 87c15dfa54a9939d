#include "node/cli/http_client.h"

#include "node/base/items.h"
#include "node/runtime/config/url.h"

#include <globalstate/json_response.h>

#include <curl/curl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_S = 30, ANSWER_BYTES_MAX = 256 * 1024 * 1024 };

struct gs_http_client {
    CURL *curl;
    struct curl_slist *headers; /* sent with every request */
    struct gs_buffer url;
    size_t base_length;
    struct gs_shard shard;
    bool borrows, is_lenient, is_retry;
    char tag[GS_HTTP_TAG_SIZE];
};

_Atomic unsigned gs_http_unauthorized_count;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void initialise(void) {
    curl_global_init(CURL_GLOBAL_DEFAULT);
}

static size_t on_body(char *bytes, size_t size, size_t count, void *context) {
    struct gs_buffer *body = context;
    if (body->length + size * count > ANSWER_BYTES_MAX) {
        return 0;
    }
    gs_buffer_append(body, bytes, size * count);
    return size * count;
}

static void prepare(struct gs_http_client *client, const char *token) {
    struct gs_buffer header = {0};
    client->headers = curl_slist_append(client->headers, "Content-Type: application/json");
    client->headers = curl_slist_append(client->headers, "Expect:");
    if (token != NULL) {
        gs_buffer_printf(&header, "Authorization: Bearer %s", token);
        gs_buffer_byte(&header, '\0');
        client->headers = curl_slist_append(client->headers, (const char *)header.bytes);
        gs_buffer_close(&header);
    }
    curl_easy_setopt(client->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(client->curl, CURLOPT_PATH_AS_IS, 1L); /* an id ".." is not to lead to another route */
    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT, (long)TIMEOUT_S);
    curl_easy_setopt(client->curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(client->curl, CURLOPT_PROTOCOLS_STR, "http,https");
}

struct gs_http_client *gs_http_client_new(const char *url, const char *token) {
    pthread_once(&once, initialise);
    struct gs_http_client *client = calloc(1, sizeof *client);
    client->curl = curl_easy_init();
    size_t length = strlen(url);
    while (length > 0 && url[length - 1] == '/') {
        length--;
    }
    gs_buffer_append(&client->url, url, length);
    client->base_length = length;
    prepare(client, token);
    if (gs_url_is_loopback(url)) { /* a proxy elsewhere cannot reach it, and must not see the token */
        curl_easy_setopt(client->curl, CURLOPT_PROXY, "");
    }
    return client;
}

void gs_http_client_free(struct gs_http_client *client) {
    if (client == NULL) {
        return;
    }
    curl_slist_free_all(client->headers);
    curl_easy_cleanup(client->curl);
    gs_buffer_close(&client->url);
    free(client);
}

void gs_http_client_limit(struct gs_http_client *client, uint32_t seconds) {
    curl_easy_setopt(client->curl, CURLOPT_TIMEOUT, (long)seconds);
}

void gs_http_client_bypass_proxy(struct gs_http_client *client) {
    curl_easy_setopt(client->curl, CURLOPT_PROXY, "");
}

void gs_http_client_borrow_homes(struct gs_http_client *client) {
    client->borrows = true;
}

void gs_http_client_name_shard(struct gs_http_client *client, struct gs_shard shard) {
    client->shard = shard;
}

void gs_http_client_mark_lenient(struct gs_http_client *client, bool is_lenient) {
    client->is_lenient = is_lenient;
}

void gs_http_client_require(struct gs_http_client *client, const char *tag) {
    (void)snprintf(client->tag, sizeof client->tag, "%s", tag);
}

void gs_http_client_read_tag(struct gs_http_client *client, char ret_tag[GS_HTTP_TAG_SIZE]) {
    const char *tag = gs_http_client_header(client, "Preview-Tag");
    (void)snprintf(ret_tag, GS_HTTP_TAG_SIZE, "%s", tag != nullptr ? tag : "");
}

void gs_http_client_mark_retry(struct gs_http_client *client, bool is_retry) {
    client->is_retry = is_retry;
}

/* If a reused connection closes, libcurl resends the request by itself, which would hide an unknown outcome. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the type is libcurl's */
static int send_once(void *context, char *peer, char *local, int peer_port, int local_port) {
    struct gs_http_answer *answer = context;
    const bool is_resent = answer->is_sent;
    (void)peer, (void)local, (void)peer_port, (void)local_port;
    answer->is_sent = true;
    return is_resent ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

static int perform(struct gs_http_client *client, struct curl_slist *headers, struct gs_http_answer *answer,
                   struct gs_problem *problem) {
    char reason[CURL_ERROR_SIZE] = "";
    answer->body.length = 0;
    answer->status = 0;
    answer->is_sent = false;
    curl_easy_setopt(client->curl, CURLOPT_PREREQDATA, answer);
    curl_easy_setopt(client->curl, CURLOPT_URL, client->url.bytes);
    curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(client->curl, CURLOPT_WRITEDATA, &answer->body);
    curl_easy_setopt(client->curl, CURLOPT_ERRORBUFFER, reason);
    CURLcode result = curl_easy_perform(client->curl);
    curl_easy_setopt(client->curl, CURLOPT_ERRORBUFFER, NULL);
    if (result != CURLE_OK) {
        return gs_problem_set(problem, GS_EIO, "", "%s: %s", (const char *)client->url.bytes,
                              result == CURLE_ABORTED_BY_CALLBACK ? "the connection was closed"
                              : reason[0] != '\0'                 ? reason
                                                                  : curl_easy_strerror(result));
    }
    curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &answer->status);
    gs_http_unauthorized_count += answer->status == 401 ? 1 : 0;
    return 0;
}

int gs_http_client_call(struct gs_http_client *client, const char *method, const char *path, struct gs_slice body,
                        const char *idempotency_key, struct gs_http_answer *answer, struct gs_problem *problem) {
    client->url.length = client->base_length;
    gs_buffer_text(&client->url, path);
    gs_buffer_byte(&client->url, '\0');
    curl_easy_setopt(client->curl, CURLOPT_CUSTOMREQUEST, method);
    curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, body.bytes);
    curl_easy_setopt(client->curl, CURLOPT_POSTFIELDSIZE, (long)body.length);
    if (body.bytes == NULL) {
        curl_easy_setopt(client->curl, CURLOPT_HTTPGET, 1L);
    }
    char shard[32];
    snprintf(shard, sizeof shard, "Shard: %u", client->shard.index);
    char home[] = "Home: borrow";
    char match[sizeof "If-Match: " + GS_HTTP_TAG_SIZE];
    snprintf(match, sizeof match, "If-Match: %s", client->tag);
    struct curl_slist with_match = {.data = match, .next = client->headers};
    struct curl_slist with_home = {.data = home, .next = client->tag[0] != '\0' ? &with_match : client->headers};
    struct curl_slist with_shard = {.data = shard, .next = client->borrows ? &with_home : with_home.next};
    struct curl_slist first = {.next = client->shard.count > 0 ? &with_shard : with_shard.next};
    char header[300];
    snprintf(header, sizeof header, "Idempotency-Key: %s", idempotency_key != NULL ? idempotency_key : "");
    first.data = header;
    char retry[] = "Prefer: retry";
    struct curl_slist marked = {.data = retry, .next = &first};
    char lenient[] = "Prefer: handling=lenient";
    struct curl_slist with_lenient = {.data = lenient, .next = first.next};
    struct curl_slist *without_key = client->is_lenient ? &with_lenient : first.next;
    curl_easy_setopt(client->curl, CURLOPT_PREREQFUNCTION, idempotency_key != NULL ? send_once : NULL);
    return perform(client,
                   idempotency_key == NULL ? without_key
                   : client->is_retry      ? &marked
                                           : &first,
                   answer, problem);
}

int gs_http_client_json(struct gs_http_client *client, const char *method, const char *path, struct gs_slice body,
                        struct gs_http_answer *answer, struct gs_buffer *value, struct gs_problem *problem) {
    int error = gs_http_client_call(client, method, path, body, NULL, answer, problem);
    value->length = 0;
    error = error != 0 ? error : gs_json_parse_response(gs_contents_of(&answer->body), value, problem);
    value->length = error == 0 ? value->length : 0;
    return error;
}

const char *gs_http_client_header(struct gs_http_client *client, const char *name) {
    struct curl_header *header = NULL;
    return curl_easy_header(client->curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value : NULL;
}

void gs_http_answer_refusal(const struct gs_http_answer *answer, char *ret_text, size_t size) {
    struct gs_buffer value = {0};
    struct gs_slice detail = {0};
    const char *text = answer->body.length > 0 ? (const char *)answer->body.bytes : "";
    if (gs_json_parse(text, answer->body.length, 8, &value, NULL) == 0) {
        detail = gs_map_text(gs_contents_of(&value), "detail");
    }
    detail = detail.length > 0 ? detail : gs_slice_make(text, answer->body.length);
    snprintf(ret_text, size, "%ld: %.*s", answer->status, (int)detail.length, (const char *)detail.bytes);
    gs_buffer_close(&value);
}

bool gs_http_may_try_again(int error, long status) {
    return error != 0 || status == 429 || status == 503 || status == 502 || status == 504 || status == 408;
}
