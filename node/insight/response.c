#include "node/insight/response.h"

#include "node/insight/forecast.h"

#include <globalstate/error.h>
#include <globalstate/json_document.h>

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { DECIMALS = 3 };

struct gs_insight_response gs_insight_response_begin(struct gs_insight *insight, const struct gs_insight_query *query,
                                                     struct gs_buffer *out) {
    struct gs_insight_response response = {.insight = insight, .query = query, .out = out};
    uint64_t window_ms = gs_windows_begin(query->window, query->now_ms);
    response.begin_ms = insight->since_ms > window_ms ? insight->since_ms : window_ms;
    gs_json_object(out, NULL);
    gs_json_text(out, "window", gs_window_names[query->window]);
    gs_json_text(out, "scope", query->cluster ? "cluster" : "region");
    gs_json_time(out, "from", response.begin_ms);
    if (insight->since_ms + gs_window_ms[query->window] > query->now_ms) {
        gs_json_time(out, "since", insight->since_ms);
    }
    return response;
}

int gs_insight_response_end(struct gs_insight_response *response) {
    gs_json_decimal(response->out, "error", response->error, DECIMALS);
    gs_json_end_object(response->out);
    return response->out->failed;
}

void gs_insight_response_note(struct gs_insight_response *response, double error) {
    response->error = error > response->error ? error : response->error;
}

void gs_insight_response_gather(struct gs_insight_response *response, struct gs_series *series, void *tally) {
    for (int ours = response->query->cluster ? 0 : 1; ours < 2; ours++) {
        struct gs_windows *windows = &series->windows[ours];
        gs_windows_advance(windows, response->query->now_ms);
        bool is_whole = windows->lost_ms <= gs_windows_begin(response->query->window, response->query->now_ms);
        if (gs_windows_gather(windows, response->query->window, tally) != 0 || !is_whole) {
            gs_insight_response_note(response, 1); /* how much is missing is not known */
        }
    }
}

void gs_insight_response_rate(struct gs_insight_response *response, const char *name, uint64_t count) {
    uint64_t ms = response->query->now_ms > response->begin_ms ? response->query->now_ms - response->begin_ms : 1;
    gs_json_decimal(response->out, name, (double)count * 1000 / (double)(ms < 1000 ? 1000 : ms), DECIMALS);
}

void gs_insight_response_quantile(struct gs_insight_response *response, const char *name,
                                  const struct gs_quantiles *quantiles, int percent) {
    if (quantiles->count == 0) {
        gs_json_null(response->out, name);
        return;
    }
    gs_insight_response_note(response, GS_QUANTILES_ERROR);
    gs_json_uint(response->out, name, gs_quantiles_at(quantiles, percent / 100.0));
}

uint64_t gs_insight_response_count(struct gs_insight_response *response, const struct gs_hot *hot, uint64_t margin) {
    gs_insight_response_note(response, hot->is_exact ? 0 : fmin((double)margin / (double)hot->count, 1));
    return hot->count;
}

uint64_t gs_insight_response_margin(struct gs_insight_response *response, const struct gs_hottest *names) {
    gs_insight_response_note(response, names->lost > 0 ? 1 : 0); /* it is not known whose occurrences are missing */
    return gs_hottest_margin(names);
}

/* As many steps as all of them have: those before the first event of any tell nothing. */
static uint32_t read_history(const struct gs_insight_response *response, struct gs_series *const *series,
                             uint32_t count, double *history, uint64_t *ret_next_ms) {
    uint64_t first_ms = UINT64_MAX;
    uint32_t steps = 0;
    for (uint32_t i = 0; i < count; i++) {
        first_ms = series[i]->first_ms < first_ms ? series[i]->first_ms : first_ms;
    }
    first_ms = response->insight->since_ms > first_ms ? response->insight->since_ms : first_ms;
    for (uint32_t i = 0; i < count && first_ms != UINT64_MAX; i++) {
        for (int ours = response->query->cluster ? 0 : 1; ours < 2; ours++) {
            gs_rates_advance(&series[i]->rates[ours], response->query->now_ms);
            steps = gs_rates_read(&series[i]->rates[ours], response->query->window, first_ms, history, ret_next_ms);
        }
    }
    return steps;
}

