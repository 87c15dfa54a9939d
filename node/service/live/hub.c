#include "node/service/live/hub.h"

#include "node/base/clock.h"
#include "node/runtime/gateway/followed.h"
#include "node/runtime/gateway/news.h"
#include "node/service/access/account.h"
#include "node/service/live/cached_reader.h"
#include "node/service/live/catch_up.h"
#include "node/service/live/players.h"
#include "node/service/live/views.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
    WATCHERS = 16384,
    SOON_MS = 1,        /* the polling interval for the index */
    HURRY_MS = 4,       /* the time between requests to update the index, which compete with writes for the disk */
    HURRY_MANY_MS = 20, /* that time if more than HURRY_FEW records are waiting */
    HURRY_FEW = 2,
    FREQUENT_MS = 5,         /* commits that are closer together are read in batches */
    BATCH_MS = 10,           /* the batch interval, which saves wake-ups and merges the changes of busy aggregates */
    WAITING_MS = 5,          /* the polling interval for the core or other regions */
    RETRIES_PER_MS = 16,     /* of waiting clients while the index lags, so that it gets the processor */
    UNAVAILABLE_MS = 100,    /* the polling interval for an unavailable store */
    DISTANT_MS = 200,        /* the polling interval for clients that wait for other regions */
    STALLED_ITERATIONS = 16, /* no views are published for a query that is behind and sends nothing for this long */
    IDLE_RECORDS = 1024      /* a longer backlog is skipped after a time without clients */
};

static const struct gs_slice no_id;

void gs_hub_open(struct gs_hub *hub, struct gs_gateway *gateway, const char *region, void (*wake)(void *owner)) {
    *hub = (struct gs_hub){.wake = wake};
    TAILQ_INIT(&hub->waiters[GS_WAITS_A_MOMENT]);
    TAILQ_INIT(&hub->waiters[GS_WAITS_FOR_REGIONS]);
    randombytes_buf(hub->recent.secret, sizeof hub->recent.secret);
    memcpy(hub->unlogged.secret, hub->recent.secret, sizeof hub->recent.secret);
    hub->watchers = calloc(WATCHERS, sizeof(struct gs_selector *));
    hub->watcher_count = WATCHERS;
    hub->caches.views = gs_hub_views_new();
    hub->scratch = malloc(sizeof *hub->scratch);
    gs_tail_open(&hub->tail, gateway, region);
}

static void empty_caches(struct gs_hub *hub) {
    gs_journal_close(&hub->caches.journal);
    gs_shown_close(&hub->caches.backlog.facts);
    gs_hiding_reset(&hub->caches.hiding, hub->tail.position);
    gs_hub_views_clear(hub->caches.views);
    hub->caches = (struct gs_hub_caches){
        .generation = hub->tail.generation, .hiding = hub->caches.hiding, .views = hub->caches.views};
}

void gs_hub_close(struct gs_hub *hub) {
    gs_tail_close(&hub->tail);
    gs_recent_close(&hub->recent);
    gs_recent_close(&hub->unlogged);
    gs_live_position_release(hub->head);
    empty_caches(hub);
    free(hub->caches.views);
    free(hub->scratch);
    free(hub->watchers);
    *hub = (struct gs_hub){0};
}

struct gs_client *gs_hub_join(struct gs_hub *hub, const struct gs_principal *principal, void *owner) {
    struct gs_client *client = calloc(1, sizeof *client);
    client->hub = hub;
    client->principal = principal;
    client->owner = owner;
    client->next = hub->clients;
    client->link = &hub->clients;
    if (client->next != NULL) {
        client->next->link = &client->next;
    }
    hub->clients = client;
    hub->client_count++;
    return client;
}

/* Every change walks its chain, so a live query is in it once, however often it names the aggregate. */
static bool repeats_selector(const struct gs_selector *chain, const struct gs_selector *selector) {
    for (; chain != NULL && chain->query == selector->query && !selector->is_prefix; chain = chain->next) {
        if (chain->hash == selector->hash && gs_selector_matches(chain, selector->type, selector->id)) {
            return true;
        }
    }
    return false;
}

/* A player needs a view even without its state, because the view lists the readers. */
static void request_views(struct gs_hub *hub, struct gs_selector *selector, bool wanted) {
    struct gs_followed *followed = gs_news_followed(gs_gateway_news(hub->tail.gateway));
    const struct gs_live_query *query = selector->query;
    const bool needs_all = query->content == GS_CONTENT_STATE && query->show.count == 0;
    if (wanted && selector->follow == NULL && (query->content == GS_CONTENT_STATE || query->is_player)) {
        selector->follow = gs_followed_add(followed, selector->type, selector->id, selector->is_prefix, needs_all);
    } else if (!wanted && selector->follow != NULL) {
        gs_followed_remove(followed, selector->follow, needs_all);
        selector->follow = NULL;
    }
}

