#include "node/insight/series.h"

#include "gossip/peek.h"
#include "node/model/event_types.h"

#include <globalstate/error.h>

#include <stdlib.h>
#include <string.h>

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

static const char own_prefix[] = "gs."; /* The prefix of internal types. */

/* An allocator that enforces GS_INSIGHT_BYTES_MAX. */
static void *resize(void *context, void *pointer, size_t size) {
    const struct gs_insight *insight = context;
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    return insight->memory.used + size <= GS_INSIGHT_BYTES_MAX ? realloc(pointer, size) : NULL;
}

static void open_series(struct gs_series *series, const struct gs_tally_kind *kind, struct gs_memory *memory) {
    gs_windows_open(&series->windows[0], kind, memory);
    gs_windows_open(&series->windows[1], kind, memory);
    series->first_ms = UINT64_MAX;
}

static void close_series(struct gs_series *series) {
    gs_windows_close(&series->windows[0]);
    gs_windows_close(&series->windows[1]);
}

static struct gs_type_series *new_type(struct gs_insight *insight, uint64_t hash, struct gs_slice name) {
    struct gs_type_series *type = gs_memory_zalloc(&insight->memory, sizeof *type);
    if (type != NULL) {
        type->hash = hash;
        if (name.length > 0) {
            memcpy(type->name, name.bytes, name.length);
        }
        open_series(&type->series, &gs_change_tally, &insight->memory);
    }
    return type;
}

static void free_type(struct gs_insight *insight, struct gs_type_series *type) {
    if (type != NULL) {
        close_series(&type->series);
        gs_memory_free(&insight->memory, type, sizeof *type);
    }
}

struct gs_insight *gs_insight_new(const uint8_t secret[GS_SECRET_SIZE]) {
    struct gs_insight *insight = calloc(1, sizeof *insight);
    insight->memory = (struct gs_memory){.resize = resize, .context = insight};
    memcpy(insight->secret, secret, sizeof insight->secret);
    open_series(&insight->events, &gs_event_tally, &insight->memory);
    insight->types[GS_INSIGHT_TYPES_MAX] = new_type(insight, 0, (struct gs_slice){0});
    insight->anomalies = gs_anomalies_new(&insight->memory, secret);
    if (insight->types[GS_INSIGHT_TYPES_MAX] == NULL || insight->anomalies == NULL) {
        gs_insight_free(insight);
        return NULL;
    }
    return insight;
}

void gs_insight_free(struct gs_insight *insight) {
    if (insight == NULL) {
        return;
    }
    close_series(&insight->events);
    for (int i = 0; i <= GS_INSIGHT_TYPES_MAX; i++) {
        free_type(insight, insight->types[i]);
    }
    gs_anomalies_free(insight->anomalies);
    free(insight);
}

size_t gs_insight_bytes(const struct gs_insight *insight) {
    return insight->memory.used;
}

void gs_insight_set_since(struct gs_insight *insight, uint64_t since_ms) {
    insight->since_ms = since_ms;
}

/* Returns the type's series, or the overflow series. */
static struct gs_series *find_type(struct gs_insight *insight, uint64_t hash, struct gs_slice name, uint64_t at_ms) {
    uint32_t at = 0;
    while (at < insight->type_count && insight->types[at]->hash != hash) {
        at++;
    }
    if (at < insight->type_count) {
        return &insight->types[at]->series;
    }
    for (uint32_t i = 0; at == GS_INSIGHT_TYPES_MAX && i < GS_INSIGHT_TYPES_MAX; i++) {
        at = insight->types[i]->series.last_ms + DAY_MS < at_ms ? i : at;
    }
    struct gs_type_series *type = at < GS_INSIGHT_TYPES_MAX ? new_type(insight, hash, name) : NULL;
    if (type == NULL) {
        return &insight->types[GS_INSIGHT_TYPES_MAX]->series;
    }
    free_type(insight, insight->types[at]);
    insight->types[at] = type;
    insight->type_count += at == insight->type_count ? 1 : 0;
    return &type->series;
}

