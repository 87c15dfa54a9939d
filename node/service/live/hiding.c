#include "node/service/live/hiding.h"

#include "node/base/clock.h"
#include "node/model/deletion.h"
#include "node/model/event_types.h"
#include "node/service/live/views.h"

#include <globalstate/expiry.h>

enum { FACTS_MAX = 750000 /* in a table of 24 MiB */, SEARCHED_MAX = GS_SINGLE_CHANGES_MAX + GS_CHANGE_EVENTS_MAX };
enum stage { UNKNOWN, VISIBLE, HIDDEN, DELETED };
/* The value 0 means that a fact is unknown. */
enum fact {
    LAST_EXPIRY,   /* the version of the newest expiry event */
    RUN_START,     /* the first of the consecutive expiry events that end there */
    VISIBLE_AT,    /* a version at which the aggregate was visible */
    SEARCHED_FROM, /* a search from this version on has found no expiry event */
    STAGE,         /* this and the next fact describe one version */
    IS_SILENT,
    FACT_COUNT
};

/* The lookups for one change. After an error, their results are arbitrary and are not cached. */
struct lookup {
    struct gs_hub *hub;
    const struct gs_change_ask *ask;
    int error;
};

static uint64_t key_of(const struct lookup *lookup, enum fact fact, uint64_t version) {
    return lookup->ask->hash + (((version * FACT_COUNT) + fact) * UINT64_C(0x9e3779b97f4a7c15));
}

static uint64_t get(const struct lookup *lookup, enum fact fact, uint64_t version) {
    const struct gs_shown_item *item = gs_shown_find(&lookup->hub->caches.hiding.facts, key_of(lookup, fact, version));
    return item != NULL ? item->version : 0;
}

static void put(struct lookup *lookup, enum fact fact, uint64_t version, uint64_t value) {
    const struct gs_shown_item item = {.hash = key_of(lookup, fact, version), .version = value};
    if (lookup->error == 0) {
        gs_shown_put(&lookup->hub->caches.hiding.facts, &item);
    }
}

void gs_hiding_reset(struct gs_hiding *hiding, uint64_t position) {
    gs_shown_close(&hiding->facts);
    *hiding = (struct gs_hiding){.position = position, .ms = gs_wall_ms()};
}

static struct lookup begin(struct gs_hub *hub, const struct gs_change_ask *ask) {
    if (hub->caches.hiding.facts.count >= FACTS_MAX) {
        gs_hiding_reset(&hub->caches.hiding, hub->tail.last);
    }
    return (struct lookup){.hub = hub, .ask = ask};
}

static bool is_expiry(const struct gs_event *event) {
    return gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE);
}

static bool announces(const struct gs_delta *delta) {
    return delta->count == 1 && gs_change_announces_expiry(delta->changes);
}

/* False for an expiry that is a plain deletion. */
static bool involves_announcement(const struct gs_event *event, const struct gs_delta *delta) {
    return announces(delta) || gs_event_type_has(event->event_type, GS_EVENTS_SILENT);
}

static bool may_change_stage(const struct gs_event_cursor *at) {
    return is_expiry(at->event) || at->change->delta.erases || gs_delta_changes_expiry(&at->change->delta);
}

int gs_hiding_note(struct gs_hub *hub, const struct gs_journal_change *change) {
    const struct gs_change_ask ask = {.hash = change->hash};
    struct lookup lookup = begin(hub, &ask);
    const struct gs_event *event = &hub->tail.cursor.record->events[change->event];
    const struct gs_delta *delta = &event->changes[change->part].delta;
    const uint64_t last = is_expiry(event) ? get(&lookup, LAST_EXPIRY, 0) : 0;
    if (last == 0 && !involves_announcement(event, delta)) {
        return 0;
    }
    if (announces(delta) && get(&lookup, VISIBLE_AT, 0) >= last) {
        put(&lookup, STAGE, change->version - 1, VISIBLE);
    }
    if (last + 1 != change->version) {
        put(&lookup, RUN_START, 0, change->version);
    }
    put(&lookup, LAST_EXPIRY, 0, change->version);
    return lookup.error;
}

/* Lists up to `max` versions, from `last` downward. */
static uint32_t list(struct lookup *lookup, uint64_t last, uint32_t max, struct gs_history_entry *ret_entries) {
    const struct gs_history_range range = {.first = last > max ? last - max + 1 : 1, .last = last, .descending = true};
    uint32_t count = 0;
    if (lookup->error == 0 && last > 0) {
        lookup->error = gs_backlog_entries(lookup->ask, &range, ret_entries, max, &count);
    }
    return lookup->error == 0 ? count : 0;
}