void gs_hub_watch(struct gs_hub *hub, struct gs_live_query *query) {
    for (uint32_t i = 0; i < query->selector_count; i++) {
        struct gs_selector *selector = &query->selectors[i];
        selector->hash = gs_recent_hash(&hub->recent, selector->type, selector->is_prefix ? no_id : selector->id);
        struct gs_selector **chain = &hub->watchers[selector->hash & (hub->watcher_count - 1)];
        if (repeats_selector(*chain, selector)) {
            selector->next = NULL;
            selector->link = &selector->next;
            continue;
        }
        selector->next = *chain;
        selector->link = chain;
        if (selector->next != NULL) {
            selector->next->link = &selector->next;
        }
        *chain = selector;
        request_views(hub, selector, true);
    }
    query->served_iteration = hub->iterations;
    gs_live_query_sort_selectors(query);
}

void gs_hub_set_behind(struct gs_live_query *query, bool behind) {
    query->client->hub->behind_count += (uint32_t)behind - (uint32_t)query->behind;
    query->behind = behind;
}

void gs_hub_unwatch(struct gs_live_query *query) {
    gs_hub_set_behind(query, false);
    if (query->client->account != NULL) {
        gs_account_end_query(query->client->account, 0);
    }
    for (uint32_t i = 0; i < query->selector_count; i++) {
        struct gs_selector *selector = &query->selectors[i];
        request_views(query->client->hub, selector, false);
        *selector->link = selector->next;
        if (selector->next != NULL) {
            selector->next->link = selector->link;
        }
    }
}

void gs_hub_leave(struct gs_hub *hub, struct gs_client *client) {
    *client->link = client->next;
    if (client->next != NULL) {
        client->next->link = client->link;
    }
    hub->client_count--;
    gs_hub_wait(hub, client, GS_WAITS_NOT);
    for (struct gs_live_query *one = client->queries, *next; one != NULL; one = next) {
        next = one->next;
        gs_hub_unwatch(one);
        gs_live_query_free(one);
    }
    gs_buffer_close(&client->replies);
    free(client);
    if (hub->client_count == 0) {
        hub->idle = true;
        gs_tail_suspend(&hub->tail);
    }
}

void gs_client_reply(struct gs_client *client, const struct gs_buffer *message) {
    gs_buffer_append(&client->replies, message->bytes, message->length);
    gs_buffer_byte(&client->replies, 0);
}

void gs_hub_fall_behind(struct gs_hub *hub, struct gs_live_query *query) {
    if (query->step == GS_STEP_FOLLOW && !query->behind) {
        gs_hub_set_behind(query, true);
        query->served_iteration = hub->iterations;
        query->place = gs_live_position_retain(hub->head);
        hub->wake(query->client->owner);
    }
}

static void mark(struct gs_hub *hub, uint64_t hash, struct gs_slice type, struct gs_slice id) {
    struct gs_selector *selector = hub->watchers[hash & (hub->watcher_count - 1)];
    for (; selector != NULL; selector = selector->next) {
        if (selector->hash == hash && gs_selector_matches(selector, type, id)) {
            gs_hub_fall_behind(hub, selector->query);
            const bool is_stalled = hub->iterations - selector->query->served_iteration >= STALLED_ITERATIONS;
            request_views(hub, selector, !is_stalled || gs_hub_is_late(hub));
        }
    }
}

static void move_head(struct gs_hub *hub) {
    struct gs_buffer cursor = {0};
    gs_tail_write_cursor(&hub->tail, &cursor);
    struct gs_live_position *head =
        gs_live_position_new(hub->unlogged.tick, hub->tail.position + 1, gs_slice_make(cursor.bytes, cursor.length));
    gs_buffer_close(&cursor);
    gs_live_position_release(hub->head);
    hub->head = head;
}

