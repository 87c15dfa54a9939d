#include "node/insight/answer.h"

#include <globalstate/json_document.h>

/* Names and how often they came, as `member` and "count". */
static void write_counts(struct gs_answer *answer, const char *list, const char *member,
                         const struct gs_hottest *names) {
    const struct gs_hot *items[GS_INSIGHT_LISTED];
    uint32_t count = gs_hottest_list(names, items, GS_INSIGHT_LISTED);
    uint64_t margin = gs_answer_margin(answer, names);
    gs_json_array(answer->out, list);
    for (uint32_t i = 0; i < count; i++) {
        gs_json_object(answer->out, NULL);
        gs_json_slice(answer->out, member, gs_slice_make(items[i]->name, items[i]->length));
        gs_json_uint(answer->out, "count", gs_answer_count(answer, items[i], margin));
        gs_json_end_object(answer->out);
    }
    gs_json_end_array(answer->out);
}

static void write_delays(struct gs_answer *answer, const struct gs_event_tally *ours,
                         const struct gs_event_tally *theirs) {
    struct gs_buffer *out = answer->out;
    gs_json_object(out, "latencyMs");
    gs_json_object(out, "accepted");
    gs_answer_quantile(answer, "p50", &ours->accepted, 50);
    gs_answer_quantile(answer, "p99", &ours->accepted, 99);
    gs_json_end_object(out);
    gs_json_array(out, "visible");
    for (uint32_t i = 0; i < theirs->visible_count; i++) {
        const struct gs_hot *region = gs_hottest_find(&theirs->regions, theirs->visible[i].region);
        if (region != NULL) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "region", gs_slice_make(region->name, region->length));
            gs_answer_quantile(answer, "p50", &theirs->visible[i].ms, 50);
            gs_answer_quantile(answer, "p99", &theirs->visible[i].ms, 99);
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

/* What only this node can tell is the same for both scopes: delays, conflicts, caches. */
int gs_insight_write_events(struct gs_insight *insight, const struct gs_insight_question *question,
                            struct gs_buffer *out) {
    struct gs_event_tally sides[2] = {{0}, {0}};
    struct gs_event_tally all = {0};
    struct gs_answer answer = gs_answer_begin(insight, question, out);
    struct gs_series *series[] = {&insight->events};
    for (int i = 0; i < 2; i++) {
        gs_windows_turn(&insight->events.windows[i], question->now_ms);
        gs_answer_note(&answer, gs_windows_gather(&insight->events.windows[i], question->window, &sides[i]) != 0);
    }
    gs_answer_gather(&answer, &insight->events, &all);
    gs_json_uint(out, "events", all.events);
    gs_answer_rate(&answer, "perSecond", all.events);
    write_counts(&answer, "byType", "eventType", &all.types);
    write_counts(&answer, "byRegion", "region", &all.regions);
    write_delays(&answer, &sides[1], &sides[0]);
    gs_json_object(out, "conflicts");
    gs_json_uint(out, "count", sides[1].conflicts);
    write_counts(&answer, "byRule", "rule", &sides[1].rules);
    gs_json_end_object(out);
    gs_json_object(out, "cache");
    write_part(out, "l1HitRate", sides[1].cache_hits, sides[1].cache_misses);
    write_part(out, "l2HitRate", sides[1].far_hits, sides[1].far_misses);
    gs_json_end_object(out);
    gs_answer_forecast(&answer, "perSecond", series, 1);
    gs_answer_anomalies(&answer);
    gs_event_tally.close(&sides[0], &insight->memory);
    gs_event_tally.close(&sides[1], &insight->memory);
    gs_event_tally.close(&all, &insight->memory);
    return gs_answer_end(&answer);
}
