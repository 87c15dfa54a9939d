/* Sends many requests to one URL over a fixed number of connections, and retries temporary failures.
 *
 * Each connection has a thread, which takes jobs from a bounded queue. A job sends its own requests in order. */
#ifndef GS_NODE_CLI_SENDER_H
#define GS_NODE_CLI_SENDER_H

#include "node/cli/http_client.h"
#include "node/cli/options.h"

/* A connection, with the outcome of its last attempt. */
struct gs_sender_connection {
    struct gs_http_client *client;
    struct gs_http_answer answer;
    int error; /* of gs_http_client_call, with `problem` */
    struct gs_problem problem;
    uint64_t elapsed_us;
    bool follows_unknown; /* an earlier attempt of the request has an unknown outcome */
};

/* All members are borrowed. */
struct gs_sender_request {
    const char *method, *path;
    struct gs_slice body;
    const char *idempotency_key;
    struct gs_shard shard;
    /* Is called after each attempt. NULL selects gs_http_may_try_again. */
    bool (*should_retry)(void *context, const struct gs_sender_connection *connection);
    void *context;
};

/* The option --move-homes makes all requests of this process move homes instead of borrowing them. */
struct gs_option gs_option_move_homes(void);

/* Sends a request, and retries it for up to two minutes. It borrows homes, so that a command which writes many
 * aggregates does not collect their homes in one region. Returns `connection->error`. */
int gs_sender_send(struct gs_sender_connection *connection, const struct gs_sender_request *request);
void gs_sender_disconnect(struct gs_sender_connection *connection);

/* Runs a job on the thread of `connection`. */
typedef void (*gs_sender_fn)(void *context, struct gs_sender_connection *connection, void *job);

struct gs_sender;

/* Copies `url` and `token`, which may be NULL. Returns NULL if a thread cannot start. */
struct gs_sender *gs_sender_open(const char *url, const char *token, uint32_t connections, gs_sender_fn run,
                                 void *context);
/* Queues a job, which must not be NULL. Blocks while the queue is full. Every job runs exactly once. */
void gs_sender_put(struct gs_sender *sender, void *job);
/* Waits for all jobs, and frees the sender. NULL is allowed. */
void gs_sender_close(struct gs_sender *sender);

#endif
