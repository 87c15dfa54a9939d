/* Sends one HTTP request to one region with libcurl, without retries. */
#ifndef GS_CLIENTS_C_HTTP_H
#define GS_CLIENTS_C_HTTP_H

#include "text.h"

#include <globalstate/client.h>

#include <curl/curl.h>

enum { GS_REGION_NAME_SIZE = 65 };

struct gs_client_response {
    long status; /* 0 if there was no response */
    uint32_t retry_after_ms;
    struct gs_text body, etag, causal_token, location;
    char shard[16];                   /* the Shard header, or "" */
    char region[GS_REGION_NAME_SIZE]; /* the Idempotency-Region header, or "" */
    char error[CURL_ERROR_SIZE];      /* the reason why there was no response */
};
void gs_client_response_clear(struct gs_client_response *response);
void gs_client_response_close(struct gs_client_response *response);
/* Records a response header if the client uses it. The name is case-insensitive. Error: GS_ENOMEM. */
int gs_client_response_add_header(struct gs_client_response *response, const char *name, size_t name_length,
                                  const char *value, size_t length);

struct gs_exchange {
    const char *url; /* the region's URL */
    const struct gs_request *request;
    const char *token, *causal_token, *key; /* each is "" if it is absent */
    const char *shard;                      /* the value of the Shard header, or "" */
    const char *region;                     /* the value of the Idempotency-Region header, or "" */
    uint32_t timeout_ms;
    bool asks_room;
    bool follows_unknown; /* an earlier attempt of the call is uncertain */
};

/* Returns true if the header line is a Prefer header. */
bool gs_header_is_prefer(const char *line);
/* Appends the value of the attempt's Prefer header, up to the number of its deadline. */
void gs_exchange_add_preferences(const struct gs_exchange *exchange, struct gs_text *out);
/* Returns that number for an attempt that times out in `left_ms`. */
uint32_t gs_exchange_deadline_ms(uint32_t left_ms);

enum gs_sent {
    GS_SENT_RESPONDED,
    GS_SENT_NOT,  /* the request certainly did not reach the region */
    GS_SENT_MAYBE /* the request may have reached the region, but no response arrived */
};

/* An HTTP request with its own copy of all data, so that another thread can send it. Zero-initialize it. */
struct gs_transfer {
    struct gs_text url, method;
    struct gs_text body;    /* `bytes` is NULL if there is no body */
    struct gs_text headers; /* each line ends with a NUL */
    struct gs_text prefer;  /* the Prefer line without its deadline, because the transfer may wait for a connection */
    uint64_t end_ms;        /* when the transfer times out, or 0 */
    size_t response_max;    /* a longer response body fails the transfer; 0 means no limit */
    enum gs_sent sent;
    struct gs_client_response *response;
    struct curl_slist *list;
};

/* Copies the request's URL, method, headers and body from `exchange` into `transfer`, without calling libcurl. Returns
 * 0 or GS_ENOMEM. */
int gs_transfer_prepare(struct gs_transfer *transfer, const struct gs_exchange *exchange);

/* The state of the connections that libcurl keeps open for one easy or multi handle. Zero-initialize it. */
struct gs_http_pool {
    uint64_t lost_ms; /* when a request last got no response */
};

/* Sets the options of `curl`. `transfer` and `response` must stay in place until gs_transfer_end. Error: GS_ENOMEM. */
int gs_transfer_begin(struct gs_transfer *transfer, CURL *curl, const struct gs_http_pool *pool,
                      struct gs_client_response *response);
/* Records the outcome of a finished request from libcurl's result `code`: sets transfer->sent, and the response's HTTP
 * status or error text. */
void gs_transfer_end(struct gs_transfer *transfer, CURL *curl, struct gs_http_pool *pool, CURLcode code);
void gs_transfer_close(struct gs_transfer *transfer);

/* Sends the request and waits. Returns GS_ENOMEM, or 0 with the outcome in `ret_sent`. */
int gs_exchange(CURL *curl, struct gs_http_pool *pool, const struct gs_exchange *exchange,
                struct gs_client_response *response, enum gs_sent *ret_sent);

#endif
