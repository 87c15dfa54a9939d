#include "node/service/diagnosis/timeline.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/service/diagnosis/timing.h"
#include "node/service/handlers.h"
#include "node/service/route.h"
#include "node/store/thread/longest_commit.h"

#include <globalstate/json_document.h>

#include <math.h>
#include <stdlib.h>

enum { STEP_MS = 10000, SAMPLES = 361, PARTIAL_MS_MIN = 2000 };

enum counter { REQUESTS, REJECTED, FAILED, LOCAL_EVENTS, REMOTE_EVENTS, COUNTERS };
enum latency { READS, WRITES, COMMITS, LATENCIES };

/* Everything but `lag_events` and `longest_us` is a total since the start. */
struct sample {
    uint64_t mono_ms, lag_events;
    uint64_t counters[COUNTERS];
    uint64_t latencies[LATENCIES][GS_DURATION_BOUNDS + 1];
    uint64_t longest_us[LATENCIES]; /* since the previous sample */
    uint64_t waits_us[GS_TIMING_COUNT];
};

struct gs_timeline {
    const struct gs_service *service;
    struct gs_background job;
    atomic_ullong longest_us[GS_METRIC_ROUTES]; /* by route, since the last sample */
    pthread_mutex_t lock;                       /* guards the remaining members */
    uint64_t count;
    struct sample samples[SAMPLES]; /* a ring */
};

/* Feeds and subscriptions can wait on purpose, so they have no latency. */
static enum latency latency_of(const struct gs_route *route) {
    const bool is_state = gs_route_is_below(route, "/state") || gs_route_is_below(route, "/public/");
    if ((route->methods & GS_METHOD_GET) != 0 || strcmp(route->path, "/state/read") == 0) {
        return is_state ? READS : LATENCIES;
    }
    const bool is_call = strcmp(route->path, "/actions/{}") == 0 && route->methods == GS_METHOD_POST;
    return is_state || is_call || strcmp(route->path, "/events") == 0 ? WRITES : LATENCIES;
}

static void add_route(const struct gs_route *route, const struct gs_route_metrics *metrics, struct sample *sample) {
    const enum latency latency = latency_of(route);
    for (int i = 0; i < GS_METRIC_CLASSES; i++) {
        sample->counters[REQUESTS] += metrics->answers[i];
    }
    sample->counters[REJECTED] += metrics->answers[2];
    sample->counters[FAILED] += metrics->answers[3];
    for (size_t code = 0; latency != LATENCIES && code < gs_status_code_count; code++) {
        for (size_t i = 0; i <= GS_DURATION_BOUNDS; i++) {
            sample->latencies[latency][i] += metrics->took[code].counts[i];
        }
    }
}

void gs_timeline_count(struct gs_timeline *timeline, const struct gs_route *route, uint64_t duration_us) {
    atomic_ullong *longest_us = &timeline->longest_us[route - gs_routes];
    unsigned long long seen = *longest_us;
    while (duration_us > seen && !atomic_compare_exchange_weak(longest_us, &seen, duration_us)) {
    }
}

static void add_longest(struct sample *sample, enum latency latency, uint64_t us) {
    if (latency != LATENCIES && us > sample->longest_us[latency]) {
        sample->longest_us[latency] = us;
    }
}

static void take_sample(struct gs_timeline *timeline, const struct gs_node_status *node, bool ends_interval,
                        struct sample *sample) {
    const struct gs_service *service = timeline->service;
    *sample = (struct sample){
        .mono_ms = gs_mono_ms(),
        .counters = {[LOCAL_EVENTS] = node->core.events_local, [REMOTE_EVENTS] = node->core.events_remote}};
    memcpy(sample->latencies[COMMITS], node->commits.counts, sizeof node->commits.counts);
    add_longest(sample, COMMITS, ends_interval ? atomic_exchange(&gs_longest_commit_us, 0) : gs_longest_commit_us);
    gs_timings_read(service->timings, sample->waits_us);
    for (size_t i = 0; i < gs_route_count; i++) {
        if (gs_route_serves_game(&gs_routes[i])) {
            add_route(&gs_routes[i], &service->metrics.routes[i], sample);
            atomic_ullong *longest_us = &timeline->longest_us[i];
            add_longest(sample, latency_of(&gs_routes[i]),
                        ends_interval ? atomic_exchange(longest_us, 0) : *longest_us);
        }
    }
    for (uint32_t i = 0; i < node->peer_count; i++) {
        sample->lag_events = node->peers[i].events > sample->lag_events ? node->peers[i].events : sample->lag_events;
    }
}

static void step(void *context) {
    struct gs_timeline *timeline = context;
    struct gs_node_status node;
    gs_gateway_status(timeline->service->gateway, &node);
    pthread_mutex_lock(&timeline->lock);
    take_sample(timeline, &node, true, &timeline->samples[timeline->count++ % SAMPLES]);
    pthread_mutex_unlock(&timeline->lock);
    gs_background_request(&timeline->job, STEP_MS);
}

