#include "node/verdicts/breaches.h"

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
        any_open = any_open || episode->members[i]->state == GS_BREACH_OPEN;
    }
    for (uint32_t i = 0; i < episode->count; i++) {
        struct gs_breach *member = episode->members[i];
        if (any_open && member->state != GS_BREACH_STAYS) {
            episode->members[count++] = member;
        } else {
            member->episodes--;
        }
    }
    episode->count = count;
}

static struct gs_episode *obtain_episode(struct gs_breaches *breaches, const struct gs_event_change *change) {
    uint8_t bytes[NAME_BYTES_MAX];
    struct gs_slice name = name_of(change, bytes);
    struct gs_episode *episode = (struct gs_episode *)gs_table_find(&breaches->episodes, name);
    if (episode != NULL) {
        return episode;
    }
    episode = calloc(1, sizeof *episode + name.length);
    if (episode == NULL) {
        return NULL;
    }
    memcpy(episode->name, name.bytes, name.length);
    episode->entry.key = gs_slice_make(episode->name, name.length);
    if (gs_table_insert(&breaches->episodes, &episode->entry) != 0) {
        free(episode);
        return NULL;
    }
    return episode;
}

/* Allocates all that `join` needs, so that a breach is in all of its episodes or in none. */
static int reserve_episodes(struct gs_breaches *breaches, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        struct gs_episode *episode = obtain_episode(breaches, &event->changes[i]);
        if (episode == NULL || gs_array_reserve((void **)&episode->members, &episode->capacity, episode->count,
                                                sizeof(struct gs_breach *)) != 0) {
            return GS_ENOMEM;
        }
    }
    return 0;
}

static void join(struct gs_episode *episode, struct gs_breach *breach) {
    if (episode->count == GS_EPISODE_MAX) {
        episode->members[0]->episodes--;
        memmove(episode->members, episode->members + 1, --episode->count * sizeof(struct gs_breach *));
    }
    episode->members[episode->count++] = breach;
    breach->episodes++;
}

int gs_breaches_add(struct gs_breaches *breaches, struct gs_breach *found, const struct gs_event *event) {
    if (gs_array_reserve((void **)&breaches->items, &breaches->capacity, breaches->count, sizeof(struct gs_breach *)) !=
            0 ||
        (found->compensates && reserve_episodes(breaches, event) != 0)) {
        return GS_ENOMEM;
    }
    struct gs_breach *breach = malloc(sizeof *breach);
    if (breach == NULL) {
        return GS_ENOMEM;
    }
    *breach = *found;
    breach->entry.key = gs_slice_make(&breach->event, sizeof breach->event);
    if (gs_table_insert(&breaches->by_event, &breach->entry) != 0) {
        free(breach);
        return GS_ENOMEM;
    }
    found->findings = (struct gs_buffer){0};
    breaches->items[breaches->count++] = breach;
    breaches->bytes += breach->findings.length;
    for (uint32_t i = 0; breach->compensates && i < event->change_count; i++) {
        join(obtain_episode(breaches, &event->changes[i]), breach);
    }
    return 0;
}

struct gs_breach *gs_breaches_find(const struct gs_breaches *breaches, const gs_origin *origin, uint64_t seq) {
    const struct gs_event_name name = {.origin = *origin, .seq = seq};
    return (struct gs_breach *)gs_table_find(&breaches->by_event, gs_slice_make(&name, sizeof name));
}

bool gs_breaches_are_full(const struct gs_breaches *breaches) {
    return breaches->count >= GS_BREACHES_MAX || breaches->bytes >= GS_BREACHES_BYTES_MAX;
}

void gs_breaches_mark_decided(struct gs_breaches *breaches, struct gs_breach *breach) {
    breaches->bytes -= breach->findings.length;
    gs_buffer_close(&breach->findings);
}

const struct gs_episode *gs_breaches_episode(struct gs_breaches *breaches, const struct gs_event_change *change) {
    uint8_t name[NAME_BYTES_MAX];
    if (breaches->episodes.count == 0) {
        return NULL;
    }
    struct gs_episode *episode = (struct gs_episode *)gs_table_find(&breaches->episodes, name_of(change, name));
    if (episode != NULL) {
        prune(episode);
    }
    return episode != NULL && episode->count > 0 ? episode : NULL;
}

void gs_breaches_collect(struct gs_breaches *breaches) {
    for (struct gs_table_entry *entry = gs_table_next(&breaches->episodes, NULL); entry != NULL;) {
        struct gs_episode *episode = (struct gs_episode *)entry;
        entry = gs_table_next(&breaches->episodes, entry);
        prune(episode);
        if (episode->count == 0) {
            gs_table_remove(&breaches->episodes, &episode->entry);
            free(episode->members);
            free(episode);
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < breaches->count; i++) {
        struct gs_breach *breach = breaches->items[i];
        if (breach->state == GS_BREACH_OPEN || breach->episodes > 0) {
            breaches->items[count++] = breach;
        } else {
            gs_table_remove(&breaches->by_event, &breach->entry);
            gs_breaches_mark_decided(breaches, breach);
            free(breach);
        }
    }
    breaches->count = count;
}

void gs_breaches_close(struct gs_breaches *breaches) {
    for (uint32_t i = 0; i < breaches->count; i++) {
        breaches->items[i]->state = GS_BREACH_STAYS;
    }
    gs_breaches_collect(breaches);
    gs_table_close(&breaches->episodes);
    gs_table_close(&breaches->by_event);
    free(breaches->items);
    *breaches = (struct gs_breaches){0};
}
