/* Replicates volatile states. The cells are listed by their last change, and each link records the last change that it
 * has sent. A cell that changes again moves to the end of the list, so only its newest state is sent, and a slow peer
 * needs no queue. */
#include "node/core/exchange/update.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/peer.h"
#include "node/core/replica.h"
#include "node/core/state/erasure.h"
#include "node/core/volatile/precedence.h"
#include "node/core/volatile/private.h"
#include "node/core/volatile/removals.h"
#include "node/core/volatile/volatile.h"

enum {
    /* One state may exceed this size. The message still fits between two frames of history. */
    MESSAGE_BYTES = 32 * 1024,
    CHECK_INTERVAL_MS = 1000,
    LOST_MS = 10000,  /* a message that is unacknowledged for this long counts as lost */
    SILENT_MS = 3000, /* a link with any acknowledgment within this time is only slow, and has lost nothing */
    RECENT_MS = 5000, /* states written this shortly before a peer's last message may not have reached all regions */
};

_Static_assert((int)GS_VOLATILE_AGGREGATE_BYTES_MAX <= (int)GS_VOLATILE_STATE_MAX, "what is taken can be sent");

/* Returns the oldest state that was not sent on the link, or NULL. */
static struct gs_volatile_cell *first_unsent(const struct gs_volatile *all, const struct gs_volatile_link *link) {
    struct gs_volatile_cell *first = NULL;
    for (struct gs_volatile_cell *cell = all->newest; cell != NULL && cell->change > link->told; cell = cell->older) {
        first = cell;
    }
    return first;
}

static bool is_for(const struct gs_volatile_cell *cell, const struct gs_peer_state *peer) {
    const struct gs_volatile_link *link = &peer->volatiles;
    return !gs_volatile_has_expired(cell) &&
           (cell->from == 0 || (cell->from != peer->id && (link->relays || cell->change <= link->all)));
}

static void write_item(const struct gs_core *core, struct gs_volatile_cell *cell, bool with_removals,
                       struct gs_buffer *out) {
    if (cell->aggregate != NULL && cell->sent.length == 0) {
        gs_aggregate_encode(cell->aggregate, GS_ENCODE_FULL, &cell->sent);
    }
    const struct gs_volatile_item item = {
        .type = cell->type,
        .id = cell->id,
        .clock = cell->clock,
        .origin = cell->origin,
        .access_clock = cell->access_clock,
        .removals = gs_slice_make(cell->removals.bytes, with_removals ? cell->removals.length : 0),
        .version = cell->version,
        .left_ms = (uint32_t)(cell->until_mono_ms - core->mono_ms),
        .state = gs_slice_make(cell->sent.bytes, cell->sent.length),
    };
    gs_volatile_item_write(&item, out);
}

/* Sends one message with the next states, if any, and an acknowledgment. */
static void send_one(struct gs_core *core, struct gs_peer_state *peer, struct gs_volatile_cell **next,
                     struct gs_update *update) {
    struct gs_volatile_link *link = &peer->volatiles;
    struct gs_volatile_message message = {
        .seen = link->seen, .missed = link->lacking, .relay = core->volatiles->lacks_link};
    const bool with_removals = peer->admission.level >= GS_FORM_ANSWERS ||
                               (gs_joining_has_written(core, &peer->key) && gs_forms_may_write(core, GS_FORM_ANSWERS));
    uint64_t before = link->told;
    struct gs_buffer items = {0};
    struct gs_buffer out = {0};
    while (*next != NULL && items.length < MESSAGE_BYTES && message.count < GS_VOLATILE_ITEMS_MAX) {
        if (is_for(*next, peer)) {
            message.count++;
            write_item(core, *next, with_removals, &items);
        }
        link->told = (*next)->change;
        *next = (*next)->newer;
    }
    bool tells = message.count > 0 || link->confirms || link->asked != message.relay;
    if (tells) {
        message.number = message.count > 0 ? ++link->sent : 0;
        link->confirms = false;
        link->asked = message.relay;
        gs_message_write_volatile(&message, gs_slice_make(items.bytes, items.length), &out);
        if (message.count > 0) {
            link->messages[link->sent % GS_VOLATILE_BUNDLES_MAX].size = out.length;
            link->messages[link->sent % GS_VOLATILE_BUNDLES_MAX].before = before;
            link->messages[link->sent % GS_VOLATILE_BUNDLES_MAX].mono_ms = core->mono_ms;
            link->unseen += out.length;
        }
        gs_update_send_in(update, peer->id, GS_LANE_FRESH, &out);
    }
    gs_buffer_close(&items);
}

static bool may_send(const struct gs_volatile_link *link) {
    return link->sent - link->heard < GS_VOLATILE_BUNDLES_MAX && link->unseen < GS_VOLATILE_UNSEEN_MAX;
}

