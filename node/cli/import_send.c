#include "node/cli/import_send.h"

#include "node/base/clock.h"
#include "node/cli/http_client.h"
#include "node/cli/refusals.h"

#include "gossip/identity.h"

#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    CONNECTIONS = 4,
    BATCHES = 3 * CONNECTIONS,
    RETRY_MS_MAX = 120000,
    PAUSE_MS = 200,
    KEY_SIZE = 33,
    REFUSALS_MAX = 100
};

/* A stack of batches. */
struct pile {
    struct gs_import_batch *batches[BATCHES];
    uint32_t count;
};

struct gs_import_sender {
    const char *url, *token, *salt;
    uint64_t shards; /* bit I is set if shard I receives rows */
    gs_import_rejected_fn rejected;
    void *context;
    pthread_t threads[CONNECTIONS];
    uint32_t thread_count;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct pile empty; /* the lock guards this member and all following ones */
    struct gs_import_batch *full[BATCHES];
    uint32_t first, full_count; /* the used range of the ring `full` */
    bool ended;                 /* no more batches will be queued */
    struct gs_import_results results;
    struct gs_import_replaced *replaced;
};

/* Under the lock. */
static bool have_all_failed(const struct gs_import_sender *sender) {
    return sender->results.failed_shards == sender->shards;
}

