#include "node/insight/response.h"

#include <globalstate/json_document.h>

/* Names and how often they came, as `member` and "count". */
static void write_counts(struct gs_insight_response *response, const char *list, const char *member,
                         const struct gs_hottest *names) {
    const struct gs_hot *items[GS_INSIGHT_LISTED];
    uint32_t count = gs_hottest_list(names, items, GS_INSIGHT_LISTED);
    uint64_t margin = gs_insight_response_margin(response, names);
    gs_json_array(response->out, list);
    for (uint32_t i = 0; i < count; i++) {
        gs_json_object(response->out, NULL);
        gs_json_slice(response->out, member, gs_slice_make(items[i]->name, items[i]->length));
        gs_json_uint(response->out, "count", gs_insight_response_count(response, items[i], margin));
        gs_json_end_object(response->out);
    }
    gs_json_end_array(response->out);
}

static void write_delays(struct gs_insight_response *response, const struct gs_event_tally *ours,
                         const struct gs_event_tally *theirs) {
    struct gs_buffer *out = response->out;
    gs_json_object(out, "latencyMs");
    gs_json_object(out, "accepted");
    gs_insight_response_quantile(response, "p50", &ours->accepted, 50);
    gs_insight_response_quantile(response, "p99", &ours->accepted, 99);
    gs_json_end_object(out);
    gs_json_array(out, "visible");
    for (uint32_t i = 0; i < theirs->visible_count; i++) {
        const struct gs_hot *region = gs_hottest_find(&theirs->regions, theirs->visible[i].region);
        if (region != NULL) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "region", gs_slice_make(region->name, region->length));
            gs_insight_response_quantile(response, "p50", &theirs->visible[i].ms, 50);
            gs_insight_response_quantile(response, "p99", &theirs->visible[i].ms, 99);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

static void write_part(struct gs_buffer *out, const char *name, uint64_t hits, uint64_t misses) {
    if (hits + misses > 0) {
        gs_json_decimal(out, name, (double)hits / (double)(hits + misses), 4);
    } else {
        gs_json_null(out, name);
    }
}

/* Delays, conflicts and cache figures are local to this node, so they are the same for both scopes. */
int gs_insight_write_events(struct gs_insight *insight, const struct gs_insight_query *query, struct gs_buffer *out) {
    struct gs_event_tally sides[2] = {{0}, {0}};
    struct gs_event_tally all = {0};
    struct gs_insight_response response = gs_insight_response_begin(insight, query, out);
    struct gs_series *series[] = {&insight->events};
    for (int i = 0; i < 2; i++) {
        gs_windows_advance(&insight->events.windows[i], query->now_ms);
        gs_insight_response_note(&response,
                                 gs_windows_gather(&insight->events.windows[i], query->window, &sides[i]) != 0);
    }
    gs_insight_response_gather(&response, &insight->events, &all);
    gs_json_uint(out, "events", all.events);
    gs_insight_response_rate(&response, "perSecond", all.events);
    write_counts(&response, "byType", "eventType", &all.types);
    write_counts(&response, "byRegion", "region", &all.regions);
    write_delays(&response, &sides[1], &sides[0]);
    gs_json_object(out, "conflicts");
    gs_json_uint(out, "count", sides[1].conflicts);
    write_counts(&response, "byRule", "rule", &sides[1].rules);
    gs_json_end_object(out);
    gs_json_object(out, "cache");
    write_part(out, "l1HitRate", sides[1].cache_hits, sides[1].cache_misses);
    write_part(out, "l2HitRate", sides[1].far_hits, sides[1].far_misses);
    gs_json_end_object(out);
    gs_insight_response_forecast(&response, "perSecond", series, 1);
    gs_insight_response_anomalies(&response);
    gs_event_tally.close(&sides[0], &insight->memory);
    gs_event_tally.close(&sides[1], &insight->memory);
    gs_event_tally.close(&all, &insight->memory);
    return gs_insight_response_end(&response);
}
