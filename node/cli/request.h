/* Sends a command's requests to the shard that it is visiting, and returns the JSON response or reports the error. */
#ifndef GS_NODE_CLI_REQUEST_H
#define GS_NODE_CLI_REQUEST_H

#include "node/cli/http_client.h"
#include "node/cli/shards.h"

/* The caller sets `shards` and any of the next three members, and zeroes the others. The first request connects. */
struct gs_cli_client {
    const struct gs_shards *shards; /* borrowed */
    uint32_t timeout_s;             /* 0 for the default */
    bool reports_body;              /* an error message has the whole problem document, instead of its detail */
    bool accepts_text;              /* a successful response need not be JSON */

    /* These members describe the last request. */
    struct gs_http_answer answer;
    struct gs_slice json;      /* the response of any status as a canonical value, or empty */
    struct gs_problem problem; /* why `json` is empty */

    struct gs_http_client *http;
    struct gs_buffer value;
};

void gs_cli_client_close(struct gs_cli_client *client);

/* Sends a request. Returns the exit status: 0 for a JSON response with status 200, or 1 after reporting the error.
 * `body` may be NULL. `path` is a format, whose arguments may point into the previous response. */
int gs_cli_request(struct gs_cli_client *client, const char *method, const struct gs_buffer *body, const char *path,
                   ...) __attribute__((format(printf, 4, 5)));

/* These are the two halves of gs_cli_request, for a command that retries or expects some errors. The first returns the
 * HTTP status, or 0 if there is no response, and prints nothing. The second returns the exit status. */
long gs_cli_send(struct gs_cli_client *client, const char *method, const struct gs_buffer *body, const char *path, ...)
    __attribute__((format(printf, 4, 5)));
int gs_cli_check(const struct gs_cli_client *client);

/* Sends an idempotent request to all selected shards, and prints each response with `print`. It repeats the request
 * for five minutes while a node responds with 504. Returns the result of gs_shards_finish with `advice`. */
int gs_cli_request_all(struct gs_shards *shards, const char *method, const struct gs_buffer *body, const char *path,
                       void (*print)(struct gs_slice json, struct gs_shard shard), const char *advice);

/* Asks on the terminal. Returns true for "y" and "yes". */
bool gs_cli_confirm(const char *question);

void gs_cli_pause(long ms);

#endif
