#include "node/service/diagnosis/timing.h"

#include "node/base/clock.h"
#include "node/insight/names.h"
#include "node/insight/windows.h"
#include "node/model/internal_types.h"
#include "node/service/access/trace_context.h"
#include "node/service/diagnosis/names.h"
#include "node/service/handlers.h"
#include "node/service/request/text.h"
#include "node/service/route.h"

#include <globalstate/json_document.h>

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { MINUTES = 60, SLOW_PER_MINUTE = 5, MINUTE_MS = 60000, RANKED = 10, READ_SAMPLE_BITS = 4, TRACE_ID_SIZE = 33 };

struct slow_request {
    uint64_t at_ms, total_us; /* `total_us` is 0 for a free place */
    uint64_t us[GS_TIMING_COUNT];
    const struct gs_route *route;
    int status;
    char method[8], id[GS_REQUEST_ID_MAX + 1], trace_id[TRACE_ID_SIZE], action[GS_ID_BYTES_MAX + 1];
    struct gs_request_subjects subjects;
};

/* The counts of one interval, by aggregate. */
struct usage {
    struct gs_hottest reads, waits_ms;
};

struct gs_timings {
    atomic_ullong us[GS_TIMING_COUNT];
    bool is_counted[GS_METRIC_ROUTES]; /* by route */
    uint8_t secret[GS_SECRET_SIZE];
    pthread_mutex_t lock; /* guards the remaining members */
    struct gs_windows usage;
    /* Each minute has its own places, so that a burst of slow requests cannot displace those of an earlier incident. */
    struct slow_request slow[MINUTES][SLOW_PER_MINUTE];
};

static int merge_usage(void *tally, struct gs_memory *memory, const void *other) {
    struct usage *into = tally;
    const struct usage *from = other;
    const int error = gs_hottest_merge(&into->reads, memory, &from->reads);
    return error != 0 ? error : gs_hottest_merge(&into->waits_ms, memory, &from->waits_ms);
}

static void close_usage(void *tally, struct gs_memory *memory) {
    struct usage *usage = tally;
    gs_hottest_close(&usage->reads, memory);
    gs_hottest_close(&usage->waits_ms, memory);
}

struct gs_timings *gs_timings_new(void) {
    static const struct gs_tally_kind kind = {.size = sizeof(struct usage), .merge = merge_usage, .close = close_usage};
    struct gs_timings *timings = calloc(1, sizeof *timings);
    randombytes_buf(timings->secret, sizeof timings->secret);
    pthread_mutex_init(&timings->lock, NULL);
    gs_windows_open(&timings->usage, &kind, NULL);
    for (size_t i = 0; i < gs_route_count; i++) {
        timings->is_counted[i] = gs_route_serves_game(&gs_routes[i]);
    }
    return timings;
}

void gs_timings_free(struct gs_timings *timings) {
    if (timings != NULL) {
        gs_windows_close(&timings->usage);
        pthread_mutex_destroy(&timings->lock);
        free(timings);
    }
}

static void add_usage(struct gs_timings *timings, const char *name, bool is_read, uint64_t amount) {
    const struct gs_slice text = gs_text_slice(name);
    const uint64_t hash = gs_name_hash(timings->secret, text);
    const uint64_t now_ms = gs_wall_ms();
    pthread_mutex_lock(&timings->lock);
    gs_windows_advance(&timings->usage, now_ms);
    struct usage *usage = gs_windows_at(&timings->usage, now_ms);
    if (usage != NULL) {
        (void)gs_hottest_add(is_read ? &usage->reads : &usage->waits_ms, NULL, hash, text, amount, 0);
    }
    pthread_mutex_unlock(&timings->lock);
}

void gs_timings_count_read(const struct gs_request *request, struct gs_slice type, struct gs_slice id) {
    static _Thread_local uint64_t random = 1;
    random = random * UINT64_C(6364136223846793005) + 1;
    if (random >> (64 - READ_SAMPLE_BITS) == 0 && !gs_name_is_reserved(type)) {
        char name[GS_AGGREGATE_NAME_SIZE];
        gs_aggregate_name_format(type, id, name);
        add_usage(request->service->timings, name, true, 1 << READ_SAMPLE_BITS);
    }
}