/* Returns the tally for `at_ms`. The time advances first, so that an old event goes into the part that now covers
 * it. */
static void *count(const struct gs_insight *insight, struct gs_series *series, uint64_t at_ms, bool is_ours) {
    gs_rates_advance(&series->rates[is_ours], insight->now_ms);
    gs_windows_advance(&series->windows[is_ours], insight->now_ms);
    gs_rates_add(&series->rates[is_ours], at_ms, 1);
    series->first_ms = at_ms < series->first_ms ? at_ms : series->first_ms;
    series->last_ms = at_ms > series->last_ms ? at_ms : series->last_ms;
    return gs_windows_at(&series->windows[is_ours], at_ms);
}

/* Counts one change of an event. Without memory a sketch omits it, which the tally's other counts reveal. */
static void see_change(struct gs_insight *insight, const struct gs_event *event, const struct gs_event_names *names,
                       uint32_t index, uint64_t at_ms, bool is_ours) {
    char name[2 * GS_ID_BYTES_MAX + 1];
    const struct gs_event_change *change = &event->changes[index];
    struct gs_series *series = find_type(insight, names->types[index], change->aggregate_type, at_ms);
    struct gs_change_tally *tally = count(insight, series, at_ms, is_ours);
    if (tally == NULL) {
        return;
    }
    struct gs_memory *memory = &insight->memory;
    size_t type_length = change->aggregate_type.length;
    memcpy(name, change->aggregate_type.bytes, type_length);
    name[type_length] = '/';
    memcpy(name + type_length + 1, change->aggregate_id.bytes, change->aggregate_id.length);
    struct gs_slice whole = gs_slice_make(name, type_length + 1 + change->aggregate_id.length);
    tally->changes++;
    tally->log_bytes += gs_change_log_bytes(event, index);
    (void)gs_quantiles_add(&tally->bytes, memory, change->bytes);
    (void)gs_hottest_add(&tally->aggregates, memory, names->aggregates[index], whole, 1, change->bytes);
    (void)gs_distinct_add(&tally->aggregate_ids, memory, names->aggregates[index]);
    (void)gs_hottest_add(&tally->actors, memory, names->actor, event->actor, 1, change->bytes);
    (void)gs_distinct_add(&tally->actor_names, memory, names->actor);
}

static bool is_own(struct gs_slice type) {
    return type.length >= sizeof own_prefix - 1 && memcmp(type.bytes, own_prefix, sizeof own_prefix - 1) == 0;
}

/* True unless the event changes only internal types, or completes an expiry that has been counted. */
static bool is_wanted(const struct gs_event *event) {
    bool wanted = false;
    for (uint32_t i = 0; i < event->change_count && !wanted; i++) {
        wanted = !is_own(event->changes[i].aggregate_type);
    }
    return wanted && !gs_event_type_has(event->event_type, GS_EVENTS_SILENT);
}

static void see_event(struct gs_insight *insight, const struct gs_event *event, uint64_t event_type, uint64_t at_ms,
                      uint64_t region, const struct gs_insight_source *source) {
    struct gs_memory *memory = &insight->memory;
    struct gs_event_tally *tally = count(insight, &insight->events, at_ms, source->is_ours);
    if (tally == NULL) {
        return;
    }
    tally->events++;
    (void)gs_hottest_add(&tally->types, memory, event_type, event->event_type, 1, 0);
    (void)gs_hottest_add(&tally->regions, memory, region, gs_slice_make(source->region, strlen(source->region)), 1, 0);
    if (!source->is_old) {
        struct gs_quantiles *ms = source->is_ours ? &tally->accepted : gs_event_tally_visible(tally, memory, region);
        uint64_t written_ms = gs_hlc_ms(event->clock);
        uint64_t delay_ms = source->now_ms > written_ms ? source->now_ms - written_ms : 0; /* clocks differ */
        (void)(ms != NULL ? gs_quantiles_add(ms, memory, delay_ms) : 0);
    }
}

