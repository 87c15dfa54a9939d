/* A client for game loops: requests, live queries, presence and workers that never block the calling thread.
 *
 * A function such as gs_async_send starts a *task* and returns its positive id, or a negative error code if the task
 * did not start. A started task ends with exactly one call of its `done` callback, which may be NULL. All callbacks run
 * inside gs_async_poll. They may call any function here except gs_async_free and gs_async_try_free.
 *
 * Only one thread at a time may use a client. A private thread does DNS, TLS and all socket I/O. All arguments are
 * copied. Data passed to a callback is valid until the callback returns. Retries, failover and resume follow
 * clients/SPECIFICATION.md. With libcurl before 7.84, call curl_global_init first. */
#ifndef GLOBALSTATE_CLIENT_ASYNC_H
#define GLOBALSTATE_CLIENT_ASYNC_H

#include <globalstate/client.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gs_async;

/* Starting a task returns GS_EBUSY while GS_ASYNC_TASKS_MAX tasks are in progress, and GS_ETOOBIG if the request body
 * exceeds GS_ASYNC_BODY_MAX bytes. */
enum { GS_ASYNC_TASKS_MAX = 4096, GS_ASYNC_BODY_MAX = 16 << 20 };

/* Receives the result of a task. `error` is 0 for success, GS_ENOANSWER if no region applied the request, GS_EUNCERTAIN
 * if a region may have applied it (resend it with reply->key), or GS_ECANCELED. For a rejection, `error` is the
 * matching code of error.h or else GS_EREFUSED, and reply->status is at least 400. `reply` and its members are never
 * NULL. */
typedef void gs_done_callback(void *context, int error, const struct gs_reply *reply);

/* Zero-initialize this structure. Only `regions` is required. */
struct gs_async_options {
    const char *const *regions; /* HTTP URLs, nearest first, ending with NULL */
    /* One WebSocket URL for each region. NULL, or a NULL element, selects the region's URL followed by /stream. */
    const char *const *streams;
    const char *token;
    /* Called shortly before the token expires, and after a 401. Call gs_async_set_token, now or later. Return true if
     * you will do so later: rejected requests then wait for the token until their timeout. */
    bool (*renew_token)(void *context, struct gs_async *client);
    void *context;           /* The first argument of renew_token. */
    uint32_t timeout_ms;     /* The timeout for a request with all its retries; 0 means 30,000. */
    uint32_t poll_budget_us; /* gs_async_poll starts no more work after this time; 0 means 250 */
    bool http_only;          /* sends no requests over the WebSocket; live queries still use it */
    uint32_t shards;         /* a number of shards, 0 or GS_CLIENT_SHARDS_AUTO; with shards, `regions` are routers */
    const char *ca_file;     /* a PEM file of trusted certificates, instead of the system's; may be NULL */
};

/* Creates a client. Returns NULL if `options` has no region, a token or URL with control characters, or more than
 * GS_CLIENT_SHARDS_MAX shards, or if resources run out. */
struct gs_async *gs_async_new(const struct gs_async_options *options);
/* Drops all tasks without calling their callbacks. Blocks until the private thread has closed all connections and
 * exited, but does not wait for the network. NULL is allowed. */
void gs_async_free(struct gs_async *client);
/* Like gs_async_free, but does not block. Returns true if it has freed the client. After false, the client accepts only
 * gs_async_free and this function: call it again in the next frame. */
bool gs_async_try_free(struct gs_async *client);

/* Handles responses and timers, and runs callbacks. Call it once per frame; requests are retried only during this call.
 * Returns true if its time budget (the option poll_budget_us) ran out before all work was done. */
bool gs_async_poll(struct gs_async *client);
/* For programs without a frame loop: blocks until gs_async_poll has work, or for at most `timeout_ms`. */
void gs_async_wait(struct gs_async *client, uint32_t timeout_ms);

/* Ends a task with GS_ECANCELED. A canceled write may still be applied. Ids of ended tasks are ignored. */
void gs_async_cancel(struct gs_async *client, int64_t task);

