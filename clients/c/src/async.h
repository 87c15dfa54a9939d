/* The internals of the asynchronous client. Everything declared here runs on the application's thread.
 *
 * A task is freed only by its own step, by a message that is addressed to it, or with the client. All other code, such
 * as gs_async_cancel, only schedules it. Callbacks can therefore use the client while the task list is traversed. */
#ifndef GS_CLIENTS_C_ASYNC_H
#define GS_CLIENTS_C_ASYNC_H

#include "causal.h"
#include "io.h"
#include "json.h"
#include "splits.h"
#include "system.h"

#include <globalstate/client_async.h>

#define GS_NEVER UINT64_MAX

struct gs_task;

struct gs_task_kind {
    void (*step)(struct gs_async *client, struct gs_task *task); /* runs in gs_async_poll when the task is due */
    void (*close)(struct gs_task *task);                         /* frees the task's members, but not the task itself */
};

/* The state that all asynchronous tasks have in common. It is the first member of the struct of each call, live query,
 * presence task and worker. */
struct gs_task {
    struct gs_task *next, *previous;
    uint64_t due_ms;
    const struct gs_task_kind *kind;
    /* The client that runs the task. With shards, a call, live query or worker runs on the client for its shard. */
    struct gs_async *client;
    int64_t id;
    bool canceled;
    gs_done_callback *done;
    void *context;
};

enum gs_link_state { GS_LINK_CLOSED, GS_LINK_OPENING, GS_LINK_PROBING, GS_LINK_OPEN };

/* The WebSocket to one region. */
struct gs_link {
    struct gs_region *region;
    /* The WebSocket's failure count and backoff, which do not affect HTTP requests to the region. `url` is the
     * configured WebSocket URL, or empty. */
    struct gs_region health;
    enum gs_link_state state;
    int64_t id; /* the id of the current connection */
    /* The message that makes the I/O thread close the WebSocket. It is allocated in advance, so that closing cannot
     * fail. */
    struct gs_message *abort;
    bool renewing;
    bool is_missing; /* the latest handshake found a node that serves no WebSocket at this address */
    uint64_t token_serial;
    uint64_t busy_since_ms; /* when opening or token renewal began */
    uint64_t received_ms, pinged_ms, received_count;
    uint32_t unanswered_pings;
    int64_t discovery; /* in the application's client, the id of the region's last discovery */
    int64_t asker;     /* the id of the call that last asked for the region's heir */
    int64_t namer;     /* the id of the call that last asked for the region's name */
    int64_t tested;    /* the id of the last connection during whose opening a call did so */
};

/* The event loop's state, which the application's client shares with its per-shard clients. */
struct gs_loop {
    struct gs_async *root; /* the client that the application created */
    /* The array of clients that open WebSockets: one for each shard, or only `root` if there are no shards. */
    struct gs_async *shards;
    uint32_t shard_count;
    struct gs_io *io;
    struct gs_messages inbox;
    struct gs_text token, causal_list;
    uint64_t token_serial, token_promised_until_ms;
    bool (*renew_token)(void *context, struct gs_async *client);
    void *context;
    bool http_only, polling;
    /* True while the client is being freed. The I/O thread then owns the tasks, the text buffers and the members of the
     * per-shard clients. */
    bool stopping;
    uint32_t budget_us;
    uint64_t budget_end_us;
    uint64_t due_ms; /* No task or WebSocket timer is due before this monotonic time. */
    int64_t connections;
    struct gs_task *first, *last;
    int64_t last_id;
    size_t task_count;
    struct gs_task *tasks[GS_ASYNC_TASKS_MAX]; /* the running tasks, indexed by id modulo the array's size */
};

/* An asynchronous client: the one that the application created, or its client for one shard. A client that only passes
 * calls to per-shard clients (policy.routing.routes) has no causal tokens, WebSockets or live queries of its own. */
struct gs_async {
    struct gs_loop *loop;
    struct gs_async *retired; /* in the first element of loop->shards, the previous value of loop->shards */
    struct gs_policy policy;
    struct gs_causal causal;
    struct gs_link *links;
    struct gs_link *live; /* the WebSocket that carries the live queries, or NULL */
    uint64_t live_due_ms;
    uint32_t live_attempts, query_count;
    /* How often a node has recently closed this client's WebSocket because the same player opened another one. */
    uint32_t replacements;
    /* No WebSocket opens before this time. It is set when a node closes a WebSocket because the same player opened
     * another one. */
    uint64_t reopens_ms;
};

/* --- async.c --- */

