#include "node/service/diagnosis/storage.h"

#include "node/base/clock.h"
#include "node/base/system/background.h"
#include "node/history/log_sample.h"
#include "node/insight/feed.h"
#include "node/model/internal_types.h"
#include "node/model/retention.h"
#include "node/service/diagnosis/names.h"
#include "node/service/handlers.h"
#include "node/service/request/text.h"
#include "node/store/sizes.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

enum {
    FIRST_MS = 60000,
    EVERY_MS = 300000,
    HOUR_MS = 3600000,
    DAY_MS = 24 * HOUR_MS,
    HOURS = 25,
    OBSERVED_MS_MIN = 600000,      /* a shorter time gives no growth */
    FIRST_PAGES_BYTES = 128 << 10, /* a table's first rows allocate pages of all its indexes, which is no trend */
    TYPES_MAX = 64,
    /* Besides its own bytes, each change takes about this much in signatures, rows and indexes. */
    CHANGE_OVERHEAD_BYTES = 200,
    /* In a smaller log, empty pages or a write-ahead file would dominate the ratio of the tables to the log. */
    RATIO_BYTES_MIN = 4 << 20
};

static const char *const kind_names[GS_SIZE_KINDS] = {"history", "audit", "states", "other"};

struct measurement {
    uint64_t at_ms; /* 0: there is none */
    struct gs_sizes sizes;
};

/* The last type has an empty name, and stands for the internal types and those without a place. */
struct type_use {
    char name[GS_ID_BYTES_MAX + 1];
    double weight, recent_weight; /* bytes with their overhead: in the sample, and in the analytics' last day */
};

/* A sample of the log, which later requests reuse for up to an hour. */
struct sampled {
    uint64_t at_ms;
    struct gs_log_sample sample;
    struct type_use types[TYPES_MAX + 1];
};

struct gs_storage {
    const char *url, *directory;
    const struct gs_retention *retention;
    uint64_t audit_ms;
    struct gs_background job;
    pthread_mutex_t lock; /* guards the following members, and is not held while measuring */
    struct measurement latest, hourly[HOURS];
    struct sampled sampled;
};

struct survey {
    struct measurement now, before;
    struct gs_largest *largest;
    struct type_use types[TYPES_MAX + 1];
    uint64_t observed_ms; /* the time that `recent_weight` covers */
    struct gs_log_sample sample;
};

static int measure(struct gs_storage *storage, struct measurement *ret) {
    const int error = storage->url != NULL ? gs_sizes_measure(storage->url, storage->directory, &ret->sizes) : 0;
    if (error != 0) {
        return error;
    }
    ret->at_ms = gs_wall_ms();
    struct measurement *hourly = &storage->hourly[ret->at_ms / HOUR_MS % HOURS];
    pthread_mutex_lock(&storage->lock);
    storage->latest = *ret;
    if (hourly->at_ms / HOUR_MS != ret->at_ms / HOUR_MS) {
        *hourly = *ret;
    }
    pthread_mutex_unlock(&storage->lock);
    return 0;
}

static void step(void *context) {
    struct gs_storage *storage = context;
    (void)measure(storage, &(struct measurement){0}); /* an unavailable store has its own health condition */
    gs_background_request(&storage->job, EVERY_MS);
}

struct gs_storage *gs_storage_new(const struct gs_service_config *config) {
    static const struct gs_background_kind kind = {.step = step, .name = "sizes"};
    struct gs_storage *storage = calloc(1, sizeof *storage);
    storage->url = config->database_url;
    storage->directory = config->data_directory;
    storage->retention = config->retention;
    storage->audit_ms = config->audit_ms;
    pthread_mutex_init(&storage->lock, NULL);
    if (!gs_background_start(&storage->job, &kind, storage, FIRST_MS)) {
        gs_storage_free(storage);
        return NULL;
    }
    return storage;
}

void gs_storage_free(struct gs_storage *storage) {
    if (storage != NULL) {
        gs_background_close(&storage->job);
        pthread_mutex_destroy(&storage->lock);
        free(storage);
    }
}

static uint64_t sum_kind(const struct gs_sizes *sizes, enum gs_size_kind kind) {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < sizes->count; i++) {
        bytes += sizes->items[i].kind == kind ? sizes->items[i].bytes : 0;
    }
    return bytes;
}