/* Replaces the token, also on open WebSockets. NULL means no token. Errors: GS_EINVAL, GS_ENOMEM. */
int gs_async_set_token(struct gs_async *client, const char *token);

/* Returns the newest causal token, or "". It is valid until the next call that takes `client`. With shards, it lists a
 * token for each shard that the client has used; gs_async_add_causal_token then accepts only such a list. */
const char *gs_async_causal_token(const struct gs_async *client);
/* Makes later requests see what another client has seen. NULL or "" clears all causal tokens. Errors: GS_EINVAL,
 * GS_ENOMEM, and GS_EBUSY while the client has GS_ASYNC_TASKS_MAX causal tokens. */
int gs_async_add_causal_token(struct gs_async *client, const char *token);

/* --- Shards (clients/SPECIFICATION.md, section 10). With the option `shards`, the client sends each task to the shard
 * of the aggregates that the task names. Other tasks end with the code "shard_required". --- */

/* Returns a client that sends all tasks to `shard`, or NULL if there is no such shard. Use it for tasks that name no
 * aggregate, such as lists, workers and live queries of a whole type. It shares the thread, token, task ids, polling
 * and lifetime of `client`, and gs_async_free and gs_async_try_free ignore it. Without shards, shard 0 is `client`
 * itself. */
struct gs_async *gs_async_shard(struct gs_async *client, uint32_t shard);
/* Returns the shard of the aggregates with this id, or 0 without shards. */
uint32_t gs_async_shard_of(const struct gs_async *client, const char *id);
/* Returns the number of shards that was given, or learned so far. It is 1 without shards. */
uint32_t gs_async_shard_count(const struct gs_async *client);
/* Starts GET /health, like gs_async_send. Unless the number of shards is fixed, that updates gs_async_shard_count. */
int64_t gs_async_discover_shards(struct gs_async *client, gs_done_callback *done, void *context);

/* --- Requests. Bodies are JSON texts; client_patch.h builds those with operations. Concurrent requests have no
 * guaranteed order. --- */

/* Sends any request of the API. Returns GS_EINVAL if the method, path, key or a header is malformed. */
int64_t gs_async_send(struct gs_async *client, const struct gs_request *request, gs_done_callback *done, void *context);
int64_t gs_async_get_state(struct gs_async *client, const char *type, const char *id, gs_done_callback *done,
                           void *context);
int64_t gs_async_patch_state(struct gs_async *client, const char *type, const char *id, const char *patch,
                             gs_done_callback *done, void *context);
int64_t gs_async_put_state(struct gs_async *client, const char *type, const char *id, const char *state,
                           gs_done_callback *done, void *context);
/* Creates an aggregate whose id the node chooses. The response has the id at "/aggregateId". */
int64_t gs_async_create_state(struct gs_async *client, const char *type, const char *state, gs_done_callback *done,
                              void *context);
int64_t gs_async_delete_state(struct gs_async *client, const char *type, const char *id, gs_done_callback *done,
                              void *context);
int64_t gs_async_post_events(struct gs_async *client, const char *events, gs_done_callback *done, void *context);
/* Calls an action, as gs_client_call_action does. */
int64_t gs_async_call_action(struct gs_async *client, const struct gs_client_action *action, gs_done_callback *done,
                             void *context);
/* Sends GET /me. The response has the bearer token's `subject`, and its `playerId` if it is a player token. See also
 * gs_client_player_id. */
int64_t gs_async_get_me(struct gs_async *client, gs_done_callback *done, void *context);

/* --- Live queries --- */

/* Selects one aggregate by `id`, those whose id starts with `prefix`, or all of the type if both are NULL. */
struct gs_selector {
    const char *type, *id, *prefix;
};

enum gs_update_kind {
    GS_UPDATE_SNAPSHOT, /* all states were replaced; read them with gs_async_each_state */
    GS_UPDATE_CHANGE,   /* one aggregate changed */
    GS_UPDATE_RESET     /* changes were missed, and a snapshot follows */
};

