#include "node/stream/catch_up.h"

#include "node/stream/change.h"

#include <globalstate/json_document.h>

#include <stdlib.h>

enum {
    SLOTS = 256,
    TEXT_MAX = 65536, /* of a text that is kept for the next client */
    FRESH_TURNS = 16  /* a view that is ahead of the index stays until that has caught up */
};

struct gs_hub_slot {
    uint64_t hash; /* of the aggregate's name */
    struct gs_view *view;
    uint64_t turn; /* when it was taken */
    uint64_t from, to;
    int kind; /* of the text */
    struct gs_buffer text;
};

struct gs_hub_slot *gs_hub_slots_new(void) {
    return calloc(SLOTS, sizeof(struct gs_hub_slot));
}

void gs_hub_slots_free(struct gs_hub_slot *slots) {
    for (int i = 0; slots != NULL && i < SLOTS; i++) {
        gs_view_release(slots[i].view);
        gs_buffer_close(&slots[i].text);
    }
    free(slots);
}

static struct gs_hub_slot *slot_of(struct gs_hub *hub, const struct gs_recent_item *item) {
    struct gs_hub_slot *slot = &hub->slots[item->hash % SLOTS];
    if (slot->hash != item->hash) {
        gs_view_release(slot->view);
        gs_buffer_close(&slot->text);
        *slot = (struct gs_hub_slot){.hash = item->hash};
    }
    return slot;
}

void gs_subscription_settle(struct gs_subscription *subscription) {
    subscription->behind = false;
    gs_place_release(subscription->place);
    subscription->place = NULL;
    gs_shown_close(&subscription->shown);
    free(subscription->since);
    subscription->since = NULL;
    subscription->shown_turn = subscription->shown_end = 0;
}

/* States may have shown what is not read from the log yet: until it is, their versions have to be remembered. */
static bool is_read(const struct gs_hub *hub, struct gs_subscription *subscription) {
    if (subscription->shown_end == 0 && hub->turns > subscription->shown_turn) {
        subscription->shown_end = hub->tail.last + 1;
    }
    return subscription->shown_turn == 0 ||
           (subscription->shown_end != 0 && hub->tail.position + 1 >= subscription->shown_end);
}

void gs_subscription_reset(struct gs_subscription *subscription, const char *reason) {
    gs_subscription_settle(subscription);
    subscription->step = GS_STEP_RESET;
    subscription->reason = reason;
}

static bool is_wanted(const struct gs_subscription *subscription, const struct gs_recent_item *item) {
    struct gs_slice type = gs_recent_type(item);
    struct gs_slice id = gs_recent_id(item);
    return gs_subscription_matches(subscription, type, id) &&
           gs_principal_covers(&subscription->client->principal, type, id);
}

/* Of a few aggregates, the one that changed first. */
static struct gs_recent_item *first_of_names(struct gs_hub *hub, const struct gs_subscription *subscription) {
    struct gs_recent_item *first = NULL;
    for (uint32_t i = 0; i < subscription->selector_count; i++) {
        const struct gs_selector *selector = &subscription->selectors[i];
        struct gs_recent_item *item = gs_recent_find(&hub->recent, selector->hash, selector->type, selector->id);
        if (item != NULL && item->changed > subscription->progress &&
            (first == NULL || item->changed < first->changed) && is_wanted(subscription, item)) {
            first = item;
        }
    }
    return first;
}

static bool has_patterns(const struct gs_subscription *subscription) {
    for (uint32_t i = 0; i < subscription->selector_count; i++) {
        if (subscription->selectors[i].is_prefix) {
            return true;
        }
    }
    return false;
}

/* The next aggregate that it has to hear of; NULL: there is none. */
static struct gs_recent_item *next_item(struct gs_hub *hub, struct gs_subscription *subscription) {
    const struct gs_recent *recent = &hub->recent;
    uint32_t at = gs_recent_after(recent, subscription->progress);
    if (recent->order_count - at > subscription->selector_count && !has_patterns(subscription)) {
        return first_of_names(hub, subscription);
    }
    for (; at < recent->order_count; at++) {
        struct gs_recent_item *item = recent->order[at].item;
        if (item->changed == recent->order[at].tick) {
            if (is_wanted(subscription, item)) {
                return item;
            }
            subscription->progress = item->changed;
        }
    }
    return NULL;
}

/* The version up to which it has heard. */
static int heard_version(struct gs_hub *hub, const struct gs_subscription *subscription,
                         const struct gs_recent_item *item, uint64_t *ret_version) {
    if (gs_shown_get(&subscription->shown, item->hash, ret_version)) {
        return 0;
    }
    if (item->version == 0 || (subscription->since == NULL && item->before_changed <= subscription->place->tick)) {
        *ret_version = item->before;
        return 0;
    }
    if (subscription->place->position <= hub->tail.base) {
        return GS_EGONE;
    }
    return gs_tail_version_at(&hub->tail, gs_recent_type(item), gs_recent_id(item), subscription->place->position,
                              item->version, ret_version);
}

