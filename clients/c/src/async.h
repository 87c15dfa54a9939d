/* The internals of the asynchronous client. Everything declared here runs on the application's thread.
 *
 * A task is freed only by its own step, by a message that is addressed to it, or with the client. All other code, such
 * as gs_async_cancel, only schedules it. Callbacks can therefore use the client while the task list is traversed. */
#ifndef GS_CLIENTS_C_ASYNC_H
#define GS_CLIENTS_C_ASYNC_H

#include "causal.h"
#include "io.h"
#include "json.h"
#include "system.h"

#include <globalstate/client_async.h>

#define GS_NEVER UINT64_MAX

struct gs_task;

struct gs_task_kind {
    void (*step)(struct gs_async *client, struct gs_task *task); /* runs in gs_async_poll when the task is due */
    void (*close)(struct gs_task *task);                         /* frees the members */
};

/* The first member of each call, live query, presence and worker. */
struct gs_task {
    struct gs_task *next, *previous;
    uint64_t due_ms;
    const struct gs_task_kind *kind;
    struct gs_async *client; /* with shards, a call, live query or worker points to its shard client */
    int64_t id;
    bool canceled;
    gs_done_callback *done;
    void *context;
};

enum gs_link_state { GS_LINK_CLOSED, GS_LINK_OPENING, GS_LINK_PROBING, GS_LINK_OPEN };

/* The WebSocket to one region. */
struct gs_link {
    struct gs_region *region;
    struct gs_region health; /* suspends only the WebSocket; `url` is the configured WebSocket URL, or empty */
    enum gs_link_state state;
    int64_t id;               /* the id of the current connection */
    struct gs_message *abort; /* allocated in advance, so that closing cannot fail */
    bool serves, renewing;
    bool is_missing; /* the latest handshake found a node that serves no WebSocket at this address */
    uint64_t token_serial;
    uint64_t busy_since_ms; /* when opening or token renewal began */
    uint64_t received_ms, pinged_ms, received_count;
    uint32_t unanswered_pings;
};

/* The data that a client shares with its shard clients. */
struct gs_loop {
    struct gs_async *root;   /* the client that the application created */
    struct gs_async *shards; /* the clients that have links: the shard clients, or else only `root` */
    uint32_t shard_count;
    struct gs_io *io;
    struct gs_messages inbox;
    struct gs_text token, causal_list;
    uint64_t token_serial, token_promised_until_ms;
    bool (*renew_token)(void *context, struct gs_async *client);
    void *context;
    bool http_only, polling;
    bool stopping; /* if true, the I/O thread owns the tasks, the texts and the shard clients' members */
    uint32_t budget_us;
    uint64_t budget_end_us;
    uint64_t due_ms; /* no task or link is due earlier */
    int64_t connections;
    struct gs_task *first, *last;
    int64_t last_id;
    size_t task_count;
    struct gs_task *tasks[GS_ASYNC_TASKS_MAX]; /* indexed by id modulo the size */
};

/* A client or a shard client. If policy.routing.routes is true, it has no causal tokens, links or live queries. */
struct gs_async {
    struct gs_loop *loop;
    struct gs_policy policy;
    struct gs_causal causal;
    struct gs_link *links;
    struct gs_link *live; /* carries the live queries, or NULL */
    uint64_t live_due_ms;
    uint32_t live_attempts, query_count;
    uint32_t replacements; /* how often the node has recently replaced a WebSocket with another of the same player */
    uint64_t reopens_ms;   /* after a replacement, no WebSocket opens before this time */
};

/* --- async.c --- */

/* Takes the task, also on failure. `error` is the result of setting it up. Returns its id, `error` or GS_EBUSY. */
int64_t gs_task_start(struct gs_async *client, struct gs_task *task, const struct gs_task_kind *kind, int error,
                      gs_done_callback *done, void *context);
/* Returns NULL if the task has ended or is of another kind. A NULL kind matches all. */
struct gs_task *gs_task_find(const struct gs_async *client, int64_t id, const struct gs_task_kind *kind);
void gs_task_schedule(struct gs_task *task, uint64_t due_ms);
/* Runs the callback and frees the task. `reply` may be NULL. */
void gs_task_end(struct gs_task *task, int error, const struct gs_reply *reply);
/* Ends the task with `error`. If `error` is 0, the response's status and problem code determine the error. */
void gs_task_end_with(struct gs_task *task, int error, const struct gs_client_response *response, const char *key);
/* Starts a task that ends in the next poll with an error response that the client makes itself. */
int64_t gs_task_reject(struct gs_async *client, enum gs_routing_problem problem, gs_done_callback *done, void *context);
/* Removes the callback of a task that another task started, and optionally cancels it. */
void gs_task_disown(struct gs_async *client, int64_t id, bool cancels);
void gs_async_schedule(struct gs_async *client, uint64_t due_ms);
/* Asks the application to replace the token with this serial. Returns true if it has done so or will do so. */
bool gs_async_renew(struct gs_async *client, uint64_t token_serial);

/* --- call.c --- */

/* Like gs_async_send. If `region` is not NULL, the call uses only that region. */
int64_t gs_call_start(struct gs_async *client, const struct gs_request *request, struct gs_region *region,
                      uint32_t timeout_ms, gs_done_callback *done, void *context);
void gs_call_receive_http(struct gs_async *root, struct gs_message *message);
void gs_call_receive_response(struct gs_async *client, struct gs_json_part envelope);
/* Schedules the calls that wait for a WebSocket or a token, and those whose WebSocket has closed. */
void gs_calls_wake(struct gs_async *client);

/* --- link.c --- */

/* Opens the link or renews its token if necessary. Returns 0 if the link can carry a request now, GS_NEVER if the
 * request must use HTTP, and otherwise the time until which the request may wait. */
uint64_t gs_link_prepare(struct gs_async *client, struct gs_link *link);
/* Takes the text, also on failure. An empty text sends a ping. Error: GS_ENOMEM. */
int gs_link_send(struct gs_async *client, struct gs_link *link, struct gs_text *text);
/* `failed` suspends the WebSocket, and also the region if the WebSocket was open. */
void gs_link_close(struct gs_async *client, struct gs_link *link, bool failed);
/* Returns false if the message does not belong to an open link of this client. */
bool gs_links_receive(struct gs_async *client, const struct gs_message *message);
void gs_links_step(struct gs_async *client, uint64_t now_ms);

/* --- query.c --- */

/* `kind` is the name of the message's member, and `body` is its value. */
void gs_query_receive(struct gs_async *client, struct gs_json_part kind, struct gs_json_part body);
/* Schedules all live queries, so that they subscribe on client->live. */
void gs_queries_wake(struct gs_async *client);
void gs_queries_reject(struct gs_async *client, const struct gs_client_response *response);

#endif
