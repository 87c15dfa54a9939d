#include "node/cli/import_export/import_send.h"

#include "node/cli/refusals.h"
#include "node/cli/sender.h"

#include "gossip/identity.h"

#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CONNECTIONS = 4, KEY_SIZE = 33, REFUSALS_MAX = 100 };

struct gs_import_sender {
    const char *url, *salt;
    uint64_t shards; /* bit I is set if shard I receives rows */
    gs_import_rejected_fn rejected;
    void *context;
    struct gs_sender *batches;
    pthread_mutex_t lock; /* guards the remaining members */
    struct gs_import_results results;
    struct gs_import_replaced *replaced;
};

/* Ends the import into `shard`. A zeroed one stands for all shards. */
static void fail(struct gs_import_sender *sender, struct gs_shard shard, const struct gs_problem *problem) {
    pthread_mutex_lock(&sender->lock);
    if (sender->results.failed_shards == 0) {
        sender->results.failure = *problem;
        sender->results.failure_shard = shard;
    }
    sender->results.failed_shards |= shard.count > 0 ? UINT64_C(1) << shard.index : sender->shards;
    pthread_mutex_unlock(&sender->lock);
}

static bool has_failed(struct gs_import_sender *sender, struct gs_shard shard) {
    pthread_mutex_lock(&sender->lock);
    const bool failed = (sender->results.failed_shards >> shard.index & 1) != 0;
    pthread_mutex_unlock(&sender->lock);
    return failed;
}

/* Derives a batch's key from its text, its position in the file, and the number of times that its rows were
 * rejected. */
static void make_key(const struct gs_import_sender *sender, const struct gs_import_batch *batch, uint64_t refusals,
                     char ret_key[KEY_SIZE]) {
    uint8_t bytes[16];
    uint64_t place[] = {batch->lines[0], refusals};
    gs_hash16("gs-import-v1", sender->salt, strlen(sender->salt), place, sizeof place, bytes);
    gs_hash16("gs-import-v1", bytes, sizeof bytes, batch->body.bytes, batch->body.length, bytes);
    sodium_bin2hex(ret_key, KEY_SIZE, bytes, sizeof bytes);
}

/* Returns true if the node has rejected the whole body, because of some rows or of their combination. */
static bool is_unreadable(const struct gs_http_answer *answer) {
    return answer->status == 400 || answer->status == 413;
}

/* Returns true if the existing states of several rows do not fit into the node's memory together. */
static bool is_too_large(const struct gs_import_batch *batch, const struct gs_http_answer *answer) {
    return answer->status == 422 && batch->count - batch->skipped > 1;
}

static void open_refusals(struct gs_refusals *ret_refusals, const struct gs_import_batch *batch,
                          const struct gs_http_answer *answer) {
    gs_refusals_open(ret_refusals, answer, batch->count);
    for (uint32_t i = 0; i < batch->skipped; i++) {
        (void)gs_refusals_next(ret_refusals);
    }
}

/* Retries until a response reports on the events. */
static int post(const struct gs_import_sender *sender, struct gs_sender_connection *connection,
                const struct gs_import_batch *batch, const char *key) {
    const struct gs_sender_request request = {.method = "POST",
                                              .path = "/events",
                                              .body = gs_slice_make(batch->body.bytes, batch->body.length),
                                              .idempotency_key = key,
                                              .shard = batch->shard};
    const struct gs_http_answer *answer = &connection->answer;
    int error = gs_sender_send(connection, &request);
    if (error == 0 && answer->status / 100 != 2 && !is_unreadable(answer) && !is_too_large(batch, answer)) {
        char why[GS_PROBLEM_DETAIL_MAX];
        gs_http_answer_refusal(answer, why, sizeof why);
        error = gs_problem_set(&connection->problem, GS_EIO, "", "%s returned %s", sender->url, why);
    }
    return error;
}

/* Appends the event to another batch. */
static void copy(const struct gs_import_batch *batch, uint32_t event, struct gs_import_batch *to) {
    size_t begin = event > 0 ? batch->ends[event - 1] + 1 : strlen(GS_IMPORT_BATCH_BEGIN);
    gs_buffer_text(&to->body, to->count == 0 ? GS_IMPORT_BATCH_BEGIN : ",");
    gs_buffer_append(&to->body, batch->body.bytes + begin, batch->ends[event] - begin);
    to->shard = batch->shard;
    to->ends[to->count] = to->body.length;
    to->lines[to->count++] = batch->lines[event];
}