/* Returns NULL if the log no longer has the event. The result is valid until the next visit or rebuild. */
static const struct gs_event_cursor *visit_entry(struct lookup *lookup, const struct gs_history_entry *entry) {
    struct gs_tail *tail = &lookup->hub->tail;
    const int error = gs_event_cursor_visit(&tail->cursor, lookup->ask->type, lookup->ask->id, entry);
    lookup->error = lookup->error != 0 || error == GS_EGONE ? lookup->error : gs_tail_check(tail, error);
    return error == 0 ? &tail->cursor : NULL;
}

static const struct gs_event_cursor *visit(struct lookup *lookup, uint64_t version) {
    struct gs_history_entry entry;
    return list(lookup, version, 1, &entry) == 1 ? visit_entry(lookup, &entry) : NULL;
}

/* Finds an expiry event that precedes the cache. A late write has an earlier timestamp than the announcement, unless
 * its region lacked the expiry time. If the preceding event is gone, it may have been an announcement. */
static void search(struct lookup *lookup, uint64_t newest) {
    const struct gs_hiding *hiding = &lookup->hub->caches.hiding;
    const uint64_t from = lookup->ask->from;
    const uint64_t searched = get(lookup, SEARCHED_FROM, 0);
    const struct gs_event_cursor *at = searched == 0 || searched > from + 1 ? visit(lookup, from + 1) : NULL;
    if (at == NULL || (at->record->position > hiding->position && gs_hlc_ms(at->event->clock) > hiding->ms &&
                       (from == 0 || !may_change_stage(at)))) {
        return;
    }
    struct gs_history_entry entries[SEARCHED_MAX];
    const gs_hlc clock = at->event->clock;
    const bool merges = gs_live_query_merges_all(lookup->ask->query) || newest - from > GS_SINGLE_CHANGES_MAX;
    const uint32_t max = GS_CHANGE_EVENTS_MAX + (merges ? 0 : (uint32_t)(newest - from));
    const uint32_t count = list(lookup, newest, max, entries);
    uint64_t found = count < max && newest - count >= from ? from : 0;
    for (uint32_t i = 0; i < count && entries[i].version > found; i++) {
        at = entries[i].version >= from || entries[i].clock > clock ? visit_entry(lookup, &entries[i]) : NULL;
        found = at != NULL && involves_announcement(at->event, &at->change->delta) ? entries[i].version : found;
    }
    put(lookup, found != 0 ? LAST_EXPIRY : SEARCHED_FROM, 0,
        found != 0 ? found : 1 + (newest - from >= max ? newest : from));
}

static bool is_affected(const struct lookup *lookup) {
    const uint64_t expiry = get(lookup, LAST_EXPIRY, 0);
    const uint64_t visible = expiry != 0 ? get(lookup, VISIBLE_AT, 0) : 0;
    return visible < expiry || lookup->ask->from < visible;
}

int gs_hiding_examine(struct gs_hub *hub, struct gs_change_ask *ask, uint64_t newest) {
    ask->newest = newest;
    struct lookup lookup = begin(hub, ask);
    const struct gs_backlog *backlog = &hub->caches.backlog;
    const bool is_plain = backlog->last >= hub->caches.hiding.position &&
                          backlog->last >= gs_recent_floor(&hub->recent) &&
                          gs_backlog_is_plain(backlog, ask->hash, ask->from + 1);
    if (!is_plain && get(&lookup, LAST_EXPIRY, 0) == 0) {
        search(&lookup, newest);
    }
    struct gs_history_entry entries[SEARCHED_MAX];
    const uint32_t count =
        ask->query->resumed && is_affected(&lookup) ? list(&lookup, newest, SEARCHED_MAX, entries) : 0;
    for (uint32_t i = 0; i < count && entries[i].version > ask->from && !ask->is_reordered; i++) {
        const struct gs_event_cursor *at = visit_entry(&lookup, &entries[i]);
        ask->is_reordered = at != NULL && may_change_stage(at) && gs_change_is_known(ask->query, at);
    }
    return lookup.error;
}

/* A state that cannot be rebuilt counts as visible, so that its change is sent. */
static enum stage rebuild_stage(struct lookup *lookup, uint64_t version) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_past_state state = {0};
    struct gs_problem problem = {0};
    const int error =
        gs_past_rebuild(&lookup->hub->tail.past, lookup->ask->type, lookup->ask->id, &point, &state, &problem);
    if (error != 0) {
        lookup->error = error == GS_EGONE || error == GS_ECORRUPT || error == GS_EERASED ? 0 : GS_EBUSY;
        return VISIBLE;
    }
    const bool has_data = gs_aggregate_has_data(state.aggregate);
    const bool is_visible = gs_aggregate_is_visible(state.aggregate);
    gs_past_state_close(&state);
    return !has_data ? DELETED : is_visible ? VISIBLE : HIDDEN;
}