void gs_insight_see(struct gs_insight *insight, const struct gs_event *events, uint32_t event_count,
                    const struct gs_insight_source *source) {
    struct gs_event_names names;
    insight->now_ms = source->now_ms > insight->now_ms ? source->now_ms : insight->now_ms;
    uint64_t region = gs_name_hash(insight->secret, gs_slice_make(source->region, strlen(source->region)));
    for (uint32_t i = 0; i < event_count; i++) {
        const struct gs_event *event = &events[i];
        if (!is_wanted(event)) {
            continue;
        }
        uint64_t at_ms = gs_hlc_ms(event->clock);
        at_ms = at_ms < insight->now_ms ? at_ms : insight->now_ms; /* clocks differ */
        gs_event_names_hash(insight->secret, event, &names);
        if (source->shard.count <= 1 || gs_event_is_owned(source->shard, event)) {
            see_event(insight, event, names.event_type, at_ms, region, source);
        }
        for (uint32_t j = 0; j < event->change_count; j++) {
            names.is_foreign[j] =
                source->shard.count > 1 && gs_change_belongs_elsewhere(source->shard, &event->changes[j]);
            if (!names.is_foreign[j] && !is_own(event->changes[j].aggregate_type)) {
                see_change(insight, event, &names, j, at_ms, source->is_ours);
            }
        }
        (void)gs_anomalies_evaluate(insight->anomalies, event, &names, source->is_ours);
    }
}

uint64_t gs_insight_visit_types(struct gs_insight *insight, uint64_t now_ms,
                                void (*visit)(void *context, struct gs_slice type, uint64_t changes,
                                              uint64_t log_bytes),
                                void *context) {
    uint64_t begin_ms = gs_windows_begin(GS_WINDOW_DAY, now_ms);
    begin_ms = insight->since_ms > begin_ms ? insight->since_ms : begin_ms;
    begin_ms = insight->events.first_ms > begin_ms ? insight->events.first_ms : begin_ms;
    for (size_t i = 0; i <= GS_INSIGHT_TYPES_MAX; i++) {
        struct gs_type_series *type = insight->types[i];
        for (size_t ours = 0; type != NULL && ours < 2; ours++) {
            struct gs_change_tally tally = {0};
            gs_windows_advance(&type->series.windows[ours], now_ms);
            (void)gs_windows_gather(&type->series.windows[ours], GS_WINDOW_DAY, &tally); /* sums need no memory */
            visit(context, gs_slice_make(type->name, strlen(type->name)), tally.changes, tally.log_bytes);
            gs_change_tally.close(&tally, &insight->memory);
        }
    }
    return now_ms > begin_ms ? now_ms - begin_ms : 0;
}

uint64_t gs_insight_anomalies(const struct gs_insight *insight) {
    return gs_anomalies_count(insight->anomalies);
}

void gs_insight_conflict(struct gs_insight *insight, uint64_t at_ms, struct gs_slice rule) {
    struct gs_event_tally *tally = gs_windows_at(&insight->events.windows[1], at_ms);
    if (tally != NULL) {
        tally->conflicts++;
        (void)gs_hottest_add(&tally->rules, &insight->memory, gs_name_hash(insight->secret, rule), rule, 1, 0);
    }
}

void gs_insight_reads(struct gs_insight *insight, uint64_t at_ms, const struct gs_insight_reads *reads) {
    struct gs_event_tally *tally = gs_windows_at(&insight->events.windows[1], at_ms);
    if (tally != NULL) {
        tally->cache_hits += reads->hits;
        tally->cache_misses += reads->misses;
        tally->far_hits += reads->far_hits;
        tally->far_misses += reads->far_misses;
    }
}
