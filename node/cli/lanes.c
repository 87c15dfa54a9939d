#include "node/cli/lanes.h"

#include "node/base/clock.h"
#include "node/cli/progress.h"
#include "node/cli/refusals.h"
#include "node/cli/request.h"
#include "node/cli/sender.h"

#include "gossip/identity.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { POLL_MS = 50, WHY_SIZE = 161 };

struct lane {
    const struct gs_lanes_config *config;
    uint32_t region;          /* number of the URL */
    uint32_t number;          /* of the connection within the region */
    struct gs_sender *sender; /* owned */
    uint64_t sent, refused, retries;
    uint32_t *latencies_us; /* owned */
    uint32_t latency_count, latency_capacity;
    struct gs_problem first;
};

static void record_latency(struct lane *lane, uint64_t us) {
    gs_array_grow(NULL, &lane->latencies_us, lane->latency_count, &lane->latency_capacity, 4096,
                  sizeof *lane->latencies_us);
    lane->latencies_us[lane->latency_count++] = us < UINT32_MAX ? (uint32_t)us : UINT32_MAX;
}

/* `last`: number of the request's last event in the trace. */
static void make_key(const struct lane *lane, uint32_t last, uint64_t events, char ret_key[33]) {
    uint8_t bytes[16];
    const char *run_id = lane->config->run_id;
    if (run_id != NULL) {
        uint64_t place[3] = {last, events, lane->config->batch};
        gs_hash16("gs-replay-v1", run_id, strlen(run_id), place, sizeof place, bytes);
    } else {
        randombytes_buf(bytes, sizeof bytes);
    }
    sodium_bin2hex(ret_key, 33, bytes, sizeof bytes);
}

/* What an answer says of the events of its request. */
struct outcome {
    uint32_t refused;
    bool passing; /* some may be taken in a moment */
    long status;  /* of the first that was refused, and … */
    char why[WHY_SIZE];
};

static struct outcome read_outcome(const struct gs_http_answer *answer, uint32_t events) {
    struct outcome outcome = {0};
    struct gs_refusals each;
    if (answer->status == 200 || answer->status == 201) {
        return outcome;
    }
    for (gs_refusals_open(&each, answer, events); gs_refusals_next(&each); outcome.refused++) {
        outcome.passing = outcome.passing || gs_refusal_status(each.problem) == 503;
        if (outcome.refused == 0) {
            outcome.status = gs_refusal_status(each.problem);
            gs_refusal_explain(each.problem, outcome.why, sizeof outcome.why);
        }
    }
    gs_refusals_close(&each);
    if (outcome.refused == 0) { /* the request as a whole */
        outcome = (struct outcome){.refused = events, .passing = answer->status == 503, .status = answer->status};
        snprintf(outcome.why, sizeof outcome.why, "%.*s", (int)answer->body.length,
                 answer->body.bytes != NULL ? (const char *)answer->body.bytes : "");
    }
    return outcome;
}

struct attempts {
    struct lane *lane;
    uint32_t events, count;
    uint32_t refused; /* what one try has written stays so */
    struct outcome last;
};

static bool should_retry(void *context, const struct gs_sender_connection *connection) {
    struct attempts *attempts = context;
    record_latency(attempts->lane, connection->elapsed_us);
    attempts->count++;
    attempts->last = connection->error == 0 ? read_outcome(&connection->answer, attempts->events)
                                            : (struct outcome){.refused = attempts->events, .passing = true};
    attempts->refused = attempts->last.refused < attempts->refused ? attempts->last.refused : attempts->refused;
    return attempts->last.passing && attempts->lane->config->retry;
}

/* Sends one request until it is answered for good. */
static void send_request(struct lane *lane, struct gs_sender_connection *connection, struct gs_slice body,
                         const char *key, uint32_t events) {
    struct attempts attempts = {.lane = lane, .events = events, .refused = events};
    const struct gs_sender_request request = {.method = "POST",
                                              .path = "/events",
                                              .body = body,
                                              .idempotency_key = key,
                                              .shard = lane->config->shard,
                                              .should_retry = should_retry,
                                              .context = &attempts};
    int error = gs_sender_send(connection, &request);
    lane->sent += events - attempts.refused;
    lane->refused += attempts.refused;
    lane->retries += attempts.count - 1;
    if (error != 0 && lane->first.code == 0) {
        lane->first = connection->problem;
    } else if (attempts.last.refused > 0 && lane->first.code == 0) {
        gs_problem_set(&lane->first, GS_EIO, "", "%s returned %ld %s", lane->config->urls[lane->region],
                       attempts.last.status, attempts.last.why);
    }
}

