#include "node/service/live/players.h"

#include "node/runtime/gateway/news.h"
#include "node/service/live/catch_up.h"
#include "node/service/live/views.h"

static const struct gs_player_names *player_of(const struct gs_subscription *subscription) {
    return &subscription->client->principal->player_names;
}

static void revoke(struct gs_hub *hub, const struct gs_reader_change *change) {
    const uint64_t hash = gs_recent_hash(&hub->recent, change->type, change->id);
    for (const struct gs_selector *it = hub->watchers[hash & (hub->watcher_count - 1)]; it != NULL; it = it->next) {
        struct gs_subscription *subscription = it->subscription;
        if (subscription->is_admitted && gs_player_has_name(player_of(subscription), change->player) &&
            gs_selector_matches(it, change->type, change->id)) {
            subscription->is_revoked = true;
            gs_hub_fall_behind(hub, subscription);
        }
    }
}

static bool names_type(const struct gs_subscription *subscription, struct gs_slice type) {
    bool found = false;
    for (uint32_t i = 0; i < subscription->selector_count && !found; i++) {
        found = gs_slice_compare(subscription->selectors[i].type, type) == 0;
    }
    return found;
}

/* An empty type: reports are missing, which is like several changes of all rules. */
static void note_rule_change(struct gs_hub *hub, struct gs_slice type) {
    gs_hub_forget_readers(hub);
    for (const struct gs_client *client = hub->clients; client != NULL; client = client->next) {
        for (struct gs_subscription *one = client->subscriptions; one != NULL; one = one->next) {
            if (one->is_admitted && (type.length == 0 || names_type(one, type))) {
                one->rule_changes = type.length == 0 || one->rule_changes > 0 ? 2 : 1;
                gs_hub_fall_behind(hub, one);
            }
        }
    }
}

void gs_players_take_reports(struct gs_hub *hub) {
    struct gs_buffer reports = gs_news_take_reader_changes(gs_gateway_news(hub->tail.gateway));
    struct gs_reader_change change;
    struct gs_reader reader;
    gs_reader_init(&reader, reports.bytes, reports.length);
    while (gs_reader_change_read(&reader, &change)) {
        if (change.id.length > 0) {
            revoke(hub, &change);
        } else {
            note_rule_change(hub, change.type);
        }
    }
    if (reports.failed != 0) {
        note_rule_change(hub, (struct gs_slice){0});
    }
    gs_buffer_close(&reports);
}

int gs_players_check_all(struct gs_hub *hub, const struct gs_subscription *subscription) {
    int error = 0;
    for (uint32_t i = 0; i < subscription->selector_count && error == 0; i++) {
        const struct gs_selector *selector = &subscription->selectors[i];
        error = gs_hub_check_reader(hub, selector->hash, selector->type, selector->id, player_of(subscription));
    }
    return error;
}

int gs_players_review(struct gs_hub *hub, struct gs_subscription *subscription) {
    gs_players_take_reports(hub);
    if (!subscription->is_revoked && subscription->rule_changes > 0) {
        int error = gs_players_check_all(hub, subscription);
        if (error != 0) {
            return error;
        }
        gs_players_take_reports(hub); /* the check may have seen later rules, or a later addition of the player */
    }
    const bool is_uncertain = subscription->rule_changes > 1;
    subscription->rule_changes = 0;
    if (subscription->is_revoked) {
        return GS_EACCESS;
    }
    if (is_uncertain) {
        gs_subscription_reset(subscription, "history_gone");
    }
    return is_uncertain ? GS_EBUSY : 0;
}

static int check_readers(struct gs_hub *hub, const struct gs_change_ask *ask) {
    const struct gs_player_names *player = player_of(ask->subscription);
    /* A volatile aggregate may have expired, and been created for other players, since its readers were cached. */
    if (ask->view != NULL && ask->view->is_volatile && !gs_readers_include(ask->view->readers, player)) {
        gs_hub_forget_readers(hub);
        int error = gs_hub_check_reader(hub, ask->hash, ask->type, ask->id, player);
        return error != 0 ? error : GS_EBUSY; /* that state is older than the admission */
    }
    return gs_hub_check_reader(hub, ask->hash, ask->type, ask->id, player);
}

int gs_players_check_change(struct gs_hub *hub, struct gs_subscription *subscription, const struct gs_change_ask *ask) {
    int error = subscription->is_player ? check_readers(hub, ask) : 0;
    if (error == GS_EACCESS && (ask->view == NULL || !ask->view->exists) &&
        gs_erased_has(gs_gateway_erased(hub->tail.gateway), ask->type, ask->id)) {
        subscription->has_erased = true;
        return 0;
    }
    return error;
}

void gs_players_follow_erasure(struct gs_hub *hub, struct gs_subscription *subscription) {
    if (subscription->has_erased && !subscription->behind) {
        subscription->has_erased = false;
        subscription->rule_changes++;
        gs_hub_fall_behind(hub, subscription);
    }
}
