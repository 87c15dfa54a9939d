#include "node/insight/tally.h"

#include <globalstate/error.h>

static int merge_changes(void *tally, struct gs_memory *memory, const void *other) {
    struct gs_change_tally *into = tally;
    const struct gs_change_tally *from = other;
    into->changes += from->changes;
    into->log_bytes += from->log_bytes;
    int errors[] = {gs_quantiles_merge(&into->bytes, memory, &from->bytes),
                    gs_hottest_merge(&into->aggregates, memory, &from->aggregates),
                    gs_distinct_merge(&into->aggregate_ids, memory, &from->aggregate_ids),
                    gs_hottest_merge(&into->actors, memory, &from->actors),
                    gs_distinct_merge(&into->actor_names, memory, &from->actor_names)};
    int error = 0;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        error = error != 0 ? error : errors[i];
    }
    return error;
}

static void close_changes(void *tally, struct gs_memory *memory) {
    struct gs_change_tally *changes = tally;
    gs_quantiles_close(&changes->bytes, memory);
    gs_hottest_close(&changes->aggregates, memory);
    gs_distinct_close(&changes->aggregate_ids, memory);
    gs_hottest_close(&changes->actors, memory);
    gs_distinct_close(&changes->actor_names, memory);
    *changes = (struct gs_change_tally){0};
}

const struct gs_tally_kind gs_change_tally = {
    .size = sizeof(struct gs_change_tally), .merge = merge_changes, .close = close_changes};

struct gs_quantiles *gs_event_tally_visible(struct gs_event_tally *tally, struct gs_memory *memory, uint64_t region) {
    for (uint32_t i = 0; i < tally->visible_count; i++) {
        if (tally->visible[i].region == region) {
            return &tally->visible[i].ms;
        }
    }
    uint32_t count = tally->visible_count;
    struct gs_region_delay *visible =
        count < GS_TALLY_REGIONS_MAX
            ? gs_memory_resize(memory, tally->visible, count * sizeof *visible, (count + 1) * sizeof *visible)
            : NULL;
    if (visible == NULL) {
        return NULL;
    }
    visible[count] = (struct gs_region_delay){.region = region};
    tally->visible = visible;
    tally->visible_count++;
    return &visible[count].ms;
}

static int merge_visible(struct gs_event_tally *into, struct gs_memory *memory, const struct gs_event_tally *from) {
    int error = 0;
    for (uint32_t i = 0; i < from->visible_count && error == 0; i++) {
        struct gs_quantiles *ms = gs_event_tally_visible(into, memory, from->visible[i].region);
        error = ms != NULL ? gs_quantiles_merge(ms, memory, &from->visible[i].ms) : GS_ENOMEM;
    }
    return error;
}

static int merge_events(void *tally, struct gs_memory *memory, const void *other) {
    struct gs_event_tally *into = tally;
    const struct gs_event_tally *from = other;
    into->events += from->events;
    into->conflicts += from->conflicts;
    into->cache_hits += from->cache_hits;
    into->cache_misses += from->cache_misses;
    into->far_hits += from->far_hits;
    into->far_misses += from->far_misses;
    int errors[] = {gs_hottest_merge(&into->types, memory, &from->types),
                    gs_hottest_merge(&into->regions, memory, &from->regions),
                    gs_hottest_merge(&into->rules, memory, &from->rules),
                    gs_quantiles_merge(&into->accepted, memory, &from->accepted), merge_visible(into, memory, from)};
    int error = 0;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        error = error != 0 ? error : errors[i];
    }
    return error;
}

static void close_events(void *tally, struct gs_memory *memory) {
    struct gs_event_tally *events = tally;
    gs_hottest_close(&events->types, memory);
    gs_hottest_close(&events->regions, memory);
    gs_hottest_close(&events->rules, memory);
    gs_quantiles_close(&events->accepted, memory);
    for (uint32_t i = 0; i < events->visible_count; i++) {
        gs_quantiles_close(&events->visible[i].ms, memory);
    }
    gs_memory_free(memory, events->visible, events->visible_count * sizeof *events->visible);
    *events = (struct gs_event_tally){0};
}

const struct gs_tally_kind gs_event_tally = {
    .size = sizeof(struct gs_event_tally), .merge = merge_events, .close = close_events};