static int on_record(void *context) {
    struct gs_hub *hub = context;
    const struct gs_journal_record *summary = NULL;
    const bool is_late = gs_hub_is_late(hub);
    if (is_late && hub->head->position <= hub->tail.position) {
        move_head(hub); /* it shortens the scans */
    }
    int error = gs_journal_add(&hub->caches.journal, &hub->recent, &hub->tail.cursor, is_late, &summary);
    for (uint32_t i = 0; error == 0 && i < summary->change_count; i++) {
        const struct gs_journal_change *change = &summary->changes[i];
        if (change->is_foreign) {
            continue;
        }
        gs_recent_note(&hub->recent, change->hash, change->type, change->id, summary->position, change->version);
        error = gs_hiding_note(hub, change);
        mark(hub, change->hash, change->type, change->id);
        mark(hub, change->type_hash, change->type, change->id);
    }
    return error;
}

/* Volatile changes may have been missed, so live queries with volatile states must receive them again. */
static void begin_run(struct gs_hub *hub) {
    hub->run = (uint64_t)randombytes_random() << 16 | randombytes_uniform(UINT16_MAX) | 1;
    for (struct gs_client *client = hub->clients; client != NULL; client = client->next) {
        for (struct gs_live_query *one = client->queries; one != NULL; one = one->next) {
            if (one->has_volatile && (one->step == GS_STEP_FOLLOW || one->behind)) {
                one->volatile_is_stale = true;
                gs_hub_fall_behind(hub, one);
            }
        }
    }
}

/* Starts at the end of the log, without data about earlier changes. */
static void begin(struct gs_hub *hub) {
    empty_caches(hub);
    gs_recent_begin(&hub->recent, hub->tail.position);
    gs_recent_begin(&hub->unlogged, hub->tail.position);
    move_head(hub);
    begin_run(hub);
}

/* Resets all live queries, because their positions are no longer valid. */
static void reset_all(struct gs_hub *hub) {
    for (struct gs_client *client = hub->clients; client != NULL; client = client->next) {
        for (struct gs_live_query *one = client->queries; one != NULL; one = one->next) {
            if (one->step == GS_STEP_FOLLOW || one->behind) {
                gs_live_query_reset(one, "history_gone");
            }
        }
        hub->wake(client->owner);
    }
}

/* Collects the changed volatile aggregates, which are not in the log. */
static void take_names(struct gs_hub *hub) {
    struct gs_buffer names = {0};
    if (gs_news_take_names(gs_gateway_news(hub->tail.gateway), &names)) {
        begin_run(hub);
        reset_all(hub); /* the missing names are unknown */
    }
    for (size_t at = 0; at < names.length;) {
        const char *name = (const char *)names.bytes + at;
        const char *slash = strchr(name, '/');
        size_t length = strlen(name);
        at += length + 1;
        if (slash != NULL) {
            struct gs_slice type = gs_slice_make(name, (size_t)(slash - name));
            struct gs_slice id = gs_slice_make(slash + 1, length - type.length - 1);
            uint64_t hash = gs_recent_hash(&hub->recent, type, id);
            gs_recent_note(&hub->unlogged, hash, type, id, hub->tail.position, 0);
            mark(hub, hash, type, id);
            mark(hub, gs_recent_hash(&hub->recent, type, no_id), type, id);
        }
    }
    gs_buffer_close(&names);
}

void gs_hub_wait(struct gs_hub *hub, struct gs_client *client, enum gs_client_wait waits) {
    hub->waiting -= client->waits == GS_WAITS_A_MOMENT ? 1 : 0;
    hub->distant -= client->waits == GS_WAITS_FOR_REGIONS ? 1 : 0;
    hub->waiting += waits == GS_WAITS_A_MOMENT ? 1 : 0;
    hub->distant += waits == GS_WAITS_FOR_REGIONS ? 1 : 0;
    if (client->waits != GS_WAITS_NOT) {
        TAILQ_REMOVE(&hub->waiters[client->waits], client, of_waiters);
    }
    if (waits != GS_WAITS_NOT) {
        TAILQ_INSERT_TAIL(&hub->waiters[waits], client, of_waiters);
    }
    client->waits = waits;
}

static void wake_waiting(struct gs_hub *hub, enum gs_client_wait waits) {
    while (!TAILQ_EMPTY(&hub->waiters[waits])) {
        struct gs_client *client = TAILQ_FIRST(&hub->waiters[waits]);
        gs_hub_wait(hub, client, GS_WAITS_NOT);
        hub->wake(client->owner);
    }
}

/* After a region fails, thousands of clients may arrive with cursors that are ahead of this region. Polling them costs
 * as much as sending each a message. Returns true if another poll is due in DISTANT_MS. */