/* Under the lock. `taken` rows are written: by this run, or by an earlier one if no attempt of this run explains the
 * replay. */
static void count_taken(struct gs_import_sender *sender, const struct gs_sender_connection *connection,
                        uint32_t taken) {
    const char *newly = gs_http_client_header(connection->client, "Newly-Written");
    uint64_t written = gs_http_client_header(connection->client, "Idempotency-Replayed") == NULL ? taken : 0;
    written = newly != NULL ? strtoull(newly, NULL, 10) : written;
    written = written < taken && !connection->follows_unknown ? written : taken;
    sender->results.written += written;
    sender->results.known += taken - written;
}

static void account(struct gs_import_sender *sender, const struct gs_sender_connection *connection,
                    const struct gs_import_batch *batch, const struct gs_http_answer *answer) {
    struct gs_refusals each;
    uint32_t rejected = 0;
    open_refusals(&each, batch, answer);
    pthread_mutex_lock(&sender->lock);
    for (; gs_refusals_next(&each); rejected++) {
        char why[GS_PROBLEM_DETAIL_MAX];
        gs_refusal_explain(each.problem, why, sizeof why);
        sender->rejected(sender->context, batch->lines[each.event], why);
    }
    sender->results.rejected += rejected;
    count_taken(sender, connection, batch->count - batch->skipped - rejected);
    pthread_mutex_unlock(&sender->lock);
    gs_refusals_close(&each);
}

static int send_batch(struct gs_import_sender *sender, struct gs_sender_connection *connection,
                      struct gs_import_batch *batch, uint64_t refusals, const char *key);

/* The next run retries a temporary rejection under the same key. Using another key as well would write the row twice.
 * The rows that move to the next key must also be the same in each run. */
static bool are_final(const struct gs_import_batch *batch, const struct gs_http_answer *answer) {
    struct gs_refusals each;
    bool final = true;
    for (open_refusals(&each, batch, answer); final && gs_refusals_next(&each);) {
        final = gs_refusal_status(each.problem) != 503;
    }
    gs_refusals_close(&each);
    return final;
}

/* A node replays its first response for a known key. Rows that were rejected in an earlier run therefore move to the
 * next key, until they reach an unused one. */
static int try_anew(struct gs_import_sender *sender, struct gs_sender_connection *connection,
                    struct gs_import_batch *batch, uint64_t refusals) {
    struct gs_import_batch *anew = calloc(1, sizeof *anew);
    if (anew == NULL) {
        return gs_problem_set(&connection->problem, GS_ENOMEM, "", "out of memory");
    }
    struct gs_refusals each;
    for (open_refusals(&each, batch, &connection->answer); gs_refusals_next(&each);) {
        copy(batch, each.event, anew);
    }
    gs_refusals_close(&each);
    gs_buffer_text(&anew->body, GS_IMPORT_BATCH_END);
    pthread_mutex_lock(&sender->lock);
    count_taken(sender, connection, batch->count - batch->skipped - anew->count);
    pthread_mutex_unlock(&sender->lock);
    int error = anew->body.failed != 0 ? gs_problem_set(&connection->problem, GS_ENOMEM, "", "out of memory")
                                       : send_batch(sender, connection, anew, refusals + 1, NULL);
    gs_buffer_close(&anew->body);
    free(anew);
    return error;
}

/* Bisects the batch to isolate the invalid row. The next run splits it in the same way, and so uses the same keys.
 * A batch that is too large may fit in the next run. Its rows therefore keep its `key` and their positions, by which
 * the node identifies them. */
static int send_halves(struct gs_import_sender *sender, struct gs_sender_connection *connection,
                       struct gs_import_batch *batch, uint64_t refusals, const char *key) {
    const uint32_t ends[] = {batch->skipped, (batch->skipped + batch->count) / 2, batch->count};
    struct gs_import_batch *half = calloc(1, sizeof *half);
    if (half == NULL) {
        return gs_problem_set(&connection->problem, GS_ENOMEM, "", "out of memory");
    }
    int error = 0;
    for (int i = 0; i < 2 && error == 0; i++) {
        half->skipped = key != NULL ? ends[i] : 0;
        half->body.length = 0;
        for (half->count = 0; half->count < half->skipped; half->count++) {
            gs_buffer_text(&half->body, half->count == 0 ? GS_IMPORT_BATCH_BEGIN "{}" : ",{}");
            half->ends[half->count] = half->body.length;
        }
        for (uint32_t event = ends[i]; event < ends[i + 1]; event++) {
            copy(batch, event, half);
        }
        gs_buffer_text(&half->body, GS_IMPORT_BATCH_END);
        error = half->body.failed != 0 ? gs_problem_set(&connection->problem, GS_ENOMEM, "", "out of memory")
                                       : send_batch(sender, connection, half, refusals, key);
    }
    gs_buffer_close(&half->body);
    free(half);
    return error;
}

