/* One request to one region, over libcurl. */
#ifndef GS_CLIENTS_C_HTTP_H
#define GS_CLIENTS_C_HTTP_H

#include "text.h"

#include <globalstate/client.h>

#include <curl/curl.h>

struct gs_answer {
    long status; /* 0: none */
    uint32_t retry_after_ms;
    struct gs_text body, etag, causal_token;
    char shard[16];              /* the Shard header, or "" */
    char error[CURL_ERROR_SIZE]; /* why there is none */
};
void gs_answer_clear(struct gs_answer *answer);
void gs_answer_close(struct gs_answer *answer);
/* Records a response header if the client uses it. The name is case-insensitive. Error: GS_ENOMEM. */
int gs_answer_add_header(struct gs_answer *answer, const char *name, size_t name_length, const char *value,
                         size_t length);

struct gs_exchange {
    const char *url; /* of the region */
    const struct gs_request *request;
    const char *token, *causal_token, *key; /* "": none */
    const char *shard;                      /* the value of the Shard header, or "" */
    uint32_t timeout_ms;
};

enum gs_sent {
    GS_SENT_ANSWERED,
    GS_SENT_NOT,  /* the region has surely heard nothing */
    GS_SENT_MAYBE /* it may have, and its answer was lost */
};

/* An exchange with its own copy of all data, so that another thread can run it. Zero-initialize it. */
struct gs_transfer {
    struct gs_text url, method;
    struct gs_text body;    /* `bytes` is NULL if there is no body */
    struct gs_text headers; /* each line ends with a NUL */
    uint32_t timeout_ms;
    size_t answer_max; /* a longer response body fails the transfer; 0 means no limit */
    enum gs_sent sent;
    struct gs_answer *answer;
    struct curl_slist *list;
};

/* Copies the exchange without calling libcurl. Error: GS_ENOMEM. */
int gs_transfer_prepare(struct gs_transfer *transfer, const struct gs_exchange *exchange);

/* The state of the connections that libcurl keeps open for one easy or multi handle. Zero-initialize it. */
struct gs_http_pool {
    uint64_t lost_ms; /* when a request last got no response */
};

/* Sets the options of `curl`. `transfer` and `answer` must stay in place until gs_transfer_end. Error: GS_ENOMEM. */
int gs_transfer_begin(struct gs_transfer *transfer, CURL *curl, const struct gs_http_pool *pool,
                      struct gs_answer *answer);
/* Completes `sent` and the answer from libcurl's result. */
void gs_transfer_end(struct gs_transfer *transfer, CURL *curl, struct gs_http_pool *pool, CURLcode code);
void gs_transfer_close(struct gs_transfer *transfer);

/* GS_ENOMEM; else 0, and `ret_sent` says what became of it. */
int gs_exchange(CURL *curl, struct gs_http_pool *pool, const struct gs_exchange *exchange, struct gs_answer *answer,
                enum gs_sent *ret_sent);

#endif
