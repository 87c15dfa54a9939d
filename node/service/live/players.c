#include "node/service/live/players.h"

#include "node/runtime/gateway/news.h"
#include "node/service/live/catch_up.h"
#include "node/service/live/schema_point.h"
#include "node/service/live/views.h"
#include "node/service/request/text.h"

static const struct gs_player_names *player_of(const struct gs_live_query *query) {
    return &query->client->principal->player_names;
}

/* The query must name the aggregate. */
static struct gs_selector *first_selector(const struct gs_live_query *query, struct gs_slice type, struct gs_slice id) {
    uint32_t i = 0;
    while (!gs_selector_matches(&query->selectors[i], type, id)) {
        i++;
        GS_ASSERT(i < query->selector_count);
    }
    return &query->selectors[i];
}

const struct gs_access_loss *gs_players_find_loss(const struct gs_live_query *query, struct gs_slice type,
                                                  struct gs_slice id) {
    return query->has_loss ? first_selector(query, type, id)->loss : NULL;
}

static bool is_lost(const struct gs_selector *selector) {
    return gs_players_find_loss(selector->query, selector->type, selector->id) != NULL;
}

static uint64_t hash_state(const struct gs_hub *hub, const struct gs_view *view) {
    return gs_recent_hash(&hub->recent, gs_text_slice(view->etag), (struct gs_slice){0});
}

void gs_players_note_sent(const struct gs_hub *hub, struct gs_live_query *query, struct gs_slice type,
                          struct gs_slice id, const struct gs_view *view) {
    if (!query->is_player || !view->is_volatile) {
        return;
    }
    struct gs_selector *selector = first_selector(query, type, id);
    selector->sent_state = hash_state(hub, view);
    if (selector->loss != NULL) {
        gs_view_release(selector->loss->state);
        selector->loss->state = NULL;
    }
}

/* False if the query cannot continue up to a known point of loss. */
static bool record_loss(struct gs_hub *hub, struct gs_selector *selector, const struct gs_reader_change *change,
                        const struct gs_access_loss *loss) {
    struct gs_live_query *query = selector->query;
    if (selector->loss != NULL) {
        return !gs_access_loss_is_outdated(selector->loss, change);
    }
    if (!change->is_loss) {
        return false;
    }
    selector->loss = gs_arena_alloc(&query->arena, sizeof *loss);
    const bool is_unsent = loss->state != NULL && hash_state(hub, loss->state) != selector->sent_state;
    *selector->loss =
        (struct gs_access_loss){.version = loss->version, .state = is_unsent ? gs_view_retain(loss->state) : NULL};
    query->has_loss = true;
    if (change->is_volatile && !query->ends_at_position) {
        query->ends_at_position = true;
        query->now_news = gs_news_volatile_loss_count(gs_gateway_news(hub->tail.gateway));
        query->now_position = 0;
    }
    return true;
}

/* The read that admitted the query may have seen the change already. */
static bool precedes_admission(const struct gs_selector *selector, const struct gs_reader_change *change) {
    const struct gs_shown_item *shown = gs_shown_find(&selector->query->shown, selector->hash);
    return !change->is_volatile && shown != NULL && change->version < shown->version;
}

static void note_reader_change(struct gs_hub *hub, const struct gs_reader_change *change,
                               const struct gs_access_loss *loss) {
    const uint64_t hash = gs_recent_hash(&hub->recent, change->type, change->id);
    for (struct gs_selector *it = hub->watchers[hash & (hub->watcher_count - 1)]; it != NULL; it = it->next) {
        struct gs_live_query *query = it->query;
        if (query->is_admitted && gs_player_has_name(player_of(query), change->player) &&
            gs_selector_matches(it, change->type, change->id) &&
            it == first_selector(query, change->type, change->id) && !precedes_admission(it, change)) {
            query->is_revoked = query->is_revoked || !record_loss(hub, it, change, loss);
            gs_hub_fall_behind(hub, query);
        }
    }
}

