#include "node/insight/response.h"

#include <globalstate/json_document.h>

#include <string.h>

/* Selects the series for the query. The overflow series has unknown types, so it requires access to all types. */
static uint32_t choose_series(const struct gs_insight_response *response, struct gs_series **ret_series) {
    const struct gs_insight *insight = response->insight;
    const struct gs_insight_query *query = response->query;
    uint32_t count = 0;
    for (uint32_t i = 0; i <= GS_INSIGHT_TYPES_MAX; i++) {
        struct gs_type_series *type = insight->types[i];
        struct gs_slice name = type != NULL ? gs_slice_make(type->name, strlen(type->name)) : (struct gs_slice){0};
        if (type == NULL || (query->type.length > 0 && gs_slice_compare(query->type, name) != 0)) {
            continue;
        }
        ret_series[count] = &type->series;
        count += query->covers(query->context, name) ? 1 : 0;
    }
    return count;
}

static void write_names(struct gs_insight_response *response, const struct gs_hottest *names, const char *list) {
    const struct gs_hot *items[GS_INSIGHT_HOTTEST];
    uint32_t count = gs_hottest_list(names, items, GS_INSIGHT_HOTTEST);
    bool aggregates = strcmp(list, "hottest") == 0;
    uint64_t margin = gs_insight_response_margin(response, names);
    gs_json_array(response->out, list);
    for (uint32_t i = 0; i < count && items[i]->count >= GS_INSIGHT_HOT_MARGINS * margin; i++) {
        const char *slash = aggregates ? memchr(items[i]->name, '/', items[i]->length) : items[i]->name;
        size_t type = (size_t)(slash - items[i]->name);
        const struct gs_insight_query *query = response->query;
        if (aggregates && query->is_erased != NULL &&
            query->is_erased(query->erased, gs_slice_make(items[i]->name, type),
                             gs_slice_make(slash + 1, items[i]->length - type - 1))) {
            continue;
        }
        gs_json_object(response->out, NULL);
        if (aggregates) {
            gs_json_slice(response->out, "aggregateType", gs_slice_make(items[i]->name, type));
            gs_json_slice(response->out, "aggregateId", gs_slice_make(slash + 1, items[i]->length - type - 1));
        } else {
            gs_insight_response_actor(response, gs_slice_make(items[i]->name, items[i]->length),
                                      gs_windows_begin(query->window, query->now_ms));
        }
        gs_json_uint(response->out, "changes", gs_insight_response_count(response, items[i], margin));
        double scale = (double)items[i]->count / (double)items[i]->seen; /* sizes are known only while it is tracked */
        gs_json_uint(response->out, "bytes", (uint64_t)((double)items[i]->bytes * scale));
        gs_json_end_object(response->out);
    }
    gs_json_end_array(response->out);
}

static void write_tally(struct gs_insight_response *response, const struct gs_change_tally *tally) {
    struct gs_buffer *out = response->out;
    gs_json_uint(out, "changed", tally->changes);
    gs_insight_response_rate(response, "changesPerSecond", tally->changes);
    gs_json_uint(out, "logBytes", tally->log_bytes);
    gs_json_object(out, "bytes");
    gs_insight_response_quantile(response, "p50", &tally->bytes, 50);
    gs_insight_response_quantile(response, "p90", &tally->bytes, 90);
    gs_insight_response_quantile(response, "p99", &tally->bytes, 99);
    gs_json_uint(out, "max", tally->bytes.max);
    gs_json_end_object(out);
    write_names(response, &tally->aggregates, "hottest");
    write_names(response, &tally->actors, "busiest");
    gs_json_object(out, "distinct");
    gs_json_uint(out, "aggregates", gs_distinct_count(&tally->aggregate_ids));
    gs_json_uint(out, "actors", gs_distinct_count(&tally->actor_names));
    gs_json_end_object(out);
    gs_insight_response_note(response, gs_distinct_error(&tally->aggregate_ids));
    gs_insight_response_note(response, gs_distinct_error(&tally->actor_names));
}

int gs_insight_write_state(struct gs_insight *insight, const struct gs_insight_query *query, struct gs_buffer *out) {
    struct gs_series *series[GS_INSIGHT_TYPES_MAX + 1];
    const struct gs_series *rest = &insight->types[GS_INSIGHT_TYPES_MAX]->series;
    struct gs_change_tally tally = {0};
    struct gs_insight_response response = gs_insight_response_begin(insight, query, out);
    uint32_t count = choose_series(&response, series);
    for (uint32_t i = 0; i < count; i++) {
        gs_insight_response_gather(&response, series[i], &tally);
    }
    if (count == 0 && query->type.length > 0 && rest->last_ms >= response.begin_ms) {
        gs_insight_response_note(&response, 1); /* The type may be in the overflow series. */
    }
    if (query->type.length > 0) {
        gs_json_slice(out, "type", query->type);
    } else {
        gs_json_null(out, "type");
    }
    if (query->has_total) {
        gs_json_uint(out, "aggregates", query->total);
    } else {
        gs_json_null(out, "aggregates");
    }
    write_tally(&response, &tally);
    gs_insight_response_forecast(&response, "changesPerSecond", series, count);
    gs_insight_response_anomalies(&response);
    gs_change_tally.close(&tally, &insight->memory);
    return gs_insight_response_end(&response);
}
