/* Notes the last spender of each aggregate, and requests home records for grants. */
#include "node/core/home/follow.h"

#include "node/core/exchange/update.h"
#include "node/core/home/private.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/write/spend.h"
#include "node/model/internal_types.h"
#include "node/model/op_properties.h"

#include <globalstate/expiry.h>

#include <stdlib.h>
#include <string.h>

enum { RECENT_MS = 60000 /* a start replays older events without moving records for them */ };

bool gs_follow_covers(const struct gs_core *core, struct gs_slice type) {
    bool is_internal = gs_name_is_reserved(type);
    return !is_internal && type.length <= GS_HOME_TYPE_MAX && gs_home_step_of(core, type) < GS_HOME_STOPS &&
           gs_volatile_ttl_ms(core, type) == 0;
}

static void enqueue(struct gs_core *core, struct gs_cell *cell) {
    struct gs_follow *follow = core->follow;
    if (cell->follow_queued || !gs_follow_covers(core, gs_cell_type(cell))) {
        return;
    }
    gs_array_reserve((void **)&follow->queue, &follow->capacity, follow->count, sizeof(struct gs_cell *));
    follow->queue[follow->count++] = cell;
    cell->follow_queued = true;
}

/* The value of gs_cell.spender for the origin's region; 0 if it cannot be recorded. */
static uint8_t number_spender(struct gs_core *core, const gs_origin *origin) {
    struct gs_follow *follow = core->follow;
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    for (uint32_t i = 0; state != NULL && i < follow->spender_count; i++) {
        if (memcmp(&follow->spenders[i], &state->key, sizeof state->key) == 0) {
            return (uint8_t)(i + 1);
        }
    }
    if (state == NULL || follow->spender_count == UINT8_MAX) {
        return 0;
    }
    gs_array_reserve((void **)&follow->spenders, &follow->spender_capacity, follow->spender_count,
                     sizeof *follow->spenders);
    follow->spenders[follow->spender_count++] = state->key;
    return (uint8_t)follow->spender_count;
}

static bool declares_bounded(const struct gs_core *core, struct gs_slice type) {
    const struct gs_rules *rules = gs_rules_find(core, type);
    bool any = false;
    for (uint32_t i = 0; rules != NULL && i < rules->schema.count && !any; i++) {
        any = rules->schema.fields[i].type == GS_TYPE_BOUNDED_COUNTER;
    }
    return any;
}

/* What a delta does to bounded counters. */
struct use {
    bool is_bounded;
    bool spends; /* it spends rights, other than for a deletion (node/core/write/spend.h) */
};

static struct use find_use(const struct gs_delta *delta) {
    struct use use = {0};
    const struct gs_change *previous = NULL;
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_UNSET) {
            bool drops =
                previous != NULL && previous->kind == GS_OP_INCREMENT_BC &&
                gs_spend_is_touched(&(struct gs_op){.kind = GS_OP_UNSET, .path = change->path}, 1, &previous->path);
            use.spends = use.spends && !drops;
        } else if (gs_op_has(change->kind, GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL)) {
            use.is_bounded = true;
            use.spends = use.spends || (change->kind == GS_OP_INCREMENT_BC && change->by < 0);
        }
        previous = gs_change_marks_deletion(change) ? previous : change;
    }
    return use;
}

void gs_follow_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    if (core->config.trust->count < 2 ||
        (core->mode.recovering && gs_hlc_ms(delta->clock) + RECENT_MS < core->now_ms)) {
        return;
    }
    if (!cell->has_redo_list && !gs_aggregate_exists(cell->aggregate)) {
        cell->spender = 0;
        if (gs_home_record(core, gs_cell_type(cell), gs_cell_id(cell)) != NULL) {
            enqueue(core, cell);
        }
        return;
    }
    const struct use use = find_use(delta);
    const bool is_created = !cell->listed && !cell->expired;
    const uint8_t spender = is_created || use.spends ? number_spender(core, &delta->origin) : cell->spender;
    const bool may_have_grants =
        cell->may_have_grants || use.is_bounded || (is_created && declares_bounded(core, gs_cell_type(cell)));
    cell->spender_holds = cell->spender_holds && spender == cell->spender;
    /* Every spending is checked until the record has moved, because a drain or a new member changes who must move it.
     */
    const bool is_news = is_created || may_have_grants != cell->may_have_grants || (use.spends && !cell->spender_holds);
    cell->spender = spender;
    cell->may_have_grants = may_have_grants;
    if (is_news && may_have_grants && spender != 0) {
        enqueue(core, cell);
    }
}

void gs_follow_record_changed(struct gs_core *core, struct gs_cell *cell) {
    cell->spender_holds = false;
    /* The pool of a dropped counter may now be this region's to spend. */
    if (cell->leaves_rights) {
        gs_spend_restored(core, cell);
    }
    if (cell->version != 0) {
        enqueue(core, cell);
    }
}

void gs_follow_ask(struct gs_core *core, struct gs_slice type, struct gs_slice id, const struct gs_keeper *keeper,
                   uint64_t since_ms, struct gs_update *update) {
    if (!keeper->follows || keeper->origin == NULL || keeper->origin == core->origins.self ||
        !gs_follow_covers(core, type)) {
        return;
    }
    const struct gs_peer_state *holder = gs_relay_peer(core, &keeper->origin->key);
    const bool asks_all = gs_home_is_on_the_move(core, gs_home_name(type, id)); /* it may leave before the request */
    const struct gs_home_question question = {
        .asker = core->origins.self->origin, .since_ms = since_ms, .type = type, .id = id};
    for (uint32_t i = 0; holder != NULL && i < gs_relay_peer_count(core); i++) {
        struct gs_peer_state *peer = gs_relay_peer_at(core, i);
        if (peer == holder || asks_all) {
            struct gs_buffer message = {0};
            gs_message_write_home(&question, &message);
            gs_relay_ask(core, peer, GS_LANE_FRESH, &message, update);
        }
    }
}

bool gs_follow_may_hand_over(const struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_keeper keeper = {0};
    gs_keeper_find_designated(core, type, id, &keeper);
    /* A record that regions compete for stays, and each of them gets a share of the rights. */
    return keeper.follows && gs_follow_covers(core, type) &&
           gs_home_stays_until(core, gs_home_name(type, id)) <= core->mono_ms;
}

void gs_follow_close(struct gs_core *core) {
    free(core->follow->spenders);
    free(core->follow->queue);
    *core->follow = (struct gs_follow){0};
}
