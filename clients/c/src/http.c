#include "http.h"

#include "system.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CONNECT_MS = 3000, IDLE_MAX_S = 30, KEEPALIVE_IDLE_S = 15, KEEPALIVE_INTERVAL_S = 4, WAY_BACK_MAX_MS = 1000 };

void gs_client_response_clear(struct gs_client_response *response) {
    gs_text_clear(&response->body);
    gs_text_clear(&response->etag);
    gs_text_clear(&response->causal_token);
    gs_text_clear(&response->location);
    response->status = 0;
    response->retry_after_ms = 0;
    response->shard[0] = response->region[0] = response->error[0] = '\0';
}

void gs_client_response_close(struct gs_client_response *response) {
    free(response->body.bytes);
    free(response->etag.bytes);
    free(response->causal_token.bytes);
    free(response->location.bytes);
}

static bool is_named(const char *name, size_t length, const char *wanted) {
    return length == strlen(wanted) && curl_strnequal(name, wanted, length);
}

int gs_client_response_add_header(struct gs_client_response *response, const char *name, size_t name_length,
                                  const char *value, size_t length) {
    if (is_named(name, name_length, "ETag")) {
        return gs_text_append(&response->etag, value, length);
    }
    if (is_named(name, name_length, "Causal-Token")) {
        return gs_text_append(&response->causal_token, value, length);
    }
    if (is_named(name, name_length, "Location")) {
        return gs_text_append(&response->location, value, length);
    }
    if (is_named(name, name_length, "Shard") && length > 0 && length < sizeof response->shard) {
        snprintf(response->shard, sizeof response->shard, "%.*s", (int)length, value);
    }
    if (is_named(name, name_length, "Idempotency-Region") && length > 0 && length < sizeof response->region) {
        snprintf(response->region, sizeof response->region, "%.*s", (int)length, value);
    }
    if (is_named(name, name_length, "Retry-After") && length > 0) {
        unsigned long seconds = strtoul(value, NULL, 10);
        response->retry_after_ms = seconds < 3600 ? (uint32_t)seconds * 1000 : 3600000;
    }
    return 0;
}

static size_t take_body(char *bytes, size_t size, size_t count, void *context) {
    struct gs_transfer *transfer = context;
    struct gs_text *body = &transfer->response->body;
    bool fits = transfer->response_max == 0 || body->length + size * count <= transfer->response_max;
    return fits && gs_text_append(body, bytes, size * count) == 0 ? size * count : 0;
}

static size_t take_header(char *line, size_t size, size_t count, void *context) {
    const char *end = line + size * count;
    const char *colon = memchr(line, ':', size * count);
    if (colon == NULL) {
        return size * count;
    }
    const char *value = colon + 1;
    while (value < end && *value == ' ') {
        value++;
    }
    while (end > value && (end[-1] == '\r' || end[-1] == '\n' || end[-1] == ' ')) {
        end--;
    }
    int error = gs_client_response_add_header(context, line, (size_t)(colon - line), value, (size_t)(end - value));
    return error == 0 ? size * count : 0;
}

/* Adds a line, unless the value is "". */
static void add_header(struct gs_text *headers, const char *start, const char *value) {
    if (value[0] != '\0') {
        gs_text_add(headers, start);
        gs_text_append(headers, value, strlen(value) + 1);
    }
}

bool gs_header_is_prefer(const char *line) {
    return curl_strnequal(line, "Prefer:", 7);
}

void gs_exchange_add_preferences(const struct gs_exchange *exchange, struct gs_text *out) {
    for (const char *const *line = exchange->request->headers; line != NULL && *line != NULL; line++) {
        const char *value = gs_header_is_prefer(*line) ? *line + 7 + strspn(*line + 7, " ") : "";
        gs_text_add(out, value);
        gs_text_add(out, value[0] != '\0' ? ", " : "");
    }
    gs_text_add(out, exchange->follows_unknown && exchange->key[0] != '\0' ? "retry, " : "");
    gs_text_add(out, exchange->asks_room ? "room, deadline=" : "deadline=");
}

uint32_t gs_exchange_deadline_ms(uint32_t left_ms) {
    return left_ms - (left_ms / 5 < WAY_BACK_MAX_MS ? left_ms / 5 : WAY_BACK_MAX_MS);
}

int gs_transfer_prepare(struct gs_transfer *transfer, const struct gs_exchange *exchange) {
    const struct gs_request *request = exchange->request;
    struct gs_text *headers = &transfer->headers;
    transfer->end_ms = gs_system_ms() + exchange->timeout_ms;
    gs_text_add(&transfer->url, exchange->url);
    gs_text_add(&transfer->url, request->path);
    gs_text_add(&transfer->method, request->method);
    add_header(headers, "Authorization: Bearer ", exchange->token);
    add_header(headers, "Causal-Token: ", exchange->causal_token);
    add_header(headers, "Idempotency-Key: ", exchange->key);
    add_header(headers, "Idempotency-Region: ", exchange->region);
    add_header(headers, "Shard: ", exchange->shard);
    if (request->body != NULL) {
        gs_text_add(&transfer->body, request->body);
        add_header(headers, "Content-Type: ", "application/json");
    }
    for (const char *const *line = request->headers; line != NULL && *line != NULL; line++) {
        add_header(headers, "", gs_header_is_prefer(*line) ? "" : *line);
    }
    gs_text_add(&transfer->prefer, "Prefer: ");
    gs_exchange_add_preferences(exchange, &transfer->prefer);
    bool failed = transfer->url.failed || transfer->method.failed || transfer->body.failed || transfer->prefer.failed;
    return failed || headers->failed ? GS_ENOMEM : 0;
}

