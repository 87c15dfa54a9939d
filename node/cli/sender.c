#include "node/cli/sender.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/cli/request.h"

#include <globalstate/json.h>
#include <globalstate/json_response.h>

#include <stdlib.h>

enum { QUEUED_MAX = 8, RETRY_MS_MAX = 120000, PAUSE_MS = 200, PAUSE_MS_MAX = 1600 };

struct worker {
    struct gs_sender *sender;
    struct gs_sender_connection connection;
    pthread_t thread;
};

struct gs_sender {
    gs_sender_fn run;
    void *context;
    pthread_mutex_t lock; /* guards the queue and `is_closing` */
    pthread_cond_t has_job, has_space;
    void *queue[QUEUED_MAX];
    uint32_t first, count;
    bool is_closing;
    uint32_t worker_count;
    struct worker workers[];
};

static bool moves_homes;

struct gs_option gs_option_move_homes(void) {
    return (struct gs_option){"move-homes",
                              "move the homes of the written aggregates to the region, instead of borrowing them",
                              .flag = &moves_homes};
}

/* These are the responses that clients/SPECIFICATION.md calls uncertain. */
static bool has_unknown_outcome(const struct gs_sender_connection *connection) {
    const struct gs_http_answer *answer = &connection->answer;
    if (connection->error != 0 || answer->status != 503) {
        return connection->error != 0 ? answer->is_sent : answer->status >= 500;
    }
    struct gs_buffer problem = {0};
    const int error = gs_json_parse_response(gs_contents_of(&answer->body), &problem, NULL);
    const struct gs_slice code = error == 0 ? gs_map_text(gs_contents_of(&problem), "code") : (struct gs_slice){0};
    const bool is_unknown =
        code.length == 0 || gs_slice_is(code, "store_outcome_unknown") || gs_slice_is(code, "shutting_down");
    gs_buffer_close(&problem);
    return is_unknown;
}

int gs_sender_send(struct gs_sender_connection *connection, const struct gs_sender_request *request) {
    const uint64_t deadline_ms = gs_mono_ms() + RETRY_MS_MAX;
    gs_http_client_name_shard(connection->client, request->shard);
    if (!moves_homes) {
        gs_http_client_borrow_homes(connection->client);
    }
    connection->follows_unknown = false;
    for (long pause_ms = PAUSE_MS;; pause_ms = pause_ms < PAUSE_MS_MAX ? 2 * pause_ms : pause_ms) {
        const uint64_t began_us = gs_mono_us();
        gs_http_client_mark_retry(connection->client, connection->follows_unknown);
        connection->error = gs_http_client_call(connection->client, request->method, request->path, request->body,
                                                request->idempotency_key, &connection->answer, &connection->problem);
        connection->elapsed_us = gs_mono_us() - began_us;
        const bool retries = request->should_retry != NULL
                                 ? request->should_retry(request->context, connection)
                                 : gs_http_may_try_again(connection->error, connection->answer.status);
        if (!retries || gs_mono_ms() >= deadline_ms) {
            return connection->error;
        }
        connection->follows_unknown = connection->follows_unknown || has_unknown_outcome(connection);
        gs_cli_pause(pause_ms);
    }
}

void gs_sender_disconnect(struct gs_sender_connection *connection) {
    gs_buffer_close(&connection->answer.body);
    gs_http_client_free(connection->client);
}

/* Returns NULL after the last job. */
static void *take_job(struct gs_sender *sender) {
    void *job = NULL;
    pthread_mutex_lock(&sender->lock);
    while (sender->count == 0 && !sender->is_closing) {
        pthread_cond_wait(&sender->has_job, &sender->lock);
    }
    if (sender->count > 0) {
        job = sender->queue[sender->first];
        sender->first = (sender->first + 1) % QUEUED_MAX;
        sender->count--;
        pthread_cond_signal(&sender->has_space);
    }
    pthread_mutex_unlock(&sender->lock);
    return job;
}

static void *run_jobs(void *argument) {
    struct worker *worker = argument;
    for (void *job = take_job(worker->sender); job != NULL; job = take_job(worker->sender)) {
        worker->sender->run(worker->sender->context, &worker->connection, job);
    }
    return NULL;
}

struct gs_sender *gs_sender_open(const char *url, const char *token, uint32_t connections, gs_sender_fn run,
                                 void *context) {
    GS_ASSERT(connections > 0);
    struct gs_sender *sender = calloc(1, sizeof *sender + connections * sizeof *sender->workers);
    sender->run = run;
    sender->context = context;
    pthread_mutex_init(&sender->lock, NULL);
    pthread_cond_init(&sender->has_job, NULL);
    pthread_cond_init(&sender->has_space, NULL);
    for (; sender->worker_count < connections; sender->worker_count++) {
        struct worker *worker = &sender->workers[sender->worker_count];
        *worker = (struct worker){.sender = sender, .connection.client = gs_http_client_new(url, token)};
        if (pthread_create(&worker->thread, NULL, run_jobs, worker) != 0) {
            gs_sender_disconnect(&worker->connection);
            gs_sender_close(sender);
            return NULL;
        }
    }
    return sender;
}

void gs_sender_put(struct gs_sender *sender, void *job) {
    GS_ASSERT(job != NULL);
    pthread_mutex_lock(&sender->lock);
    while (sender->count == QUEUED_MAX) {
        pthread_cond_wait(&sender->has_space, &sender->lock);
    }
    sender->queue[(sender->first + sender->count++) % QUEUED_MAX] = job;
    pthread_cond_signal(&sender->has_job);
    pthread_mutex_unlock(&sender->lock);
}

void gs_sender_close(struct gs_sender *sender) {
    if (sender == NULL) {
        return;
    }
    pthread_mutex_lock(&sender->lock);
    sender->is_closing = true;
    pthread_cond_broadcast(&sender->has_job);
    pthread_mutex_unlock(&sender->lock);
    for (uint32_t i = 0; i < sender->worker_count; i++) {
        pthread_join(sender->workers[i].thread, NULL);
        gs_sender_disconnect(&sender->workers[i].connection);
    }
    pthread_cond_destroy(&sender->has_job);
    pthread_cond_destroy(&sender->has_space);
    pthread_mutex_destroy(&sender->lock);
    free(sender);
}
