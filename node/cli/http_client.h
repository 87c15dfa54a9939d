/* A small HTTP client over libcurl: one keep-alive connection to one node. Not thread-safe; one client a thread. */
#ifndef GS_NODE_CLI_HTTP_CLIENT_H
#define GS_NODE_CLI_HTTP_CLIENT_H

#include "node/base/shard.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_HTTP_TAG_SIZE = 40 };

struct gs_http_client;
extern _Atomic unsigned gs_http_unauthorized_count; /* the responses with 401, of all clients */

/* `url` is the node's base URL, `token` may be NULL; both are copied. */
struct gs_http_client *gs_http_client_new(const char *url, const char *token);
void gs_http_client_free(struct gs_http_client *client);
/* How long a request may take; 30 s if nothing is said. */
void gs_http_client_limit(struct gs_http_client *client, uint32_t seconds);
/* Ignores the proxy that the environment names. A client for a loopback URL always does. */
void gs_http_client_bypass_proxy(struct gs_http_client *client);
/* Sends the header `Shard` with all later requests, or no such header if `shard` is zeroed. */
void gs_http_client_name_shard(struct gs_http_client *client, struct gs_shard shard);
/* Sends the header `Home: borrow` with all later requests. */
void gs_http_client_borrow_homes(struct gs_http_client *client);
/* Sets whether later requests without an idempotency key have the header `Prefer: handling=lenient`. */
void gs_http_client_mark_lenient(struct gs_http_client *client, bool is_lenient);
/* Sends the header If-Match with later requests, or no such header if `tag` is empty. `tag` is copied. */
void gs_http_client_require(struct gs_http_client *client, const char *tag);
/* Copies the header Preview-Tag of the last response, or an empty string. */
void gs_http_client_read_tag(struct gs_http_client *client, char ret_tag[GS_HTTP_TAG_SIZE]);
/* Sets whether later requests with an idempotency key have the header `Prefer: retry`. */
void gs_http_client_mark_retry(struct gs_http_client *client, bool is_retry);

struct gs_http_answer {
    bool is_sent;          /* the request may have reached the node */
    long status;           /* HTTP status, 0 if there was no answer */
    struct gs_buffer body; /* reused from call to call */
};

/* One request; `body` NULL for none; `idempotency_key` NULL for none. 0 when there was an answer of any status, else
 * GS_EIO with the reason in `problem->detail`. */
int gs_http_client_call(struct gs_http_client *client, const char *method, const char *path, struct gs_slice body,
                        const char *idempotency_key, struct gs_http_answer *answer, struct gs_problem *problem);

/* Sends a request, and replaces `value` with the JSON response of any status, as a canonical value. If there is no
 * response or it is not JSON, it returns an error, and `value` is empty. */
int gs_http_client_json(struct gs_http_client *client, const char *method, const char *path, struct gs_slice body,
                        struct gs_http_answer *answer, struct gs_buffer *value, struct gs_problem *problem);

/* True if the same request may do better in a moment: there was no answer, or the node has no room for it now. */
bool gs_http_may_try_again(int error, long status);

/* A header of the last answer, or NULL; valid until the next call. */
const char *gs_http_client_header(struct gs_http_client *client, const char *name);

/* The status of a refusal, and what its problem document says, or the whole answer; cut to fit. */
void gs_http_answer_refusal(const struct gs_http_answer *answer, char *ret_text, size_t size);

#endif