void gs_storage_write_metrics(struct gs_storage *storage, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_storage_bytes", "gauge",
                         "Size of the region's tables and files by kind, measured every five minutes.");
    pthread_mutex_lock(&storage->lock);
    for (enum gs_size_kind kind = 0; storage->latest.at_ms != 0 && kind < GS_SIZE_KINDS; kind++) {
        gs_buffer_printf(out, "gs_storage_bytes{kind=\"%s\"} %" PRIu64 "\n", kind_names[kind],
                         sum_kind(&storage->latest.sizes, kind));
    }
    pthread_mutex_unlock(&storage->lock);
}

static struct type_use *find_type(struct survey *survey, struct gs_slice name) {
    struct type_use *type = survey->types;
    if (!gs_id_valid(name) || gs_name_is_reserved(name)) {
        return type + TYPES_MAX;
    }
    while (type < survey->types + TYPES_MAX && type->name[0] != '\0' && !gs_slice_is(name, type->name)) {
        type++;
    }
    if (type < survey->types + TYPES_MAX) {
        memcpy(type->name, name.bytes, name.length);
    }
    return type;
}

static void add_sampled(void *context, struct gs_slice type, uint64_t bytes) {
    find_type(context, type)->weight += (double)(bytes + CHANGE_OVERHEAD_BYTES);
}

static void add_recent(void *context, struct gs_slice type, uint64_t changes, uint64_t bytes) {
    find_type(context, type)->recent_weight += (double)(bytes + changes * CHANGE_OVERHEAD_BYTES);
}

/* A negative estimate is unknown. */
static void write_estimate(struct gs_buffer *out, const char *name, double bytes) {
    if (bytes >= 0) {
        gs_json_uint(out, name, bytes < 1e18 ? (uint64_t)bytes : UINT64_C(1000000000000000000));
    } else {
        gs_json_null(out, name);
    }
}

static double per_day(double bytes, uint64_t ms) {
    return ms < OBSERVED_MS_MIN ? -1 : bytes > 0 ? bytes * DAY_MS / (double)ms : 0;
}

static double bytes_grown(const struct survey *survey, const struct gs_size *size) {
    const struct gs_sizes *before = &survey->before.sizes;
    double earlier = FIRST_PAGES_BYTES;
    for (uint32_t i = 0; i < before->count; i++) {
        earlier =
            strcmp(before->items[i].name, size->name) == 0 ? fmax(earlier, (double)before->items[i].bytes) : earlier;
    }
    return strcmp(size->name, GS_SIZE_WRITE_AHEAD) != 0 ? fmax((double)size->bytes, FIRST_PAGES_BYTES) - earlier : 0;
}

static double growth_per_day(const struct survey *survey, enum gs_size_kind kind) {
    double bytes = 0;
    for (uint32_t i = 0; i < survey->now.sizes.count; i++) {
        bytes += survey->now.sizes.items[i].kind == kind ? bytes_grown(survey, &survey->now.sizes.items[i]) : 0;
    }
    return per_day(bytes, survey->now.at_ms - survey->before.at_ms);
}

/* Writes the daily `growth`, and the size that `stored` bytes reach if `daily` bytes are added for its retention.
 * Returns that size. */
static double write_retained(double stored, double growth, double daily, uint64_t retention_ms, struct gs_buffer *out) {
    const bool is_bounded = retention_ms != GS_RETENTION_FOREVER;
    const double bytes = is_bounded && daily >= 0 ? fmax(stored, daily * (double)retention_ms / DAY_MS) : -1;
    write_estimate(out, "estimatedBytesPerDay", growth);
    if (is_bounded) {
        gs_json_uint(out, "retentionSeconds", retention_ms / 1000);
    } else {
        gs_json_null(out, "retentionSeconds");
    }
    write_estimate(out, "estimatedBytesAtRetention", bytes);
    return bytes;
}

static int compare_types(const void *a, const void *b) {
    const double x = ((const struct type_use *)a)->weight;
    const double y = ((const struct type_use *)b)->weight;
    return (x < y) - (x > y);
}