bool gs_players_reached_loss(const struct gs_hub *hub, struct gs_live_query *query,
                             const struct gs_journal_change *next) {
    const struct gs_access_loss *loss = next != NULL ? gs_players_find_loss(query, next->type, next->id) : NULL;
    return (loss != NULL && next->version > loss->version) ||
           (query->ends_at_position && gs_snapshot_has_reached_now(hub, query) &&
            query->progress.position > query->now_position);
}

/* False if the query has no readable aggregate of the type. */
static bool note_schema(struct gs_live_query *query, struct gs_slice type, uint64_t version) {
    bool found = false;
    for (uint32_t i = 0; i < query->selector_count; i++) {
        struct gs_selector *selector = &query->selectors[i];
        if (gs_slice_compare(selector->type, type) == 0 && !is_lost(selector)) {
            selector->schema_version = selector->schema_version != 0 ? selector->schema_version : version;
            found = true;
        }
    }
    return found;
}

/* An empty type: reports are missing, which is like several changes of all rules. */
static void note_rule_change(struct gs_hub *hub, struct gs_slice type, uint64_t schema_version) {
    gs_hub_invalidate_readers(hub);
    for (const struct gs_client *client = hub->clients; client != NULL; client = client->next) {
        for (struct gs_live_query *one = client->queries; one != NULL; one = one->next) {
            if (one->is_admitted && (type.length == 0 || note_schema(one, type, schema_version))) {
                one->rule_changes = type.length == 0 || one->rule_changes > 0 ? 2 : 1;
                gs_hub_fall_behind(hub, one);
            }
        }
    }
}

void gs_players_take_reports(struct gs_hub *hub) {
    struct gs_buffer reports = gs_news_take_reader_changes(gs_gateway_news(hub->tail.gateway));
    struct gs_reader_change change = {0};
    struct gs_access_loss loss = {0}; /* all players whom one write removes share its state */
    struct gs_reader reader;
    gs_reader_init(&reader, reports.bytes, reports.length);
    while (gs_reader_change_read(&reader, &change)) {
        if (!change.repeats_state) {
            gs_view_release(loss.state);
            loss = gs_access_loss_from(&change);
        }
        if (change.id.length > 0) {
            note_reader_change(hub, &change, &loss);
        } else {
            note_rule_change(hub, change.type, change.version);
        }
    }
    if (reports.failed != 0) {
        note_rule_change(hub, (struct gs_slice){0}, 0);
    }
    gs_view_release(loss.state);
    gs_buffer_close(&reports);
}

/* For an aggregate that the player may no longer read. GS_EACCESS unless one change of the rules explains that. */
static int record_loss_by_rules(struct gs_hub *hub, struct gs_selector *selector) {
    struct gs_live_query *query = selector->query;
    struct gs_schema_point point = {0};
    if (selector->schema_version == 0 || query->rule_changes != 1 ||
        selector != first_selector(query, selector->type, selector->id)) {
        return GS_EACCESS;
    }
    const int error =
        gs_schema_point_find(hub->tail.past.reader, selector->type, selector->id, selector->schema_version, &point);
    if (error != 0) {
        return error == GS_EGONE ? GS_EACCESS : GS_EBUSY;
    }
    const struct gs_access_loss loss = {.version = point.version};
    selector->loss = gs_arena_alloc(&query->arena, sizeof loss);
    *selector->loss = loss;
    if (!query->ends_at_position) {
        query->now_news = 0;
        query->now_position = point.position;
    }
    query->has_loss = query->ends_at_position = true;
    return 0;
}

int gs_players_check_all(struct gs_hub *hub, struct gs_live_query *query) {
    int error = 0;
    for (uint32_t i = 0; i < query->selector_count && error == 0; i++) {
        struct gs_selector *selector = &query->selectors[i];
        error = gs_hub_check_reader(hub, selector->hash, selector->type, selector->id, player_of(query));
        if (error == GS_EACCESS) {
            gs_players_take_reports(hub);
            error = is_lost(selector) ? 0 : record_loss_by_rules(hub, selector);
        }
    }
    return error;
}

