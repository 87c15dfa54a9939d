/* One request to one region, over libcurl. */
#ifndef GS_CLIENTS_C_HTTP_H
#define GS_CLIENTS_C_HTTP_H

#include <globalstate/client.h>

#include <curl/curl.h>

/* A text that grows, with a NUL at its end. Zero-initialise; free(bytes). */
struct gs_text {
    char *bytes; /* NULL: nothing yet */
    size_t length, capacity;
};

void gs_text_clear(struct gs_text *text);
int gs_text_append(struct gs_text *text, const char *bytes, size_t length); /* GS_ENOMEM */
int gs_text_set(struct gs_text *text, const char *value);                   /* GS_ENOMEM; NULL is as "" */
const char *gs_text_or_empty(const struct gs_text *text);

struct gs_answer {
    long status; /* 0: none */
    uint32_t retry_after_ms;
    struct gs_text body, etag, causal_token;
    char error[CURL_ERROR_SIZE]; /* why there is none */
};
void gs_answer_close(struct gs_answer *answer);

struct gs_exchange {
    const char *url; /* of the region */
    const struct gs_request *request;
    const char *token, *causal_token, *key; /* "": none */
    uint32_t timeout_ms;
};

enum gs_sent {
    GS_SENT_ANSWERED,
    GS_SENT_NOT,  /* the region has surely heard nothing */
    GS_SENT_MAYBE /* it may have, and its answer was lost */
};

/* GS_ENOMEM; else 0, and `ret_sent` says what became of it. */
int gs_exchange(CURL *curl, const struct gs_exchange *exchange, struct gs_answer *answer, enum gs_sent *ret_sent);

#endif