static void describe(const struct gs_request *request, struct slow_request *slow) {
    const struct gs_slice *segments = request->target.segments;
    const struct gs_slice trace = gs_request_traceparent(request);
    memcpy(slow->us, request->timing.us, sizeof slow->us);
    slow->route = request->route;
    slow->status = request->response.status;
    snprintf(slow->method, sizeof slow->method, "%s", request->head.method);
    memcpy(slow->id, request->id, sizeof slow->id);
    if (trace.length > 0) {
        memcpy(slow->trace_id, trace.bytes + sizeof "00", TRACE_ID_SIZE - 1);
    }
    if (gs_route_is_below(request->route, "/actions/") && gs_id_valid(segments[1])) {
        memcpy(slow->action, segments[1].bytes, segments[1].length);
    }
    if (request->subjects != NULL) {
        slow->subjects = *request->subjects;
    } else if (request->route->patterns == GS_PATTERNS_AGGREGATE && gs_id_valid(segments[1]) &&
               gs_id_valid(segments[2])) {
        gs_aggregate_name_format(segments[1], segments[2], slow->subjects.aggregates[0]);
    }
}

static void add_slow(struct gs_timings *timings, const struct gs_request *request, uint64_t total_us) {
    const uint64_t now_ms = gs_wall_ms();
    struct slow_request *places = timings->slow[now_ms / MINUTE_MS % MINUTES];
    struct slow_request *fastest = places;
    pthread_mutex_lock(&timings->lock);
    for (struct slow_request *place = places; place < places + SLOW_PER_MINUTE; place++) {
        place->total_us = place->at_ms / MINUTE_MS == now_ms / MINUTE_MS ? place->total_us : 0;
        fastest = place->total_us < fastest->total_us ? place : fastest;
    }
    if (total_us > fastest->total_us) {
        *fastest = (struct slow_request){.at_ms = now_ms, .total_us = total_us};
        describe(request, fastest);
    }
    pthread_mutex_unlock(&timings->lock);
}

void gs_timings_count(struct gs_timings *timings, struct gs_request *request, uint64_t now_us) {
    struct gs_timing *timing = &request->timing;
    const uint64_t total_us = now_us - request->begun_us - timing->us[GS_TIMING_IDLE];
    if (!timings->is_counted[request->route - gs_routes] || request->response.streamed) {
        return;
    }
    if (!request->has_waited && total_us < GS_SLOW_REQUEST_US) { /* most reads */
        atomic_fetch_add_explicit(&timings->us[GS_TIMING_WORK], total_us, memory_order_relaxed);
        return;
    }
    timing->us[request->has_waited ? GS_TIMING_CLIENT : GS_TIMING_WORK] += now_us - timing->mark_us;
    for (int kind = 0; kind < GS_TIMING_COUNT; kind++) {
        if (timing->us[kind] > 0) {
            atomic_fetch_add_explicit(&timings->us[kind], timing->us[kind], memory_order_relaxed);
        }
    }
    const uint64_t waited_ms = (timing->us[GS_TIMING_HOME] + timing->us[GS_TIMING_RIGHTS]) / 1000;
    if (waited_ms > 0 && request->subjects != NULL && request->subjects->aggregates[0][0] != '\0') {
        add_usage(timings, request->subjects->aggregates[0], false, waited_ms);
    }
    if (total_us >= GS_SLOW_REQUEST_US) {
        add_slow(timings, request, total_us);
    }
}

void gs_timings_read(const struct gs_timings *timings, uint64_t ret_us[GS_TIMING_COUNT]) {
    for (int kind = 0; kind < GS_TIMING_COUNT; kind++) {
        ret_us[kind] = timings->us[kind];
    }
}