int gs_players_review(struct gs_hub *hub, struct gs_live_query *query) {
    gs_players_take_reports(hub);
    if (!query->is_revoked && query->rule_changes > 0) {
        int error = gs_players_check_all(hub, query);
        if (error != 0) {
            return error;
        }
        gs_players_take_reports(hub); /* the check may have seen later rules, or a later addition of the player */
        for (uint32_t i = 0; i < query->selector_count; i++) {
            query->selectors[i].schema_version = 0;
        }
    }
    const bool is_uncertain = query->rule_changes > 1;
    query->rule_changes = 0;
    if (query->is_revoked || (query->has_loss && (is_uncertain || query->step != GS_STEP_FOLLOW))) {
        return GS_EACCESS;
    }
    if (is_uncertain) {
        gs_live_query_reset(query, "history_gone");
    }
    return is_uncertain ? GS_EBUSY : 0;
}

static int check_readers(struct gs_hub *hub, const struct gs_change_ask *ask) {
    const struct gs_player_names *player = player_of(ask->query);
    const struct gs_view *view = ask->unlogged != NULL ? ask->unlogged : ask->view;
    /* A volatile aggregate may have expired, and been created for other players, since its readers were cached. */
    if (view != NULL && view->is_volatile && !gs_readers_include(view->readers, player)) {
        gs_hub_invalidate_readers(hub);
        int error = gs_hub_check_reader(hub, ask->hash, ask->type, ask->id, player);
        return error != 0 ? error : GS_EBUSY; /* that state is older than the admission */
    }
    return gs_hub_check_reader(hub, ask->hash, ask->type, ask->id, player);
}

static bool is_erased(const struct gs_hub *hub, const struct gs_change_ask *ask) {
    return gs_erased_has(gs_gateway_erased(hub->tail.gateway), ask->type, ask->id);
}

/* An expiry hides the aggregate before any event reports a loss, so the player could read all of its versions. */
static bool record_loss_by_expiry(struct gs_hub *hub, struct gs_live_query *query, const struct gs_change_ask *ask) {
    struct gs_view *view =
        gs_gateway_view_from(hub->tail.gateway, ask->type, ask->id, &gs_change_no_fields, &(uint8_t){0}, &(int){0});
    const bool is_hidden = view != NULL && !view->exists && !view->is_volatile;
    const struct gs_access_loss loss = {.version = is_hidden ? view->version : 0};
    gs_view_release(view);
    gs_players_take_reports(hub); /* the view may have seen a removal of the player */
    if (!is_hidden || query->is_revoked || query->rule_changes > 0) {
        return is_hidden;
    }
    struct gs_selector *selector = first_selector(query, ask->type, ask->id);
    if (selector->loss == NULL) {
        (void)record_loss(hub, selector, &(struct gs_reader_change){.is_loss = true}, &loss);
        query->now_news = query->ends_at_position ? query->now_news : 0;
        query->now_position = query->ends_at_position ? query->now_position : 0;
        query->ends_at_position = true;
    }
    return true;
}

int gs_players_check_change(struct gs_hub *hub, struct gs_live_query *query, const struct gs_change_ask *ask) {
    if (!query->is_player) {
        return 0;
    }
    if (ask->loss != NULL) {
        return is_erased(hub, ask) ? GS_EACCESS : 0;
    }
    const int error = check_readers(hub, ask);
    gs_players_take_reports(hub);
    if (query->is_revoked || query->rule_changes > 0 || gs_players_find_loss(query, ask->type, ask->id) != NULL) {
        return GS_EBUSY;
    }
    if (error == GS_EACCESS && (ask->view == NULL || !ask->view->exists) && is_erased(hub, ask)) {
        query->has_erased = true;
        return 0;
    }
    return error == GS_EACCESS && !is_erased(hub, ask) && record_loss_by_expiry(hub, query, ask) ? GS_EBUSY : error;
}

void gs_players_follow_erasure(struct gs_hub *hub, struct gs_live_query *query) {
    if (query->has_erased && !query->behind) {
        query->has_erased = false;
        query->rule_changes++;
        gs_hub_fall_behind(hub, query);
    }
}