void gs_insight_response_forecast(struct gs_insight_response *response, const char *name,
                                  struct gs_series *const *series, uint32_t count) {
    const struct gs_rate_steps *steps = &gs_rate_steps[response->query->window];
    struct gs_buffer *out = response->out;
    double history[GS_FORECAST_HISTORY_MAX] = {0};
    struct gs_forecast forecast;
    uint64_t next_ms = 0;
    uint32_t told = read_history(response, series, count, history, &next_ms);
    bool known = gs_forecast(history, told, steps->season, &forecast);
    double seconds = (double)steps->ms / 1000;
    gs_json_object(out, "forecast");
    gs_json_array(out, name);
    for (uint32_t i = 0; known && i < GS_FORECAST_STEPS; i++) {
        gs_json_object(out, NULL);
        gs_json_time(out, "at", next_ms + i * steps->ms);
        gs_json_decimal(out, "expected", forecast.expected[i] / seconds, DECIMALS);
        gs_json_decimal(out, "low", forecast.low[i] / seconds, DECIMALS);
        gs_json_decimal(out, "high", forecast.high[i] / seconds, DECIMALS);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    if (known) {
        gs_json_decimal(out, "error", forecast.error, DECIMALS);
    } else {
        gs_json_null(out, "error");
    }
    gs_json_end_object(out);
}

static bool is_asked_for(const struct gs_insight_response *response, const struct gs_anomaly *item) {
    const struct gs_insight_query *query = response->query;
    struct gs_slice type = gs_slice_make(item->type, strlen(item->type));
    if (query->is_erased != NULL && query->is_erased(query->erased, type, gs_slice_make(item->id, strlen(item->id)))) {
        return false;
    }
    return item->last_ms >= gs_windows_begin(query->window, query->now_ms) && (query->cluster || item->is_ours) &&
           query->covers(query->context, type) && (query->type.length == 0 || gs_slice_compare(query->type, type) == 0);
}

static double times_usual(const struct gs_anomaly *item) {
    return item->seen / item->expected;
}

static int compare_anomalies(const void *a, const void *b) {
    double left = times_usual(*(const struct gs_anomaly *const *)a);
    double right = times_usual(*(const struct gs_anomaly *const *)b);
    return left > right ? -1 : left < right;
}

static void write_number(struct gs_buffer *out, const char *name, double value) {
    gs_json_decimal(out, name, value, value == floor(value) ? 0 : DECIMALS);
}

void gs_insight_response_actor(struct gs_insight_response *response, struct gs_slice actor, uint64_t since_ms) {
    const struct gs_insight_query *query = response->query;
    gs_json_slice(response->out, "actor",
                  query->show_actor != NULL ? query->show_actor(query->erased, actor, since_ms) : actor);
}

static void write_anomaly(struct gs_insight_response *response, const struct gs_anomaly *item) {
    struct gs_buffer *out = response->out;
    static const char *const measures[] = {"size", "sum", "speed"};
    gs_json_object(out, NULL);
    gs_json_text(out, "aggregateType", item->type);
    gs_json_text(out, "aggregateId", item->id);
    gs_insight_response_actor(response, gs_slice_make(item->actor, strlen(item->actor)), item->since_ms);
    if (item->path[0] != '\0') {
        gs_json_text(out, "path", item->path);
    }
    gs_json_text(out, "eventType", item->event_type);
    gs_json_text(out, "measure", measures[item->measure]);
    write_number(out, "seen", item->seen);
    write_number(out, "expected", item->expected);
    gs_json_time(out, "since", item->since_ms);
    gs_json_decimal(out, "score", times_usual(item), 1);
    gs_json_end_object(out);
}

void gs_insight_response_anomalies(struct gs_insight_response *response) {
    const struct gs_anomaly *items[GS_ANOMALY_RETAINED];
    const struct gs_anomaly *item = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; (item = gs_anomalies_at(response->insight->anomalies, i)) != NULL; i++) {
        items[count] = item;
        count += is_asked_for(response, item) ? 1 : 0;
    }
    qsort(items, count, sizeof(items[0]), compare_anomalies);
    gs_json_array(response->out, "anomalies");
    for (uint32_t i = 0; i < count && i < GS_INSIGHT_ANOMALIES; i++) {
        write_anomaly(response, items[i]);
    }
    gs_json_end_array(response->out);
}