/* Ends the import into `shard`. A zeroed one stands for all shards. */
static void fail(struct gs_import_sender *sender, struct gs_shard shard, const struct gs_problem *problem) {
    pthread_mutex_lock(&sender->lock);
    if (sender->results.failed_shards == 0) {
        sender->results.failure = *problem;
        sender->results.failure_shard = shard;
    }
    sender->results.failed_shards |= shard.count > 0 ? UINT64_C(1) << shard.index : sender->shards;
    pthread_cond_broadcast(&sender->changed);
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

/* Retries until a response reports on the events. */
static int post(const struct gs_import_sender *sender, struct gs_http_client *client,
                const struct gs_import_batch *batch, const char *key, struct gs_http_answer *answer,
                struct gs_problem *problem) {
    uint64_t end = gs_mono_ms() + RETRY_MS_MAX;
    struct gs_slice body = gs_slice_make(batch->body.bytes, batch->body.length);
    int error = 0;
    gs_http_client_name_shard(client, batch->shard);
    while (gs_http_may_try_again(error = gs_http_client_call(client, "POST", "/events", body, key, answer, problem),
                                 answer->status) &&
           gs_mono_ms() < end) {
        nanosleep(&(struct timespec){.tv_nsec = PAUSE_MS * 1000000L}, NULL);
    }
    if (error == 0 && answer->status / 100 != 2 && !is_unreadable(answer)) {
        char why[GS_PROBLEM_DETAIL_MAX];
        gs_http_answer_refusal(answer, why, sizeof why);
        error = gs_problem_set(problem, GS_EIO, "", "%s returned %s", sender->url, why);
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

/* Under the lock. `taken` rows are written: now, or if the key was known, by an earlier run. */
static void count_taken(struct gs_import_sender *sender, struct gs_http_client *client, uint32_t taken) {
    const char *newly = gs_http_client_header(client, "Newly-Written");
    uint64_t written = gs_http_client_header(client, "Idempotency-Replayed") == NULL ? taken : 0;
    written = newly != NULL ? strtoull(newly, NULL, 10) : written;
    written = written < taken ? written : taken;
    sender->results.written += written;
    sender->results.known += taken - written;
}

static void account(struct gs_import_sender *sender, struct gs_http_client *client, const struct gs_import_batch *batch,
                    const struct gs_http_answer *answer) {
    struct gs_refusals each;
    uint32_t rejected = 0;
    gs_refusals_open(&each, answer, batch->count);
    pthread_mutex_lock(&sender->lock);
    for (; gs_refusals_next(&each); rejected++) {
        char why[GS_PROBLEM_DETAIL_MAX];
        gs_refusal_explain(each.problem, why, sizeof why);
        sender->rejected(sender->context, batch->lines[each.event], why);
    }
    sender->results.rejected += rejected;
    count_taken(sender, client, batch->count - rejected);
    pthread_mutex_unlock(&sender->lock);
    gs_refusals_close(&each);
}

static int send_batch(struct gs_import_sender *sender, struct gs_http_client *client, struct gs_import_batch *batch,
                      uint64_t refusals, struct gs_http_answer *answer, struct gs_problem *problem);

/* The next run retries a temporary rejection under the same key. Using another key as well would write the row twice.
 * The rows that move to the next key must also be the same in each run. */
static bool are_final(const struct gs_import_batch *batch, const struct gs_http_answer *answer) {
    struct gs_refusals each;
    bool final = true;
    for (gs_refusals_open(&each, answer, batch->count); final && gs_refusals_next(&each);) {
        final = gs_refusal_status(each.problem) != 503;
    }
    gs_refusals_close(&each);
    return final;
}

/* A node replays its first response for a known key. Rows that were rejected in an earlier run therefore move to the
 * next key, until they reach an unused one. */
static int try_anew(struct gs_import_sender *sender, struct gs_http_client *client, struct gs_import_batch *batch,
                    uint64_t refusals, struct gs_http_answer *answer, struct gs_problem *problem) {
    struct gs_import_batch *anew = calloc(1, sizeof *anew);
    if (anew == NULL) {
        return gs_problem_set(problem, GS_ENOMEM, "", "out of memory");
    }
    struct gs_refusals each;
    for (gs_refusals_open(&each, answer, batch->count); gs_refusals_next(&each);) {
        copy(batch, each.event, anew);
    }
    gs_refusals_close(&each);
    gs_buffer_text(&anew->body, GS_IMPORT_BATCH_END);
    pthread_mutex_lock(&sender->lock);
    count_taken(sender, client, batch->count - anew->count);
    pthread_mutex_unlock(&sender->lock);
    int error = anew->body.failed != 0 ? gs_problem_set(problem, GS_ENOMEM, "", "out of memory")
                                       : send_batch(sender, client, anew, refusals + 1, answer, problem);
    gs_buffer_close(&anew->body);
    free(anew);
    return error;
}

/* Bisects the batch to isolate the invalid row. The next run splits it in the same way, and so uses the same keys. */
static int send_halves(struct gs_import_sender *sender, struct gs_http_client *client, struct gs_import_batch *batch,
                       uint64_t refusals, struct gs_http_answer *answer, struct gs_problem *problem) {
    const uint32_t ends[] = {0, batch->count / 2, batch->count};
    struct gs_import_batch *half = calloc(1, sizeof *half);
    if (half == NULL) {
        return gs_problem_set(problem, GS_ENOMEM, "", "out of memory");
    }
    int error = 0;
    for (int i = 0; i < 2 && error == 0; i++) {
        half->count = 0;
        half->body.length = 0;
        for (uint32_t event = ends[i]; event < ends[i + 1]; event++) {
            copy(batch, event, half);
        }
        gs_buffer_text(&half->body, GS_IMPORT_BATCH_END);
        error = half->body.failed != 0 ? gs_problem_set(problem, GS_ENOMEM, "", "out of memory")
                                       : send_batch(sender, client, half, refusals, answer, problem);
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

static int send_batch(struct gs_import_sender *sender, struct gs_http_client *client, struct gs_import_batch *batch,
                      uint64_t refusals, struct gs_http_answer *answer, struct gs_problem *problem) {
    char key[KEY_SIZE];
    if (sender->salt != NULL) {
        make_key(sender, batch, refusals, key);
    }
    int error = post(sender, client, batch, sender->salt != NULL ? key : NULL, answer, problem);
    if (error != 0) {
        return error;
    }
    if (is_unreadable(answer) && batch->count > 1) {
        return send_halves(sender, client, batch, refusals, answer, problem);
    }
    if (is_unreadable(answer)) {
        reject_row(sender, batch->lines[0], answer);
        return 0;
    }
    bool known = gs_http_client_header(client, "Idempotency-Replayed") != NULL;
    if (known) {
        pthread_mutex_lock(&sender->lock);
        gs_import_replaced_note(&sender->replaced[batch->shard.index],
                                gs_slice_make(answer->body.bytes, answer->body.length));
        pthread_mutex_unlock(&sender->lock);
    }
    if (known && answer->status == 207 && refusals < REFUSALS_MAX && are_final(batch, answer)) {
        return try_anew(sender, client, batch, refusals, answer, problem);
    }
    account(sender, client, batch, answer);
    return 0;
}

static struct gs_import_batch *next_full(struct gs_import_sender *sender) {
    struct gs_import_batch *batch = NULL;
    pthread_mutex_lock(&sender->lock);
    while (sender->full_count == 0 && !sender->ended && !have_all_failed(sender)) {
        pthread_cond_wait(&sender->changed, &sender->lock);
    }
    if (sender->full_count > 0 && !have_all_failed(sender)) {
        batch = sender->full[sender->first];
        sender->first = (sender->first + 1) % BATCHES;
        sender->full_count--;
    }
    pthread_mutex_unlock(&sender->lock);
    return batch;
}

static void give_back(struct gs_import_sender *sender, struct gs_import_batch *batch) {
    pthread_mutex_lock(&sender->lock);
    sender->empty.batches[sender->empty.count++] = batch;
    pthread_cond_broadcast(&sender->changed);
    pthread_mutex_unlock(&sender->lock);
}

static void *run(void *context) {
    struct gs_import_sender *sender = context;
    struct gs_http_client *client = gs_http_client_new(sender->url, sender->token);
    struct gs_http_answer answer = {0};
    struct gs_problem problem = {0};
    if (client == NULL) {
        gs_problem_set(&problem, GS_ENOMEM, "", "out of memory");
        fail(sender, (struct gs_shard){0}, &problem);
        return NULL;
    }
    struct gs_import_batch *batch = NULL;
    while ((batch = next_full(sender)) != NULL) {
        if (!has_failed(sender, batch->shard) && send_batch(sender, client, batch, 0, &answer, &problem) != 0) {
            fail(sender, batch->shard, &problem);
        }
        give_back(sender, batch);
    }
    gs_buffer_close(&answer.body);
    gs_http_client_free(client);
    return NULL;
}

static void free_sender(struct gs_import_sender *sender) {
    for (uint32_t i = 0; i < sender->empty.count; i++) {
        gs_buffer_close(&sender->empty.batches[i]->body);
        free(sender->empty.batches[i]);
    }
    for (; sender->full_count > 0; sender->full_count--) {
        struct gs_import_batch *batch = sender->full[sender->first];
        sender->first = (sender->first + 1) % BATCHES;
        gs_buffer_close(&batch->body);
        free(batch);
    }
    pthread_cond_destroy(&sender->changed);
    pthread_mutex_destroy(&sender->lock);
    free(sender);
}

struct gs_import_sender *gs_import_sender_open(const struct gs_shards *shards, const char *salt,
                                               struct gs_import_replaced *replaced, gs_import_rejected_fn rejected,
                                               void *context) {
    struct gs_import_sender *sender = calloc(1, sizeof *sender);
    if (sender == NULL) {
        return NULL;
    }
    sender->url = shards->url;
    sender->token = shards->token;
    sender->shards = gs_shards_selected(shards);
    sender->salt = salt;
    sender->replaced = replaced;
    sender->rejected = rejected;
    sender->context = context;
    pthread_mutex_init(&sender->lock, NULL);
    pthread_cond_init(&sender->changed, NULL);
    for (int i = 0; i < BATCHES; i++) {
        struct gs_import_batch *batch = calloc(1, sizeof *batch);
        if (batch == NULL) {
            free_sender(sender);
            return NULL;
        }
        sender->empty.batches[sender->empty.count++] = batch;
    }
    while (sender->thread_count < CONNECTIONS &&
           pthread_create(&sender->threads[sender->thread_count], NULL, run, sender) == 0) {
        sender->thread_count++;
    }
    if (sender->thread_count == 0) {
        free_sender(sender);
        return NULL;
    }
    return sender;
}

bool gs_import_sender_put(struct gs_import_sender *sender, struct gs_import_batch *batch) {
    pthread_mutex_lock(&sender->lock);
    while (sender->empty.count == 0 && !have_all_failed(sender)) {
        pthread_cond_wait(&sender->changed, &sender->lock);
    }
    const bool goes_on = !have_all_failed(sender);
    if (goes_on) {
        struct gs_import_batch *queued = sender->empty.batches[--sender->empty.count];
        const struct gs_buffer spare = queued->body;
        *queued = *batch;
        batch->body = spare;
        sender->full[(sender->first + sender->full_count++) % BATCHES] = queued;
        pthread_cond_broadcast(&sender->changed);
    }
    pthread_mutex_unlock(&sender->lock);
    batch->body.length = 0;
    batch->count = 0;
    return goes_on;
}

void gs_import_sender_close(struct gs_import_sender *sender, struct gs_import_results *ret_results) {
    pthread_mutex_lock(&sender->lock);
    sender->ended = true;
    pthread_cond_broadcast(&sender->changed);
    pthread_mutex_unlock(&sender->lock);
    for (uint32_t i = 0; i < sender->thread_count; i++) {
        pthread_join(sender->threads[i], NULL);
    }
    *ret_results = sender->results;
    free_sender(sender);
}