static uint64_t retention_of(const struct gs_storage *storage, const struct type_use *type) {
    return storage->retention != NULL ? gs_retention_ms(storage->retention, gs_text_slice(type->name))
                                      : GS_RETENTION_FOREVER;
}

/* Divides the history and its measured growth among the types. Returns the sum of their sizes at retention, or -1. */
static double write_types(const struct gs_storage *storage, struct survey *survey, struct gs_buffer *out) {
    const struct gs_log_sample *sample = &survey->sample;
    const double scale = sample->sampled > 0 ? (double)sample->positions / (double)sample->sampled : 0;
    double log_bytes = 0;
    double recent_bytes = 0;
    double retained = 0;
    bool is_reused = false; /* retention frees space, so the measured growth is less than what is written */
    for (size_t i = 0; i <= TYPES_MAX; i++) { /* the sample can miss a few large events, which the analytics have */
        struct type_use *type = &survey->types[i];
        const bool is_kept = retention_of(storage, type) >= survey->observed_ms;
        type->weight *= scale;
        if (is_kept && sample->sampled < sample->positions && type->recent_weight > type->weight) {
            type->weight = type->recent_weight;
        }
        log_bytes += type->weight;
        recent_bytes += type->recent_weight;
        is_reused |= type->recent_weight > 0 && 2 * type->weight * (double)survey->observed_ms >
                                                    type->recent_weight * (double)retention_of(storage, type);
    }
    const double stored = (double)sum_kind(&survey->now.sizes, GS_SIZE_HISTORY);
    const double ratio = fmin(log_bytes, stored) >= RATIO_BYTES_MIN ? stored / log_bytes : 1;
    const double written = per_day(recent_bytes * ratio, survey->observed_ms);
    const double grown = fmin(written, growth_per_day(survey, GS_SIZE_HISTORY));
    qsort(survey->types, TYPES_MAX + 1, sizeof survey->types[0], compare_types);
    gs_json_array(out, "types");
    for (const struct type_use *type = survey->types; type <= survey->types + TYPES_MAX; type++) {
        if (type->weight + type->recent_weight > 0) {
            gs_json_object(out, NULL);
            gs_json_text(out, "aggregateType", type->name[0] != '\0' ? type->name : NULL);
            write_estimate(out, "estimatedBytes", type->weight * ratio);
            const double share = grown < 0 ? 1 : type->recent_weight / fmax(recent_bytes, 1);
            const double bytes =
                write_retained(type->weight * ratio, grown * share, (is_reused && grown >= 0 ? written : grown) * share,
                               retention_of(storage, type), out);
            retained = retained < 0 || bytes < 0 ? -1 : retained + bytes;
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    return retained;
}

static void write_tables(const struct survey *survey, struct gs_buffer *out) {
    gs_json_array(out, "tables");
    for (uint32_t i = 0; i < survey->now.sizes.count; i++) {
        const struct gs_size *size = &survey->now.sizes.items[i];
        const double grown = bytes_grown(survey, size);
        gs_json_object(out, NULL);
        gs_json_text(out, "name", size->name);
        gs_json_bool(out, "file", size->is_file);
        gs_json_text(out, "kind", kind_names[size->kind]);
        gs_json_uint(out, "bytes", size->bytes);
        write_estimate(out, "estimatedBytesPerDay", per_day(grown, survey->now.at_ms - survey->before.at_ms));
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static int compare_large(const void *a, const void *b) {
    const uint64_t x = ((const struct gs_large *)a)->bytes;
    const uint64_t y = ((const struct gs_large *)b)->bytes;
    return (x < y) - (x > y);
}

static void write_survey(const struct gs_request *request, struct survey *survey, struct gs_buffer *out) {
    const struct gs_storage *storage = request->service->storage;
    const struct gs_sizes *sizes = &survey->now.sizes;
    const uint64_t history = sum_kind(sizes, GS_SIZE_HISTORY);
    const uint64_t audit = sum_kind(sizes, GS_SIZE_AUDIT);
    const uint64_t rest = sum_kind(sizes, GS_SIZE_STATES) + sum_kind(sizes, GS_SIZE_OTHER);
    gs_json_object(out, NULL);
    gs_json_uint(out, "bytes", history + audit + rest);
    const double history_retained = write_types(storage, survey, out);
    gs_json_object(out, "audit");
    gs_json_uint(out, "bytes", audit);
    const double audit_daily = growth_per_day(survey, GS_SIZE_AUDIT);
    const double audit_retained =
        write_retained((double)audit, audit_daily, audit_daily,
                       storage->audit_ms != 0 ? storage->audit_ms : GS_RETENTION_FOREVER, out);
    gs_json_end_object(out);
    write_estimate(out, "estimatedBytesAtRetention",
                   history_retained < 0 || audit_retained < 0
                       ? -1
                       : fmax(history_retained, (double)history) + audit_retained + (double)rest);
    write_tables(survey, out);
    qsort(survey->largest->items, GS_LARGEST_MAX, sizeof survey->largest->items[0], compare_large);
    gs_json_array(out, "largest");
    for (const struct gs_large *item = survey->largest->items; item < survey->largest->items + GS_LARGEST_MAX; item++) {
        if (item->bytes > 0 && gs_aggregate_begin_json(request, gs_text_slice(item->name), out)) {
            gs_json_uint(out, "memoryBytes", item->bytes);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

static void find_baseline(struct gs_storage *storage, struct survey *survey) {
    const uint64_t now_ms = survey->now.at_ms;
    const struct measurement *oldest = &survey->now;
    pthread_mutex_lock(&storage->lock);
    for (const struct measurement *each = storage->hourly; each < storage->hourly + HOURS; each++) {
        oldest = each->at_ms < oldest->at_ms && now_ms - each->at_ms <= (uint64_t)HOURS * HOUR_MS ? each : oldest;
    }
    survey->before = *oldest;
    pthread_mutex_unlock(&storage->lock);
}

static int sample_log(struct gs_storage *storage, struct survey *survey, struct gs_history_reader *reader) {
    pthread_mutex_lock(&storage->lock);
    const struct sampled earlier =
        survey->now.at_ms - storage->sampled.at_ms < HOUR_MS ? storage->sampled : (struct sampled){};
    pthread_mutex_unlock(&storage->lock);
    survey->sample = (struct gs_log_sample){.visit = add_sampled, .context = survey};
    const int error = gs_log_sample(reader, &earlier.sample, &survey->sample);
    for (size_t i = 0; survey->sample.is_reused && i <= TYPES_MAX; i++) {
        if (earlier.types[i].weight > 0) {
            find_type(survey, gs_text_slice(earlier.types[i].name))->weight += earlier.types[i].weight;
        }
    }
    if (error == 0 && !survey->sample.is_reused) {
        pthread_mutex_lock(&storage->lock);
        storage->sampled = (struct sampled){.at_ms = survey->now.at_ms, .sample = survey->sample};
        memcpy(storage->sampled.types, survey->types, sizeof survey->types);
        pthread_mutex_unlock(&storage->lock);
    }
    return error;
}

static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_service *service = request->service;
    struct gs_history_pool *pool = gs_gateway_history(service->gateway);
    struct gs_insight_feed *feed = gs_gateway_insight(service->gateway);
    struct gs_history_reader *reader = NULL;
    struct survey *survey = request->state;
    if (measure(service->storage, &survey->now) != 0) {
        return gs_problem_set(&fault->problem, GS_ESTORE, NULL,
                              "the tables cannot be measured, because the database is unavailable or one is locked");
    }
    find_baseline(service->storage, survey);
    survey->observed_ms = gs_insight_visit_types(gs_insight_feed_lock(feed), gs_wall_ms(), add_recent, survey);
    gs_insight_feed_unlock(feed);
    int error = gs_history_borrow_early(pool, &reader);
    if (error == 0) {
        error = sample_log(service->storage, survey, reader);
        gs_history_return(pool, reader);
    }
    if (error != 0) {
        return gs_fault_set(fault, error);
    }
    write_survey(request, survey, &response->body);
    response->status = 200;
    return 0;
}

static int take_largest(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct survey *survey = gs_step_state(request, sizeof *survey, NULL);
    (void)response;
    (void)fault;
    survey->largest = gs_step_result(request)->result.list.largest;
    return gs_await_disk(request, respond);
}

int gs_handle_get_storage_analytics(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_diagnosis(request, take_largest);
}