static bool is_mine(const struct lane *lane, const struct gs_trace_event *event) {
    return event->region % lane->config->url_count == lane->region &&
           event->key % lane->config->connections == lane->number;
}

static void run_lane(void *context, struct gs_sender_connection *connection, void *job) {
    atomic_uint_fast64_t *done = context; /* shared: events over and done with */
    struct lane *lane = job;
    const struct gs_lanes_config *config = lane->config;
    struct gs_buffer body = {0};
    uint32_t waiting = 0;
    uint32_t number = 0;
    char key[33];
    for (uint32_t i = 0; i <= config->trace->count; i++) {
        bool last = i == config->trace->count;
        const struct gs_trace_event *event = last ? NULL : &config->trace->events[i];
        if (!last && !is_mine(lane, event)) {
            continue;
        }
        if (!last) {
            if (config->batch > 1 && waiting == 0) {
                gs_json_object(&body, NULL);
                gs_json_array(&body, "events");
            }
            gs_json_raw(&body, NULL, gs_slice_make(event->body.bytes, event->body.length));
            number = i;
            waiting++;
        }
        if (waiting > 0 && (last || waiting == config->batch)) {
            if (config->batch > 1) {
                gs_json_end_array(&body);
                gs_json_end_object(&body);
            }
            make_key(lane, number, waiting, key);
            send_request(lane, connection, gs_slice_make(body.bytes, body.length), key, waiting);
            atomic_fetch_add(done, waiting);
            body.length = 0;
            waiting = 0;
        }
    }
    gs_buffer_close(&body);
}

static int compare_u32(const void *a, const void *b) {
    uint32_t left = *(const uint32_t *)a;
    uint32_t right = *(const uint32_t *)b;
    return left < right ? -1 : left > right;
}

static double quantile(const uint32_t *sorted, size_t count, double fraction) {
    size_t at = (size_t)(fraction * (double)count);
    return count == 0 ? 0.0 : (double)sorted[at < count ? at : count - 1] / 1000.0;
}

static void sum_up(struct lane *lanes, uint32_t count, struct gs_lanes_result *result) {
    size_t total = 0;
    for (uint32_t i = 0; i < count; i++) {
        total += lanes[i].latency_count;
    }
    uint32_t *all = malloc((total + 1) * sizeof *all);
    size_t filled = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct lane *lane = &lanes[i];
        result->sent += lane->sent;
        result->refused += lane->refused;
        result->retries += lane->retries;
        if (result->first.code == 0) {
            result->first = lane->first;
        }
        if (lane->latency_count > 0) {
            memcpy(all + filled, lane->latencies_us, lane->latency_count * sizeof *all);
            filled += lane->latency_count;
        }
        free(lane->latencies_us);
    }
    qsort(all, filled, sizeof *all, compare_u32);
    result->p50_ms = quantile(all, filled, 0.5);
    result->p99_ms = quantile(all, filled, 0.99);
    result->max_ms = quantile(all, filled, 1.0);
    free(all);
}

int gs_lanes_run(const struct gs_lanes_config *config, struct gs_lanes_result *ret_result) {
    uint32_t count = config->url_count * config->connections;
    struct lane *lanes = calloc(count, sizeof *lanes);
    atomic_uint_fast64_t done = 0;
    struct gs_progress progress;
    struct gs_lanes_result result = {0};
    int error = 0;
    uint64_t start = gs_mono_ms();
    gs_progress_start(&progress, "replaying", "events", config->trace->count, config->json);
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        lanes[i].config = config;
        lanes[i].region = i / config->connections;
        lanes[i].number = i % config->connections;
        lanes[i].sender = gs_sender_open(config->urls[lanes[i].region], config->token, 1, run_lane, &done);
        error = lanes[i].sender != NULL ? 0 : GS_EIO;
        if (error == 0) {
            gs_sender_put(lanes[i].sender, &lanes[i]);
        }
    }
    while (error == 0 && atomic_load(&done) < config->trace->count) {
        gs_progress_update(&progress, atomic_load(&done));
        gs_cli_pause(POLL_MS);
    }
    for (uint32_t i = 0; i < count; i++) {
        gs_sender_close(lanes[i].sender);
    }
    result.elapsed_ms = gs_mono_ms() - start;
    gs_progress_finish(&progress, atomic_load(&done));
    sum_up(lanes, count, &result);
    free(lanes);
    *ret_result = result;
    return error;
}