struct gs_update {
    enum gs_update_kind kind;
    int64_t query;
    const char *type, *id; /* The changed aggregate, or "" for other kinds of update. */
    bool deleted;
    const char *json;   /* the content of the `change` or `reset` message; "" for a snapshot */
    const char *cursor; /* pass it as `since` to resume after this update; "" for a reset */
};

/* Zero-initialize this structure. The members are those of the `subscribe` message in docs/guides/live.md. */
struct gs_watch_options {
    const struct gs_selector *aggregates;
    size_t aggregate_count;
    const char *content; /* Selects the payload of each change; NULL means "state". */
    /* If not NULL, only changes that touch these paths are sent. The array ends with NULL. */
    const char *const *fields;
    const char *const *show; /* If not NULL, each state includes only these paths. The array ends with NULL. */
    const char *since;       /* The cursor to resume after, or NULL to start with the current states. */
    void (*update)(void *context, const struct gs_update *update); /* may be NULL */
};

/* Starts a live query, which reconnects and resumes until it is canceled or rejected. The client keeps a copy of each
 * selected aggregate, and ends the query with GS_ETOOBIG beyond 1,000,000. */
int64_t gs_async_watch(struct gs_async *client, const struct gs_watch_options *options, gs_done_callback *done,
                       void *context);
/* Returns the JSON that a live query last received for an aggregate, in a snapshot or a change. Returns NULL if there
 * is none or the aggregate is deleted. If the query's `content` option is "state", the current state is at "/state".
 * The text is valid until the next gs_async_poll. */
const char *gs_async_state(const struct gs_async *client, int64_t query, const char *type, const char *id);
/* Calls `visit` with the JSON that a live query last received for each existing aggregate. The calls are synchronous
 * and in no particular order. `visit` must not call gs_async_poll. */
void gs_async_each_state(const struct gs_async *client, int64_t query, void (*visit)(void *context, const char *json),
                         void *context);

/* --- Presence --- */

/* Keeps an aggregate of a volatile type alive by writing `state` every `interval_ms`, which should be at most a third
 * of the type's ttlSeconds. Canceling the task deletes the aggregate before `done` runs. A rejection ends the task. */
int64_t gs_async_presence(struct gs_async *client, const char *type, const char *id, const char *state,
                          uint32_t interval_ms, gs_done_callback *done, void *context);
/* Replaces the state that a gs_async_presence task writes periodically, and schedules a write. While a write is in
 * progress, only the latest state is kept for the next one. Errors: GS_ENOTFOUND, GS_EINVAL, GS_ETOOBIG, GS_ENOMEM. */
int gs_async_set_presence(struct gs_async *client, int64_t presence, const char *state);

/* --- Workers --- */

enum gs_work_result {
    GS_WORK_DONE,
    GS_WORK_FAILED, /* the node redelivers the event later */
    GS_WORK_PENDING /* the worker pauses until you call gs_async_finish_event */
};

/* Zero-initialize this structure. `subscription` and `handle` are required. */
struct gs_work_options {
    const char *subscription; /* the name of an existing subscription */
    enum gs_work_result (*handle)(void *context, const char *event);
    uint32_t limit; /* the most events per `take`; 0 means 100. The worker takes fewer if the handler is slow. */
    size_t region;  /* an index into `regions`; a worker never fails over */
    /* Receives the errors after which the worker continues, such as GS_EGONE for a gap or a lease that is too short. */
    gs_done_callback *on_error;
};

/* Handles a subscription's events in order and at least once, until the task is canceled or rejected. */
int64_t gs_async_work(struct gs_async *client, const struct gs_work_options *options, gs_done_callback *done,
                      void *context);
/* Completes the event for which the handler returned GS_WORK_PENDING. Returns GS_ENOTFOUND if there is none. */
int gs_async_finish_event(struct gs_async *client, int64_t worker, bool succeeded);

#ifdef __cplusplus
}
#endif

#endif