static bool poll_distant(struct gs_hub *hub, uint64_t now_ms) {
    uint64_t news = gs_news_count(gs_gateway_news(hub->tail.gateway));
    if (hub->distant == 0 || news == hub->distant_news) {
        return false;
    }
    if (now_ms - hub->distant_ms < DISTANT_MS) {
        return true;
    }
    hub->distant_ms = now_ms;
    hub->distant_news = news;
    wake_waiting(hub, GS_WAITS_FOR_REGIONS);
    return false;
}

/* Begins a read transaction on the current log, which may have been replaced. */
static int begin_read(struct gs_hub *hub) {
    gs_journal_follow_erasures(&hub->caches.journal, gs_erased_generation(hub->tail.reader->erased));
    gs_cached_reader_retain(hub->tail.reader, gs_hub_is_late(hub));
    int error = gs_tail_begin_read(&hub->tail);
    if (error == 0 && hub->idle && hub->tail.last - hub->tail.position > IDLE_RECORDS) {
        hub->tail.begun = false;
        error = gs_tail_begin_read(&hub->tail);
        error = error == 0 ? GS_EWENTBACK : error;
    }
    if (error == GS_EWENTBACK || (error == 0 && hub->head == NULL)) {
        begin(hub);
        error = 0;
        reset_all(hub);
    } else if (error == 0 && hub->caches.generation != hub->tail.generation) {
        empty_caches(hub);
        begin_run(hub); /* the core was loaded again, without its volatile aggregates */
    }
    hub->idle = hub->idle && error != 0;
    return error;
}

/* Reads the records written since the last iteration. */
static int read_on(struct gs_hub *hub, bool *ret_more) {
    uint64_t position = hub->tail.position;
    int error = gs_tail_read(&hub->tail, on_record, hub, ret_more);
    if (error == 0) {
        take_names(hub);
    }
    if (hub->tail.position != position || hub->unlogged.tick != hub->head->tick) {
        move_head(hub);
    }
    return error;
}

/* Requests the index update that the hub is waiting for. Returns the milliseconds until the next poll. */
static uint32_t hurry(struct gs_hub *hub, uint64_t now_ms) {
    uint64_t behind = hub->tail.last - hub->tail.indexed;
    uint64_t pause_ms = behind > HURRY_FEW ? HURRY_MANY_MS : HURRY_MS;
    if (now_ms - hub->hurried_ms < pause_ms) {
        return hub->tail.indexed < hub->hurried_for ? SOON_MS : (uint32_t)(hub->hurried_ms + pause_ms - now_ms);
    }
    hub->hurried_ms = now_ms;
    hub->hurried_for = hub->tail.last;
    gs_history_hurry(gs_gateway_history(hub->tail.gateway));
    return SOON_MS;
}

/* Records that an iteration has read `records`. */
static bool commits_are_frequent(struct gs_hub *hub, uint64_t records, uint64_t now_ms) {
    const bool frequent = now_ms - hub->read_ms < records * FREQUENT_MS;
    hub->read_ms = records > 0 ? now_ms : hub->read_ms;
    return frequent;
}

uint32_t gs_hub_iterate(struct gs_hub *hub) {
    bool more = false;
    if (hub->client_count == 0) {
        return 0;
    }
    uint64_t news = gs_news_count(gs_gateway_news(hub->tail.gateway));
    int error = begin_read(hub);
    uint64_t position = hub->tail.position;
    uint64_t now_ms = gs_mono_ms();
    hub->iterations += error == 0 ? 1 : 0;
    if (error == 0) {
        hub->iteration_news = news;
        gs_players_take_reports(hub);
    }
    error = error == 0 ? read_on(hub, &more) : error;
    bool waiting = hub->waiting > 0;
    const bool lacks_index =
        (more && hub->tail.position >= hub->tail.indexed) || (waiting && gs_tail_is_ahead_of_index(&hub->tail));
    const uint64_t paused_ms = now_ms - hub->woken_ms;
    if ((hub->tail.position != position || paused_ms >= WAITING_MS) &&
        (!lacks_index || paused_ms >= hub->waiting / RETRIES_PER_MS)) {
        hub->woken_ms = now_ms;
        wake_waiting(hub, GS_WAITS_A_MOMENT);
    }
    bool distant = poll_distant(hub, now_ms);
    if (error != 0) {
        return UNAVAILABLE_MS;
    }
    if (lacks_index) {
        return hurry(hub, now_ms);
    }
    if (commits_are_frequent(hub, hub->tail.position - position, now_ms) && !more && !waiting) {
        return BATCH_MS;
    }
    return more ? SOON_MS : waiting ? WAITING_MS : distant ? DISTANT_MS : 0;
}
