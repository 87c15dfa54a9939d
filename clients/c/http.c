#include "clients/c/http.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { CONNECT_MS = 3000 };

void gs_text_clear(struct gs_text *text) {
    text->length = 0;
    if (text->bytes != NULL) {
        text->bytes[0] = '\0';
    }
}

int gs_text_append(struct gs_text *text, const char *bytes, size_t length) {
    if (text->capacity - text->length <= length) {
        size_t capacity = (text->length + length + 1) * 2;
        char *grown = realloc(text->bytes, capacity);
        if (grown == NULL) {
            return GS_ENOMEM;
        }
        text->bytes = grown;
        text->capacity = capacity;
    }
    memcpy(text->bytes + text->length, bytes, length);
    text->length += length;
    text->bytes[text->length] = '\0';
    return 0;
}

int gs_text_set(struct gs_text *text, const char *value) {
    struct gs_text fresh = {0};
    if (gs_text_append(&fresh, value != NULL ? value : "", value != NULL ? strlen(value) : 0) != 0) {
        return GS_ENOMEM;
    }
    free(text->bytes);
    *text = fresh;
    return 0;
}

const char *gs_text_or_empty(const struct gs_text *text) {
    return text->bytes != NULL ? text->bytes : "";
}

void gs_answer_close(struct gs_answer *answer) {
    free(answer->body.bytes);
    free(answer->etag.bytes);
    free(answer->causal_token.bytes);
}

static size_t take_body(char *bytes, size_t size, size_t count, void *context) {
    struct gs_answer *answer = context;
    return gs_text_append(&answer->body, bytes, size * count) == 0 ? size * count : 0;
}

/* The value of a header line, if it is the header of this name. */
static bool read_header(const char *line, size_t length, const char *name, const char **ret_value, size_t *ret_length) {
    size_t at = strlen(name);
    if (length <= at || strncasecmp(line, name, at) != 0 || line[at] != ':') {
        return false;
    }
    at++;
    while (at < length && line[at] == ' ') {
        at++;
    }
    while (length > at && (line[length - 1] == '\r' || line[length - 1] == '\n' || line[length - 1] == ' ')) {
        length--;
    }
    *ret_value = line + at;
    *ret_length = length - at;
    return true;
}

static size_t take_header(char *line, size_t size, size_t count, void *context) {
    struct gs_answer *answer = context;
    const char *value = NULL;
    size_t length = 0;
    int error = 0;
    if (read_header(line, size * count, "ETag", &value, &length)) {
        error = gs_text_append(&answer->etag, value, length);
    } else if (read_header(line, size * count, "Causal-Token", &value, &length)) {
        error = gs_text_append(&answer->causal_token, value, length);
    } else if (read_header(line, size * count, "Retry-After", &value, &length)) {
        unsigned long seconds = strtoul(value, NULL, 10);
        answer->retry_after_ms = seconds < 3600 ? (uint32_t)seconds * 1000 : 3600000;
    }
    return error == 0 ? size * count : 0;
}

/* Adds "NAME: VALUE", unless the value is "". */
static int add_header(struct curl_slist **list, const char *name, const char *value) {
    struct gs_text line = {0};
    int error = 0;
    if (value[0] != '\0') {
        error = gs_text_append(&line, name, strlen(name));
        error = error == 0 ? gs_text_append(&line, ": ", 2) : error;
        error = error == 0 ? gs_text_append(&line, value, strlen(value)) : error;
        struct curl_slist *longer = error == 0 ? curl_slist_append(*list, line.bytes) : NULL;
        error = longer != NULL ? 0 : GS_ENOMEM;
        *list = longer != NULL ? longer : *list;
        free(line.bytes);
    }
    return error;
}

static int make_headers(const struct gs_exchange *exchange, struct curl_slist **list) {
    struct gs_text bearer = {0};
    int error = 0;
    if (exchange->token[0] != '\0') {
        error = gs_text_append(&bearer, "Bearer ", 7);
        error = error == 0 ? gs_text_append(&bearer, exchange->token, strlen(exchange->token)) : error;
    }
    error = error == 0 ? add_header(list, "Authorization", gs_text_or_empty(&bearer)) : error;
    free(bearer.bytes);
    error = error == 0 ? add_header(list, "Causal-Token", exchange->causal_token) : error;
    error = error == 0 ? add_header(list, "Idempotency-Key", exchange->key) : error;
    error = error == 0 ? add_header(list, "Content-Type", exchange->request->body != NULL ? "application/json" : "")
                       : error;
    for (const char *const *line = exchange->request->headers; line != NULL && *line != NULL && error == 0; line++) {
        struct curl_slist *longer = curl_slist_append(*list, *line);
        error = longer != NULL ? 0 : GS_ENOMEM;
        *list = longer != NULL ? longer : *list;
    }
    return error;
}

static void prepare(CURL *curl, const struct gs_exchange *exchange, const char *url, struct curl_slist *headers,
                    struct gs_answer *answer) {
    const char *body = exchange->request->body;
    curl_easy_reset(curl); /* connections stay */
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_NOBODY, strcmp(exchange->request->method, "HEAD") == 0 ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, exchange->request->method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)exchange->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, answer->error);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, take_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, answer);
    if (body != NULL) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)strlen(body));
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    }
}

/* libcurl calls this when a connection, with its TLS handshake, is ready and the request is about to be sent. */
/* NOLINTNEXTLINE(readability-non-const-parameter): the type is libcurl's */
static int on_sending(void *context, char *peer, char *local, int peer_port, int local_port) {
    (void)peer;
    (void)local;
    (void)peer_port;
    (void)local_port;
    *(enum gs_sent *)context = GS_SENT_MAYBE;
    return CURL_PREREQFUNC_OK;
}

int gs_exchange(CURL *curl, const struct gs_exchange *exchange, struct gs_answer *answer, enum gs_sent *ret_sent) {
    struct gs_text url = {0};
    struct curl_slist *headers = NULL;
    gs_text_clear(&answer->body);
    gs_text_clear(&answer->etag);
    gs_text_clear(&answer->causal_token);
    answer->status = 0;
    answer->retry_after_ms = 0;
    answer->error[0] = '\0';
    int error = gs_text_append(&url, exchange->url, strlen(exchange->url));
    error = error == 0 ? gs_text_append(&url, exchange->request->path, strlen(exchange->request->path)) : error;
    error = error == 0 ? make_headers(exchange, &headers) : error;
    if (error == 0) {
        prepare(curl, exchange, url.bytes, headers, answer);
        enum gs_sent sent = GS_SENT_NOT;
        curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_sending);
        curl_easy_setopt(curl, CURLOPT_PREREQDATA, &sent);
        CURLcode code = curl_easy_perform(curl);
        *ret_sent = code == CURLE_OK ? GS_SENT_ANSWERED : sent;
        if (code == CURLE_OK) {
            curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer->status);
        } else if (answer->error[0] == '\0') {
            strncat(answer->error, curl_easy_strerror(code), sizeof answer->error - 1);
        }
        curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, NULL);
    }
    curl_slist_free_all(headers);
    free(url.bytes);
    return error;
}
