#include "node/verdicts/violation_set.h"

#include "node/core/exchange/update.h"

#include <stdlib.h>
#include <string.h>

enum { NAME_BYTES_MAX = 2 * GS_ID_BYTES_MAX + 1 };

bool gs_changes_share_aggregate(const struct gs_event_change *a, const struct gs_event_change *b) {
    return gs_slice_compare(a->aggregate_id, b->aggregate_id) == 0 &&
           gs_slice_compare(a->aggregate_type, b->aggregate_type) == 0;
}

static struct gs_slice name_of(const struct gs_event_change *change, uint8_t name[NAME_BYTES_MAX]) {
    size_t length = change->aggregate_type.length;
    memcpy(name, change->aggregate_type.bytes, length);
    name[length++] = '/';
    memcpy(name + length, change->aggregate_id.bytes, change->aggregate_id.length);
    return gs_slice_make(name, length + change->aggregate_id.length);
}

/* Removes the members whose events stay, and all members if none is open. */
static void prune(struct gs_episode *episode) {
    bool any_open = false;
    uint32_t count = 0;
    for (uint32_t i = 0; i < episode->count; i++) {
        any_open = any_open || episode->members[i]->state == GS_VIOLATION_OPEN;
    }
    for (uint32_t i = 0; i < episode->count; i++) {
        struct gs_violating_event *member = episode->members[i];
        if (any_open && member->state != GS_VIOLATION_STAYS) {
            episode->members[count++] = member;
        } else {
            member->episodes--;
        }
    }
    episode->count = count;
}

static struct gs_episode *obtain_episode(struct gs_violation_set *violation_set, const struct gs_event_change *change) {
    uint8_t bytes[NAME_BYTES_MAX];
    struct gs_slice name = name_of(change, bytes);
    struct gs_episode *episode = (struct gs_episode *)gs_table_find(&violation_set->episodes, name);
    if (episode != NULL) {
        return episode;
    }
    episode = calloc(1, sizeof *episode + name.length);
    memcpy(episode->name, name.bytes, name.length);
    episode->entry.key = gs_slice_make(episode->name, name.length);
    gs_table_insert(&violation_set->episodes, &episode->entry);
    return episode;
}

static void join(struct gs_episode *episode, struct gs_violating_event *violating) {
    gs_array_reserve((void **)&episode->members, &episode->capacity, episode->count,
                     sizeof(struct gs_violating_event *));
    episode->members[episode->count++] = violating;
    violating->episodes++;
}

static uint32_t limit_of(const struct gs_violation_set *violation_set) {
    return violation_set->limit != 0 ? violation_set->limit : GS_VIOLATION_SET_MAX;
}

static bool is_pending(const struct gs_violating_event *violating) {
    return violating->compensates && violating->state == GS_VIOLATION_OPEN;
}

void gs_violation_set_add(struct gs_violation_set *violation_set, struct gs_violating_event *found,
                          const struct gs_event *event) {
    if (is_pending(found) && violation_set->pending >= limit_of(violation_set)) {
        found->compensates = false;
        found->is_excess = true;
    }
    gs_array_reserve((void **)&violation_set->items, &violation_set->capacity, violation_set->count,
                     sizeof(struct gs_violating_event *));
    struct gs_violating_event *violating = malloc(sizeof *violating);
    *violating = *found;
    violating->entry.key = gs_slice_make(&violating->event, sizeof violating->event);
    gs_table_insert(&violation_set->by_event, &violating->entry);
    found->findings = (struct gs_buffer){0};
    violation_set->items[violation_set->count++] = violating;
    violation_set->bytes += violating->findings.length;
    violation_set->pending += is_pending(violating);
    for (uint32_t i = 0; violating->compensates && i < event->change_count; i++) {
        join(obtain_episode(violation_set, &event->changes[i]), violating);
    }
    violation_set->resolutions += violating->episodes > 0 && violating->state != GS_VIOLATION_OPEN;
}

struct gs_violating_event *gs_violation_set_find(const struct gs_violation_set *violation_set, const gs_origin *origin,
                                                 uint64_t seq) {
    const struct gs_event_name name = {.origin = *origin, .seq = seq};
    return (struct gs_violating_event *)gs_table_find(&violation_set->by_event, gs_slice_make(&name, sizeof name));
}

bool gs_violation_set_is_full(const struct gs_violation_set *violation_set) {
    const uint32_t limit = limit_of(violation_set);
    return violation_set->count > limit + limit / 10 || violation_set->bytes >= GS_VIOLATION_SET_BYTES_MAX;
}

void gs_violation_set_mark_decided(struct gs_violation_set *violation_set, struct gs_violating_event *violating) {
    violation_set->bytes -= violating->findings.length;
    gs_buffer_close(&violating->findings);
}

const struct gs_episode *gs_violation_set_episode(struct gs_violation_set *violation_set,
                                                  const struct gs_event_change *change) {
    uint8_t name[NAME_BYTES_MAX];
    if (violation_set->episodes.count == 0) {
        return NULL;
    }
    struct gs_episode *episode = (struct gs_episode *)gs_table_find(&violation_set->episodes, name_of(change, name));
    if (episode != NULL && episode->resolutions != violation_set->resolutions) {
        episode->resolutions = violation_set->resolutions;
        prune(episode);
    }
    return episode != NULL && episode->count > 0 ? episode : NULL;
}

void gs_violation_set_resolve(struct gs_violation_set *violation_set, struct gs_violating_event *violating,
                              enum gs_violation_state state) {
    violation_set->pending -= is_pending(violating);
    violating->state = state;
    violation_set->resolutions += violating->episodes > 0;
}

bool gs_violation_set_reverts(struct gs_violation_set *violation_set, const struct gs_event_change *change) {
    const struct gs_violating_event *violating =
        gs_violation_set_find(violation_set, &change->delta.origin, change->delta.seq);
    const struct gs_episode *episode =
        violating != NULL && violating->episodes > 0 ? gs_violation_set_episode(violation_set, change) : NULL;
    uint32_t count = episode != NULL ? episode->count : 0;
    while (count > 0 && episode->members[count - 1] != violating) { /* it is usually the newest */
        count--;
    }
    return count > 0;
}

void gs_violation_set_collect(struct gs_violation_set *violation_set) {
    for (struct gs_table_entry *entry = gs_table_next(&violation_set->episodes, NULL); entry != NULL;) {
        struct gs_episode *episode = (struct gs_episode *)entry;
        entry = gs_table_next(&violation_set->episodes, entry);
        prune(episode);
        if (episode->count == 0) {
            gs_table_remove(&violation_set->episodes, &episode->entry);
            free(episode->members);
            free(episode);
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < violation_set->count; i++) {
        struct gs_violating_event *violating = violation_set->items[i];
        if (violating->state == GS_VIOLATION_OPEN || violating->episodes > 0) {
            violation_set->items[count++] = violating;
        } else {
            gs_table_remove(&violation_set->by_event, &violating->entry);
            gs_violation_set_mark_decided(violation_set, violating);
            free(violating);
        }
    }
    violation_set->count = count;
}

void gs_violation_set_close(struct gs_violation_set *violation_set) {
    for (uint32_t i = 0; i < violation_set->count; i++) {
        violation_set->items[i]->state = GS_VIOLATION_STAYS;
    }
    gs_violation_set_collect(violation_set);
    gs_table_close(&violation_set->episodes);
    gs_table_close(&violation_set->by_event);
    free(violation_set->items);
    *violation_set = (struct gs_violation_set){
        .by_event = violation_set->by_event, .episodes = violation_set->episodes, .limit = violation_set->limit};
}