/* True in the usual case: the aggregate is gone, and only expiry events have changed it from `version` on. */
static bool has_ended(const struct lookup *lookup, uint64_t version) {
    const struct gs_change_ask *ask = lookup->ask;
    const uint64_t start = get(lookup, RUN_START, 0);
    if (start == 0 || version < start || get(lookup, LAST_EXPIRY, 0) != ask->newest) {
        return false;
    }
    struct gs_view *current = ask->view != NULL ? NULL
                                                : gs_gateway_view_from(lookup->hub->tail.gateway, ask->type, ask->id,
                                                                       &gs_change_no_fields, &(uint8_t){0}, &(int){0});
    const struct gs_view *view = ask->view != NULL ? ask->view : current;
    const bool is_gone = view != NULL && !view->exists && view->version >= version;
    gs_view_release(current);
    return is_gone;
}

/* Returns UNKNOWN if only a rebuild can decide. */
static enum stage infer_stage(struct lookup *lookup, uint64_t version) {
    const enum stage before = (enum stage)get(lookup, STAGE, version - 1);
    const struct gs_event_cursor *at = visit(lookup, version);
    if (at == NULL) {
        return UNKNOWN;
    }
    if (is_expiry(at->event)) {
        return !has_ended(lookup, version) ? UNKNOWN : announces(&at->change->delta) ? HIDDEN : DELETED;
    }
    if (before == DELETED) {
        return gs_delta_writes_at(&at->change->delta, &(struct gs_path){0}) ? VISIBLE : UNKNOWN;
    }
    return may_change_stage(at) ? UNKNOWN : before;
}

static enum stage stage_at(struct lookup *lookup, uint64_t version) {
    enum stage stage = version > 0 ? (enum stage)get(lookup, STAGE, version) : DELETED;
    if (stage == UNKNOWN) {
        stage = infer_stage(lookup, version);
        stage = stage == UNKNOWN && lookup->error == 0 ? rebuild_stage(lookup, version) : stage;
        put(lookup, STAGE, version, stage);
    }
    return stage;
}

static bool is_silent(struct lookup *lookup, uint64_t version) {
    if (get(lookup, IS_SILENT, version) != 0) {
        return true;
    }
    const enum stage stage = stage_at(lookup, version);
    const struct gs_event_cursor *at = stage != VISIBLE ? visit(lookup, version) : NULL;
    const bool was_reported = at != NULL && gs_event_type_has(at->event->event_type, GS_EVENTS_SILENT);
    if (at == NULL || at->change->delta.erases || (is_expiry(at->event) && !was_reported)) {
        return false;
    }
    if (stage == HIDDEN && !may_change_stage(at)) {
        put(lookup, STAGE, version - 1, HIDDEN); /* so that a run of late writes needs only one rebuild */
    }
    const enum stage before = stage_at(lookup, version - 1);
    const bool silent = before == HIDDEN || (before == DELETED && was_reported);
    put(lookup, IS_SILENT, version, silent);
    return silent;
}

/* Replaces the operations by the whole state. */
static void send_state(struct lookup *lookup, struct gs_change_ask *ask) {
    if (lookup->error == 0 && ask->ops && gs_live_query_takes_states(ask->query, ask->query->client->principal)) {
        const int error = gs_hub_last_readable_view(lookup->hub, ask, &ask->view);
        lookup->error = error == GS_EACCESS ? GS_EGONE : error;
    }
    ask->ops = false;
    ask->touches_all = true;
}

int gs_hiding_adapt(struct gs_hub *hub, struct gs_change_ask *ask) {
    struct lookup lookup = {.hub = hub, .ask = ask};
    if (ask->to == ask->from || !is_affected(&lookup)) {
        return 1;
    }
    uint64_t first = ask->from;
    uint64_t last = ask->to;
    while (last > first && is_silent(&lookup, last)) {
        last--;
    }
    if (last == first) {
        return lookup.error;
    }
    while (is_silent(&lookup, first)) {
        first--;
    }
    ask->to = last;
    ask->skipped = ask->from - first;
    ask->is_deleted = stage_at(&lookup, last) != VISIBLE;
    const bool revives = !ask->is_deleted && stage_at(&lookup, ask->from) == HIDDEN;
    const struct gs_event_cursor *at = visit(&lookup, last);
    const bool replaces = at != NULL && gs_event_type_has(at->event->event_type, GS_EVENTS_SILENT);
    ask->touches_all = ask->is_reordered || ask->is_deleted;
    if (revives || (replaces && !ask->is_deleted)) {
        send_state(&lookup, ask);
    }
    if (!ask->is_deleted && get(&lookup, VISIBLE_AT, 0) < get(&lookup, LAST_EXPIRY, 0)) {
        put(&lookup, VISIBLE_AT, 0, last);
    }
    return lookup.error != 0 ? lookup.error : 1;
}