/* libcurl calls this when a connection, with its TLS handshake, is ready and the request is about to be sent. If a
 * reused connection closes, libcurl resends the request by itself. That would hide an uncertain attempt of a write. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the type is libcurl's */
static int on_sending(void *context, char *peer, char *local, int peer_port, int local_port) {
    struct gs_transfer *transfer = context;
    (void)peer;
    (void)local;
    (void)peer_port;
    (void)local_port;
    if (transfer->sent == GS_SENT_MAYBE && strcmp(transfer->method.bytes, "GET") != 0) {
        return CURL_PREREQFUNC_ABORT;
    }
    transfer->sent = GS_SENT_MAYBE;
    return CURL_PREREQFUNC_OK;
}

/* With HTTP/1.1, a timeout closes the connection; with HTTP/2, it would end only the stream. The connections that were
 * idle when a response was lost are probably dead too, and each would cost an attempt. Keepalive ends a long wait. */
static void avoid_dead_connections(CURL *curl, const struct gs_http_pool *pool) {
    uint64_t idle_max_s = (gs_system_ms() - pool->lost_ms) / 1000;
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_MAXAGE_CONN, idle_max_s < IDLE_MAX_S ? (long)idle_max_s + 1 : (long)IDLE_MAX_S);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPIDLE, (long)KEEPALIVE_IDLE_S);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPINTVL, (long)KEEPALIVE_INTERVAL_S);
}

int gs_transfer_begin(struct gs_transfer *transfer, CURL *curl, const struct gs_http_pool *pool,
                      struct gs_client_response *response) {
    transfer->response = response;
    transfer->sent = GS_SENT_NOT;
    const uint64_t now = gs_system_ms();
    const uint32_t timeout_ms = transfer->end_ms > now ? (uint32_t)(transfer->end_ms - now) : transfer->end_ms != 0;
    if (timeout_ms != 0) {
        gs_text_add_integer(&transfer->prefer, gs_exchange_deadline_ms(timeout_ms));
        add_header(&transfer->headers, "", gs_text_or_empty(&transfer->prefer));
    }
    if (transfer->prefer.failed || transfer->headers.failed) {
        return GS_ENOMEM;
    }
    for (size_t at = 0; at < transfer->headers.length; at += strlen(transfer->headers.bytes + at) + 1) {
        struct curl_slist *longer = curl_slist_append(transfer->list, transfer->headers.bytes + at);
        if (longer == NULL) {
            return GS_ENOMEM;
        }
        transfer->list = longer;
    }
    avoid_dead_connections(curl, pool);
    curl_easy_setopt(curl, CURLOPT_URL, transfer->url.bytes);
    curl_easy_setopt(curl, CURLOPT_NOBODY, strcmp(gs_text_or_empty(&transfer->method), "HEAD") == 0 ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, transfer->method.bytes);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, transfer->list);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)timeout_ms);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, response->error);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, transfer);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, response);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_sending);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, transfer);
    if (transfer->body.bytes != NULL) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)transfer->body.length);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, transfer->body.bytes);
    }
    return 0;
}

void gs_transfer_end(struct gs_transfer *transfer, CURL *curl, struct gs_http_pool *pool, CURLcode code) {
    struct gs_client_response *response = transfer->response;
    if (code == CURLE_OK) {
        transfer->sent = GS_SENT_RESPONDED;
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response->status);
    } else if (response->error[0] == '\0' || code == CURLE_ABORTED_BY_CALLBACK) {
        response->error[0] = '\0';
        strncat(response->error, curl_easy_strerror(code == CURLE_ABORTED_BY_CALLBACK ? CURLE_GOT_NOTHING : code),
                sizeof response->error - 1);
    }
    if (transfer->sent == GS_SENT_MAYBE) {
        pool->lost_ms = gs_system_ms();
    }
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, NULL);
}

void gs_transfer_close(struct gs_transfer *transfer) {
    curl_slist_free_all(transfer->list);
    free(transfer->url.bytes);
    free(transfer->method.bytes);
    free(transfer->body.bytes);
    free(transfer->headers.bytes);
    free(transfer->prefer.bytes);
}

int gs_exchange(CURL *curl, struct gs_http_pool *pool, const struct gs_exchange *exchange,
                struct gs_client_response *response, enum gs_sent *ret_sent) {
    struct gs_transfer transfer = {0};
    int error = gs_transfer_prepare(&transfer, exchange);
    gs_client_response_clear(response);
    curl_easy_reset(curl); /* open connections are retained */
    error = error == 0 ? gs_transfer_begin(&transfer, curl, pool, response) : error;
    if (error == 0) {
        gs_transfer_end(&transfer, curl, pool, curl_easy_perform(curl));
        *ret_sent = transfer.sent;
    }
    gs_transfer_close(&transfer);
    return error;
}