static void reject_row(struct gs_import_sender *sender, uint64_t line, const struct gs_http_answer *answer) {
    char why[GS_PROBLEM_DETAIL_MAX];
    gs_http_answer_refusal(answer, why, sizeof why);
    pthread_mutex_lock(&sender->lock);
    sender->rejected(sender->context, line, why);
    sender->results.rejected++;
    pthread_mutex_unlock(&sender->lock);
}

static int send_batch(struct gs_import_sender *sender, struct gs_sender_connection *connection,
                      struct gs_import_batch *batch, uint64_t refusals, const char *key) {
    const struct gs_http_answer *answer = &connection->answer;
    char own_key[KEY_SIZE];
    if (key == NULL && sender->salt != NULL) {
        make_key(sender, batch, refusals, own_key);
        key = own_key;
    }
    int error = post(sender, connection, batch, key);
    if (error != 0) {
        return error;
    }
    if (is_too_large(batch, answer) || (is_unreadable(answer) && batch->count - batch->skipped > 1)) {
        return send_halves(sender, connection, batch, refusals, is_unreadable(answer) ? NULL : key);
    }
    if (is_unreadable(answer)) {
        reject_row(sender, batch->lines[batch->skipped], answer);
        return 0;
    }
    bool known = gs_http_client_header(connection->client, "Idempotency-Replayed") != NULL;
    if (known) {
        pthread_mutex_lock(&sender->lock);
        gs_import_replaced_note(&sender->replaced[batch->shard.index],
                                gs_slice_make(answer->body.bytes, answer->body.length));
        pthread_mutex_unlock(&sender->lock);
    }
    if (known && answer->status == 207 && refusals < REFUSALS_MAX && are_final(batch, answer)) {
        return try_anew(sender, connection, batch, refusals);
    }
    account(sender, connection, batch, answer);
    return 0;
}

static void run_batch(void *context, struct gs_sender_connection *connection, void *job) {
    struct gs_import_sender *sender = context;
    struct gs_import_batch *batch = job;
    if (!has_failed(sender, batch->shard) && send_batch(sender, connection, batch, 0, NULL) != 0) {
        fail(sender, batch->shard, &connection->problem);
    }
    gs_buffer_close(&batch->body);
    free(batch);
}

struct gs_import_sender *gs_import_sender_open(const struct gs_shards *shards, const char *salt,
                                               struct gs_import_replaced *replaced, gs_import_rejected_fn rejected,
                                               void *context) {
    struct gs_import_sender *sender = calloc(1, sizeof *sender);
    if (sender == NULL) {
        return NULL;
    }
    sender->url = shards->url;
    sender->shards = gs_shards_selected(shards);
    sender->salt = salt;
    sender->replaced = replaced;
    sender->rejected = rejected;
    sender->context = context;
    sender->batches = gs_sender_open(shards->url, shards->token, CONNECTIONS, run_batch, sender);
    if (sender->batches == NULL) {
        free(sender);
        return NULL;
    }
    pthread_mutex_init(&sender->lock, NULL);
    return sender;
}

bool gs_import_sender_put(struct gs_import_sender *sender, struct gs_import_batch *batch) {
    struct gs_import_batch *queued = malloc(sizeof *queued);
    if (queued != NULL) {
        *queued = *batch;
        batch->body = (struct gs_buffer){0};
        gs_sender_put(sender->batches, queued);
    } else {
        fail(sender, (struct gs_shard){0}, &(struct gs_problem){.code = GS_ENOMEM, .detail = "out of memory"});
    }
    batch->body.length = 0;
    batch->count = 0;
    pthread_mutex_lock(&sender->lock);
    const bool continues = sender->results.failed_shards != sender->shards;
    pthread_mutex_unlock(&sender->lock);
    return continues;
}

void gs_import_sender_close(struct gs_import_sender *sender, struct gs_import_results *ret_results) {
    gs_sender_close(sender->batches);
    *ret_results = sender->results;
    pthread_mutex_destroy(&sender->lock);
    free(sender);
}