void gs_timings_write_metrics(const struct gs_timings *timings, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_request_wait_seconds_total", "counter",
                         "Time that requests for state and events have spent in each kind of wait, or in work.");
    for (int kind = 0; kind < GS_TIMING_COUNT; kind++) {
        gs_buffer_printf(out, "gs_request_wait_seconds_total{kind=\"%s\"} %.6f\n", gs_timing_name(kind),
                         (double)timings->us[kind] / 1e6);
    }
}

static void write_slow(const struct gs_request *request, const struct slow_request *slow, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_time(out, "time", slow->at_ms);
    gs_json_text(out, "requestId", slow->id);
    gs_json_text(out, "traceId", slow->trace_id[0] != '\0' ? slow->trace_id : NULL);
    gs_json_text(out, "method", slow->method);
    gs_json_text(out, "route", slow->route->path);
    gs_json_text(out, "action", slow->action[0] != '\0' ? slow->action : NULL);
    gs_json_int(out, "status", slow->status);
    gs_json_decimal(out, "ms", (double)slow->total_us / 1000, 1);
    gs_timing_write_json(slow->us, out);
    gs_json_array(out, "aggregates");
    for (size_t i = 0; i < GS_SUBJECT_AGGREGATES_MAX; i++) {
        if (gs_aggregate_begin_json(request, gs_text_slice(slow->subjects.aggregates[i]), out)) {
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    gs_json_array(out, "regions");
    for (size_t i = 0; i < GS_AWAITED_REGIONS_MAX; i++) {
        const char *region = slow->subjects.regions[i];
        if (region[0] != '\0' && (i == 0 || strcmp(region, slow->subjects.regions[0]) != 0)) {
            gs_json_text(out, NULL, region);
        }
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

static int compare_slow(const void *a, const void *b) {
    const struct slow_request *x = a;
    const struct slow_request *y = b;
    const uint64_t x_minute = x->at_ms / MINUTE_MS;
    const uint64_t y_minute = y->at_ms / MINUTE_MS;
    return x_minute != y_minute ? (x_minute < y_minute ? 1 : -1)
                                : (x->total_us < y->total_us) - (x->total_us > y->total_us);
}

static void write_ranking(const struct gs_request *request, const char *list, const char *member,
                          const struct gs_hottest *names, struct gs_buffer *out) {
    const struct gs_hot *items[RANKED];
    const uint32_t count = gs_hottest_list(names, items, RANKED);
    gs_json_array(out, list);
    for (uint32_t i = 0; i < count && items[i]->count >= 2 * gs_hottest_margin(names); i++) {
        if (gs_aggregate_begin_json(request, gs_slice_make(items[i]->name, items[i]->length), out)) {
            gs_json_uint(out, member, items[i]->count);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
}

/* The response is written from copies, because requests wait for the lock. */
int gs_handle_get_request_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_timings *timings = request->service->timings;
    struct gs_buffer *out = &response->body;
    struct usage usage = {0};
    struct slow_request *slow = gs_arena_alloc(&request->arena, sizeof timings->slow);
    const uint64_t now_ms = gs_wall_ms();
    pthread_mutex_lock(&timings->lock);
    memcpy(slow, timings->slow, sizeof timings->slow);
    gs_windows_advance(&timings->usage, now_ms);
    const int error = gs_windows_gather(&timings->usage, GS_WINDOW_HOUR, &usage);
    pthread_mutex_unlock(&timings->lock);
    qsort(slow, (size_t)MINUTES * SLOW_PER_MINUTE, sizeof *slow, compare_slow);
    gs_json_object(out, NULL);
    gs_json_array(out, "slow");
    for (int i = 0; i < MINUTES * SLOW_PER_MINUTE; i++) {
        if (slow[i].total_us > 0 && slow[i].at_ms + (uint64_t)MINUTES * MINUTE_MS > now_ms) {
            write_slow(request, &slow[i], out);
        }
    }
    gs_json_end_array(out);
    write_ranking(request, "mostRead", "estimatedReads", &usage.reads, out);
    write_ranking(request, "mostAwaited", "estimatedWaitMs", &usage.waits_ms, out);
    gs_json_end_object(out);
    close_usage(&usage, NULL);
    response->status = 200;
    return error == 0 ? 0 : gs_fault_set(fault, error);
}