static void send_to(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update) {
    struct gs_volatile_link *link = &peer->volatiles;
    /* The format of a state depends on the peer's feature level. */
    if (peer->admission.level == 0 && core->config.version != NULL && core->volatiles->cells.count > 0) {
        gs_volatile_send_soon(core);
        return;
    }
    if (!link->begun) {
        link->begun = true;
        link->all = core->volatiles->changes;
    }
    bool open = may_send(link);
    struct gs_volatile_cell *next = open ? first_unsent(core->volatiles, link) : NULL;
    send_one(core, peer, &next, update);
    while (next != NULL && may_send(link)) {
        send_one(core, peer, &next, update);
    }
    if (open && next == NULL) {
        link->told = core->volatiles->changes;
    }
}

/* Rewinds the link to before its unacknowledged messages, one of which was lost. A message that followed an earlier
 * rewind can begin before the first of them. */
static void rewind_link(struct gs_volatile_link *link) {
    for (uint64_t number = link->heard + 1; number <= link->sent; number++) {
        uint64_t before = link->messages[number % GS_VOLATILE_BUNDLES_MAX].before;
        link->told = before < link->told ? before : link->told;
    }
}

static bool is_lost(const struct gs_core *core, const struct gs_volatile_link *link) {
    return link->unseen > 0 && core->mono_ms - link->heard_mono_ms >= SILENT_MS &&
           core->mono_ms - link->messages[(link->heard + 1) % GS_VOLATILE_BUNDLES_MAX].mono_ms >= LOST_MS;
}

/* True if a live member is reachable only through other regions, which must then relay its states. */
static bool lacks_link(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        enum gs_peer_life life;
        enum gs_peer_reach reach;
        gs_core_peer_life(core, &trusted->key, &life, &reach);
        if (reach == GS_REACH_INDIRECT) {
            return true;
        }
    }
    return false;
}

static bool reaches_all(const struct gs_core *core) {
    bool all = true;
    for (uint32_t i = 0; i < core->config.trust->count && all; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        enum gs_peer_life life;
        enum gs_peer_reach reach;
        gs_core_peer_life(core, &trusted->key, &life, &reach);
        all = reach == GS_REACH_DIRECT || reach == GS_REACH_INDIRECT || !gs_stable_counts(core, trusted) ||
              !gs_joining_has_written(core, &trusted->key);
    }
    return all;
}

/* Periodically checks for lost messages, and for links that are new or missing. */
static void check_links(struct gs_core *core) {
    struct gs_volatile *all = core->volatiles;
    bool lacks = core->peers.count > 0 && lacks_link(core);
    all->look_mono_ms = core->mono_ms + CHECK_INTERVAL_MS;
    const uint64_t since_ms = all->reached_mono_ms != 0 ? all->reached_mono_ms : core->mono_ms;
    all->reached_mono_ms = reaches_all(core) ? since_ms : 0;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        struct gs_volatile_link *link = &core->peers.list[i].volatiles;
        if (is_lost(core, link)) {
            rewind_link(link);
            link->heard = link->sent;
            link->unseen = 0;
        }
        if (!link->begun || link->told < all->changes || lacks != all->lacks_link) {
            gs_volatile_send_soon(core);
        }
    }
    all->lacks_link = lacks;
}

void gs_volatile_step(struct gs_core *core, struct gs_update *update) {
    struct gs_volatile *all = core->volatiles;
    if (core->peers.count > 0 && core->mono_ms >= all->look_mono_ms) {
        check_links(core);
    }
    if (all->send_mono_ms == 0 || core->mono_ms < all->send_mono_ms) {
        return;
    }
    all->send_mono_ms = 0;
    for (uint32_t i = 0; i < core->peers.count; i++) {
        send_to(core, &core->peers.list[i], update);
    }
}

uint64_t gs_volatile_deadline(const struct gs_core *core) {
    const struct gs_volatile *all = core->volatiles;
    uint64_t next = all->cells.count > 0 ? all->due[0]->due_mono_ms : UINT64_MAX;
    return all->send_mono_ms != 0 && all->send_mono_ms < next ? all->send_mono_ms : next;
}

/* True if the state's timestamp is plausible and the memory limits allow it. */
static bool may_take(const struct gs_core *core, const struct gs_volatile_item *item, bool is_there) {
    const struct gs_volatile *all = core->volatiles;
    uint64_t now_ms = gs_clocks_now(core);
    uint64_t written_ms = gs_hlc_ms(item->clock);
    uint32_t ttl_ms = gs_volatile_ttl_ms(core, item->type);
    return written_ms <= now_ms + core->config.max_skew_ms &&
           (ttl_ms == 0 || written_ms + ttl_ms + core->config.max_skew_ms >= now_ms) &&
           all->bytes + item->state.length <= 2 * (size_t)GS_VOLATILE_BYTES_MAX &&
           (is_there || all->cells.count < 2 * (size_t)GS_VOLATILE_AGGREGATES_MAX);
}