/* Adds the task to the client, takes ownership of it, and returns its id. `error` is the result of the caller's setup
 * of the task. On failure, frees the task and returns the nonzero `error`, or GS_EBUSY if too many tasks are
 * running. */
int64_t gs_task_start(struct gs_async *client, struct gs_task *task, const struct gs_task_kind *kind, int error,
                      gs_done_callback *done, void *context);
/* Returns the task with this id, or NULL if it has ended or is not of `kind`. A NULL `kind` matches every task. */
struct gs_task *gs_task_find(const struct gs_async *client, int64_t id, const struct gs_task_kind *kind);
void gs_task_schedule(struct gs_task *task, uint64_t due_ms);
/* Runs the callback and frees the task. `reply` may be NULL. */
void gs_task_end(struct gs_task *task, int error, const struct gs_reply *reply);
/* Ends the task with `error`. If `error` is 0, the response's status and problem code determine the error. */
void gs_task_end_with(struct gs_task *task, int error, const struct gs_client_response *response, const char *key);
/* Starts a task that ends in the next poll with an error response that the client makes itself. */
int64_t gs_task_reject(struct gs_async *client, enum gs_routing_problem problem, gs_done_callback *done, void *context);
/* Removes the `done` callback of task `id`, so that the task that started it is no longer notified. Also cancels task
 * `id` if `cancels` is true. */
void gs_task_disown(struct gs_async *client, int64_t id, bool cancels);
void gs_async_schedule(struct gs_async *client, uint64_t due_ms);
/* Asks the application to replace the bearer token whose serial number is `token_serial`. Returns true if the
 * application has replaced it or has promised to. */
bool gs_async_renew(struct gs_async *client, uint64_t token_serial);
/* Creates the clients of `count` shards, which inherit the causal tokens and live queries. Runs no callback. Errors:
 * GS_ENOMEM, GS_EBUSY. */
int gs_async_grow(struct gs_loop *loop, uint32_t count);

/* --- call.c --- */

/* Like gs_async_send. If `region` is not NULL, the call uses only that region. `is_own` is true for a call that
 * serves another task, and therefore must not end with the report of lost writes. */
int64_t gs_call_start(struct gs_async *client, const struct gs_request *request, bool is_own, struct gs_region *region,
                      uint32_t timeout_ms, gs_done_callback *done, void *context);
/* Like gs_async_send, for an action. `player` selects the shard after a split, and may be "". */
int64_t gs_call_start_action(struct gs_async *client, const struct gs_request *request, const char *player,
                             gs_done_callback *done, void *context);
/* Asks one of the client's regions for the number of shards, unless such a request is in progress. */
void gs_call_discover(struct gs_async *client, const struct gs_region *region);
void gs_call_receive_http(struct gs_async *root, struct gs_message *message);
void gs_call_receive_response(struct gs_async *client, struct gs_json_part envelope);
/* Schedules the calls that wait for a WebSocket or a token, and those whose WebSocket has closed. */
void gs_calls_wake(struct gs_async *client);

/* --- link.c --- */

/* Opens the link's WebSocket or renews its bearer token if necessary. Returns 0 if the WebSocket can carry a request
 * now, GS_NEVER if the request must use HTTP, and otherwise the time at which the opening or renewal counts as
 * slow. */
uint64_t gs_link_prepare(struct gs_async *client, struct gs_link *link);
/* Sends `text` over the link's WebSocket, or a ping if `text` is empty. Takes ownership of the text's bytes, even on
 * failure. Returns 0 or GS_ENOMEM. */
int gs_link_send(struct gs_async *client, struct gs_link *link, struct gs_text *text);
/* Closes the link's WebSocket. If `failed` is true, the client avoids this WebSocket for a backoff period, or its
 * region if the WebSocket was fully open. */
void gs_link_close(struct gs_async *client, struct gs_link *link, bool failed);
/* Handles a WebSocket message from the I/O thread. Returns false if it belongs to none of this client's current
 * WebSockets. */
bool gs_links_receive(struct gs_async *client, const struct gs_message *message);
void gs_links_step(struct gs_async *client, uint64_t now_ms);

/* --- query.c --- */

/* Passes a node's WebSocket message, of the form {KIND:BODY}, to the live query that it names. `kind` is "snapshot",
 * "change", "reset" or "error". */
void gs_query_receive(struct gs_async *client, struct gs_json_part kind, struct gs_json_part body);
/* Schedules all live queries of the client, so that they subscribe on its current WebSocket (client->live). */
void gs_queries_wake(struct gs_async *client);
void gs_queries_reject(struct gs_async *client, const struct gs_client_response *response);

#endif