/* A view with more than `from`, and nothing that the index does not have yet; else GS_EBUSY. */
static int take_view(struct gs_hub *hub, const struct gs_recent_item *item, uint64_t from, struct gs_view **ret_view) {
    struct gs_hub_slot *slot = slot_of(hub, item);
    bool current = slot->view != NULL && slot->view->version > from &&
                   (slot->view->version == item->version || hub->turns - slot->turn < FRESH_TURNS);
    if (item->version == 0) { /* volatile: a view of this turn shows all that the turn has heard of */
        current = slot->view != NULL && slot->turn == hub->turns;
    }
    if (!current && slot->view != NULL && slot->turn == hub->turns) {
        return GS_EBUSY; /* the log is ahead of what is shown: so it was for the client before this one */
    }
    if (!current) {
        int error = 0;
        struct gs_view *view = gs_gateway_view(hub->tail.gateway, gs_recent_type(item), gs_recent_id(item), &error);
        if (view == NULL) {
            return error == GS_ENOMEM ? error : GS_EBUSY;
        }
        gs_view_release(slot->view);
        slot->view = view;
        slot->turn = hub->turns;
    }
    *ret_view = slot->view;
    return item->version > 0 && (slot->view->version <= from || slot->view->version > item->version) ? GS_EBUSY : 0;
}

/* What is to be said next of the aggregate. */
static int choose(struct gs_hub *hub, const struct gs_subscription *subscription, const struct gs_recent_item *item,
                  struct gs_change_ask *ask) {
    struct gs_view *view = NULL;
    bool single = item->version > 0 && subscription->content != GS_CONTENT_STATE &&
                  subscription->content != GS_CONTENT_VERSIONS && item->version - ask->from <= GS_SINGLE_CHANGES_MAX;
    if (single || !gs_subscription_takes_states(subscription, &subscription->client->principal)) {
        ask->to = single ? ask->from + 1 : item->version > 0 ? item->version : ask->from;
        ask->ops = single && subscription->content == GS_CONTENT_CHANGES;
        return 0;
    }
    int error = take_view(hub, item, ask->from, &view);
    ask->view = view;
    ask->to = item->version > 0 && view != NULL ? view->version : ask->from;
    return error;
}

/* The members of the change, in the slot: many clients are sent the same. */
static int write_text(struct gs_hub *hub, const struct gs_recent_item *item, const struct gs_change_ask *ask,
                      const struct gs_buffer **ret_text, bool *ret_wanted) {
    struct gs_hub_slot *slot = slot_of(hub, item);
    int kind = ask->view != NULL ? 1 : ask->ops ? 2 : 3;
    bool shared = ask->subscription->field_count == 0 && ask->subscription->since == NULL && item->version > 0;
    *ret_text = &slot->text;
    *ret_wanted = true;
    if (shared && slot->kind == kind && slot->from == ask->from && slot->to == ask->to) {
        return 0;
    }
    slot->text.length = 0;
    slot->kind = 0;
    int error = gs_change_write(&hub->tail, ask, &slot->text, ret_wanted);
    if (error == 0 && shared && slot->text.length <= TEXT_MAX) {
        slot->kind = kind;
        slot->from = ask->from;
        slot->to = ask->to;
    }
    return error;
}

/* It has heard of the aggregate up to `version`. */
static int note_heard(struct gs_hub *hub, struct gs_subscription *subscription, const struct gs_recent_item *item,
                      uint64_t version) {
    if (version >= item->version) {
        subscription->progress = item->changed;
        if (next_item(hub, subscription) == NULL && is_read(hub, subscription)) {
            gs_subscription_settle(subscription);
            return 0;
        }
    }
    return item->version == 0 ? 0 : gs_shown_put(&subscription->shown, item->hash, version);
}

static void write_message(struct gs_hub *hub, const struct gs_subscription *subscription, const struct gs_buffer *text,
                          struct gs_buffer *out) {
    const struct gs_place *place = subscription->behind ? subscription->place : hub->head;
    gs_buffer_text(out, "{\"change\":{\"id\":\"");
    gs_buffer_text(out, subscription->id);
    gs_buffer_text(out, "\",");
    gs_buffer_append(out, text->bytes, text->length);
    gs_buffer_text(out, ",\"cursor\":\"");
    gs_buffer_append(out, place->cursor, place->length);
    gs_buffer_text(out, "\"}}");
}

static void forget_long_text(struct gs_hub *hub, const struct gs_recent_item *item) {
    struct gs_hub_slot *slot = slot_of(hub, item);
    if (slot->text.capacity > TEXT_MAX) {
        gs_buffer_close(&slot->text);
        slot->kind = 0;
    }
}

int gs_catch_up(struct gs_hub *hub, struct gs_subscription *subscription, struct gs_buffer *out) {
    while (subscription->behind) {
        const struct gs_buffer *text = NULL;
        bool wanted = false;
        const struct gs_recent_item *item = next_item(hub, subscription);
        if (item == NULL && !is_read(hub, subscription)) {
            return GS_EBUSY;
        }
        if (item == NULL) {
            gs_subscription_settle(subscription);
            return 0;
        }
        struct gs_change_ask ask = {
            .type = gs_recent_type(item), .id = gs_recent_id(item), .subscription = subscription};
        int error = heard_version(hub, subscription, item, &ask.from);
        bool known = error == 0 && item->version > 0 && ask.from >= item->version;
        ask.to = known ? ask.from : ask.to; /* states may have shown more than is read yet */
        error = error == 0 && !known ? choose(hub, subscription, item, &ask) : error;
        error = error == 0 && !known ? write_text(hub, item, &ask, &text, &wanted) : error;
        error = error == 0 ? note_heard(hub, subscription, item, ask.to) : error;
        if (error == GS_EGONE) {
            gs_subscription_reset(subscription, "history_gone");
            return GS_EBUSY;
        }
        if (error != 0) {
            return error;
        }
        if (wanted) {
            write_message(hub, subscription, text, out);
            forget_long_text(hub, item);
            return 1;
        }
    }
    return 0;
}