static bool needs_merge(const struct gs_core *core, const struct gs_volatile_item *item,
                        const struct gs_volatile_cell *cell) {
    if (cell == NULL) {
        return false;
    }
    const struct gs_slice own = gs_slice_make(cell->removals.bytes, cell->removals.length);
    return gs_volatile_supersedes(item, cell) ? gs_removals_are_missing(core, item->type, item->removals, own)
                                              : gs_removals_are_missing(core, item->type, own, item->removals);
}

/* Decodes and installs a received state, or its merge with `rival` unless that is NULL. Returns 0 or a decoding
 * error. */
static int take(struct gs_core *core, const struct gs_peer_state *peer, const struct gs_volatile_item *item,
                const struct gs_volatile_cell *rival, struct gs_update *update) {
    struct gs_volatile_state state = {
        .type = item->type,
        .id = item->id,
        .version = item->version,
        .clock = item->clock,
        .origin = item->origin,
        .access_clock = item->access_clock,
        .removals = item->removals,
        .left_ms = item->left_ms,
        .from = peer->id,
    };
    int error =
        item->state.length > 0 ? gs_aggregate_decode(item->state.bytes, item->state.length, NULL, &state.aggregate) : 0;
    if (error != 0) {
        return error;
    }
    if (rival == NULL) {
        gs_volatile_put(core, &state, update);
        return 0;
    }
    const struct gs_volatile_state own = {
        .type = item->type,
        .id = item->id,
        .aggregate = rival->aggregate,
        .version = rival->version,
        .clock = rival->clock,
        .access_clock = rival->access_clock,
        .removals = gs_slice_make(rival->removals.bytes, rival->removals.length),
        .left_ms = (uint32_t)(rival->until_mono_ms - core->mono_ms),
    };
    if (gs_volatile_supersedes(item, rival)) {
        gs_removals_merge(core, &state, &own, update);
    } else {
        gs_removals_merge(core, &own, &state, update);
    }
    gs_aggregate_free(state.aggregate);
    return 0;
}

void gs_volatile_peer_down(struct gs_core *core, const struct gs_peer_state *peer) {
    struct gs_volatile_cell *cell = core->volatiles->oldest;
    uint64_t last = core->volatiles->changes;
    core->volatiles->reached_mono_ms = 0;
    while (cell != NULL && cell->change <= last) {
        struct gs_volatile_cell *next = cell->newer;
        uint64_t written_ms = cell->until_mono_ms - gs_volatile_ttl_ms(core, cell->type);
        if (cell->from == peer->id && written_ms + RECENT_MS >= peer->heard_mono_ms) {
            gs_volatile_adopt(core, cell);
        }
        cell = next;
    }
}

/* Processes the acknowledgment and the relay request in a peer's message. */
static int handle_ack(struct gs_core *core, struct gs_peer_state *peer, const struct gs_volatile_message *message) {
    struct gs_volatile_link *link = &peer->volatiles;
    if (message->seen > link->sent) {
        return GS_EFORMAT;
    }
    if (message->missed > link->missed && message->seen > link->heard) {
        rewind_link(link);
    }
    link->missed = message->missed > link->missed ? message->missed : link->missed;
    while (link->heard < message->seen) {
        link->unseen -= link->messages[++link->heard % GS_VOLATILE_BUNDLES_MAX].size;
        link->heard_mono_ms = core->mono_ms;
    }
    if (message->relay && !link->relays) {
        link->begun = false; /* send all live states again, including those of other regions */
        link->told = 0;
    }
    link->relays = message->relay;
    if (link->told < core->volatiles->changes) {
        gs_volatile_send_soon(core);
    }
    if (message->number > 0) {
        link->lacking += message->number > link->seen ? message->number - link->seen - 1 : 0;
        link->seen = message->number > link->seen ? message->number : link->seen;
        link->confirms = true;
        gs_volatile_send_soon(core);
    }
    return 0;
}

void gs_volatile_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                         struct gs_update *update) {
    const struct gs_volatile_message *news = &message->news;
    bool relays = false;
    int error = handle_ack(core, peer, news);
    for (uint32_t i = 0; i < news->count && error == 0; i++) {
        const struct gs_volatile_item *item = &news->items[i];
        const struct gs_volatile_cell *cell = gs_volatile_find(core, item->type, item->id);
        const bool merges = needs_merge(core, item, cell);
        if (item->left_ms == 0 || !(merges || gs_volatile_supersedes(item, cell)) ||
            gs_erasure_has(core, item->type, item->id)) {
            continue;
        }
        error = may_take(core, item, cell != NULL) ? take(core, peer, item, merges ? cell : NULL, update) : GS_EVERSION;
        if (error == GS_EVERSION) { /* a newer version may have written the state */
            core->volatiles->refused++;
            error = 0;
        }
    }
    for (uint32_t i = 0; i < core->peers.count; i++) {
        relays = relays || core->peers.list[i].volatiles.relays;
    }
    if (relays && news->count > 0) {
        gs_volatile_send_soon(core);
    }
    if (error == 0) {
        return;
    }
    core->stats.batches_refused++;
    gs_update_drop(update, peer->id);
}