struct gs_timeline *gs_timeline_new(const struct gs_service *service) {
    static const struct gs_background_kind kind = {.step = step, .name = "timeline"};
    struct gs_timeline *timeline = calloc(1, sizeof *timeline);
    timeline->service = service;
    timeline->samples[timeline->count++].mono_ms = gs_mono_ms();
    pthread_mutex_init(&timeline->lock, NULL);
    if (!gs_background_start(&timeline->job, &kind, timeline, STEP_MS)) {
        gs_timeline_free(timeline);
        return NULL;
    }
    return timeline;
}

void gs_timeline_free(struct gs_timeline *timeline) {
    if (timeline != NULL) {
        gs_background_close(&timeline->job);
        pthread_mutex_destroy(&timeline->lock);
        free(timeline);
    }
}

/* The counters of the core and the store begin anew when the node recovers. */
static uint64_t growth(uint64_t before, uint64_t after) {
    return after >= before ? after - before : 0;
}

/* Interpolates within a bucket, up to the longest duration. Writes null if the interval has no durations. */
static void write_quantile(const char *name, const struct sample *first, const struct sample *last,
                           enum latency latency, double part, struct gs_buffer *out) {
    const uint64_t *before = first->latencies[latency];
    const uint64_t *after = last->latencies[latency];
    const double longest_us = (double)last->longest_us[latency];
    double rank = 0;
    for (size_t i = 0; i <= GS_DURATION_BOUNDS; i++) {
        rank += part * (double)growth(before[i], after[i]);
    }
    if (rank <= 0 || longest_us <= 0) {
        gs_json_null(out, name);
        return;
    }
    double us = 0;
    for (size_t i = 0; i <= GS_DURATION_BOUNDS && rank > 0; i++) {
        const double count = (double)growth(before[i], after[i]);
        const double bound_us = i < GS_DURATION_BOUNDS ? fmin(gs_duration_bounds_us[i], longest_us) : longest_us;
        us += (bound_us - us) * (rank < count ? rank / count : 1);
        rank -= count;
    }
    gs_json_decimal(out, name, us / 1000, 2);
}

static void write_interval(const struct sample *before, const struct sample *after, uint64_t end_ms,
                           struct gs_buffer *out) {
    static const char *const counters[COUNTERS] = {"requests", "rejected", "failed", "localEvents", "remoteEvents"};
    uint64_t waits_us[GS_TIMING_COUNT];
    gs_json_object(out, NULL);
    gs_json_time(out, "end", end_ms);
    gs_json_uint(out, "ms", after->mono_ms > before->mono_ms ? after->mono_ms - before->mono_ms : 1);
    for (int i = 0; i < COUNTERS; i++) {
        gs_json_uint(out, counters[i], growth(before->counters[i], after->counters[i]));
    }
    gs_json_uint(out, "lagEvents", after->lag_events);
    write_quantile("readP50", before, after, READS, 0.5, out);
    write_quantile("readP99", before, after, READS, 0.99, out);
    write_quantile("writeP50", before, after, WRITES, 0.5, out);
    write_quantile("writeP99", before, after, WRITES, 0.99, out);
    write_quantile("commitP99", before, after, COMMITS, 0.99, out);
    for (int kind = 0; kind < GS_TIMING_COUNT; kind++) {
        waits_us[kind] = growth(before->waits_us[kind], after->waits_us[kind]);
    }
    gs_timing_write_json(waits_us, out);
    gs_json_end_object(out);
}

int gs_handle_get_load_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_timeline *timeline = request->service->timeline;
    struct gs_buffer *out = &response->body;
    struct gs_node_status node;
    struct sample now;
    (void)fault;
    gs_gateway_status(request->service->gateway, &node);
    gs_json_object(out, NULL);
    gs_json_array(out, "intervals");
    pthread_mutex_lock(&timeline->lock);
    take_sample(timeline, &node, false, &now);
    const uint64_t wall_ms = gs_machine_ms();
    uint64_t end = timeline->count;
    if (end > 1 && now.mono_ms - timeline->samples[(end - 1) % SAMPLES].mono_ms < PARTIAL_MS_MIN) {
        end--; /* the rates of a very short interval would be noise */
        for (enum latency latency = 0; latency < LATENCIES; latency++) {
            add_longest(&now, latency, timeline->samples[end % SAMPLES].longest_us[latency]);
        }
    }
    for (uint64_t i = timeline->count > SAMPLES ? timeline->count - SAMPLES : 0; i < end; i++) {
        const struct sample *after = i + 1 < end ? &timeline->samples[(i + 1) % SAMPLES] : &now;
        write_interval(&timeline->samples[i % SAMPLES], after, wall_ms - (now.mono_ms - after->mono_ms), out);
    }
    pthread_mutex_unlock(&timeline->lock);
    gs_json_end_array(out);
    gs_json_end_object(out);
    response->status = 200;
    return 0;
}
