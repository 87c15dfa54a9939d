/* Writes the events that create, transfer and end the home records of the aggregates that follow.c has queued. */
#include "node/core/closing/closing.h"
#include "node/core/drain/drain.h"
#include "node/core/home/follow.h"
#include "node/core/home/private.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/relay.h"
#include "node/core/replica.h"
#include "node/core/write/writers.h"

#include <string.h>

enum { PER_STEP = 256, RETRY_MS = 250 };

/* The present origin of the cell's last spender; NULL if that region is unknown or no longer a member. */
static const struct gs_origin_state *find_spender(const struct gs_core *core, const struct gs_cell *cell) {
    const gs_public_key *key = cell->spender != 0 ? &core->follow->spenders[cell->spender - 1] : NULL;
    const struct gs_trust_entry *trusted = key != NULL ? gs_trust_find_key(core->config.trust, key) : NULL;
    if (trusted == NULL || trusted->revoked || gs_closing_is_ended(core, key)) {
        return NULL;
    }
    for (uint32_t i = 0; i < core->origins.count; i++) {
        const struct gs_origin_state *origin = core->origins.list[i];
        if (memcmp(&origin->key, key, sizeof *key) == 0 && gs_registry_is_present(core, origin)) {
            return origin;
        }
    }
    return NULL;
}

/* A record that goes to an unreachable region would block the grants in all others. */
static bool may_receive(const struct gs_core *core, const struct gs_origin_state *origin) {
    return gs_relay_reaches(core, &origin->key) && gs_drain_of_region(core, origin->region) == NULL;
}

/* This node holds the record, or is the keeper and there is none. */
static int place(struct gs_core *core, struct gs_cell *cell, bool is_held) {
    const struct gs_slice type = gs_cell_type(cell);
    const struct gs_slice id = gs_cell_id(cell);
    const struct gs_origin_state *spender = cell->may_have_grants ? find_spender(core, cell) : NULL;
    const bool stays = is_held && gs_home_is_on_the_move(core, gs_home_name(type, id));
    if (!gs_home_aggregate_exists(cell)) {
        /* While the keeper may be unreachable, the record is needed if the aggregate is created again. */
        return !is_held ? 0 : stays || gs_closing_find_unlinked(core) != NULL ? GS_EBUSY : gs_home_end(core, type, id);
    }
    if (spender == NULL || spender == core->origins.self) {
        /* Without a record, a new member could become the keeper. */
        return spender == NULL ? 0 : is_held ? gs_home_adopt(core, type, id) : gs_home_begin(core, type, id);
    }
    if (stays || !may_receive(core, spender)) {
        return GS_EBUSY;
    }
    int error =
        is_held ? gs_home_give(core, type, id, &spender->origin) : gs_home_begin_for(core, type, id, &spender->origin);
    cell->spender = error == 0 ? 0 : cell->spender;
    return error;
}

static bool spender_holds(struct gs_core *core, const struct gs_cell *cell) {
    const struct gs_origin_state *holder = NULL;
    return cell->spender != 0 && gs_home_recorded_holder(core, gs_cell_type(cell), gs_cell_id(cell), &holder) == 0 &&
           holder != NULL && memcmp(&holder->key, &core->follow->spenders[cell->spender - 1], sizeof holder->key) == 0;
}

/* `keeper` is that of the previous cell, and has an agreement. 0, GS_EBUSY: try again later, or a failure of the core.
 */
static int follow_cell(struct gs_core *core, struct gs_cell *cell, struct gs_keeper *keeper) {
    const struct gs_slice type = gs_cell_type(cell);
    const struct gs_slice id = gs_cell_id(cell);
    const struct gs_cell *record = gs_home_record(core, type, id);
    const struct gs_origin_state *holder = NULL;
    if (!gs_follow_covers(core, type) || (record != NULL && record->unreadable)) {
        return 0;
    }
    int error = gs_home_load(core, type, id);
    error = error != 0 ? error : gs_home_holder(core, type, id, &holder);
    if (error == 0 && holder == NULL) {
        gs_keeper_find_designated(core, type, id, keeper);
    }
    if (error == 0 && (holder != NULL ? holder : keeper->origin) == core->origins.self) {
        error = place(core, cell, holder != NULL);
    }
    cell->spender_holds = error == 0 && spender_holds(core, cell);
    return error == GS_EINVAL ? 0 : error;
}

static bool may_run(const struct gs_core *core) {
    return core->follow->count > 0 && gs_writer_may(core, GS_WRITER_HOMES);
}

int gs_follow_step(struct gs_core *core) {
    struct gs_follow *follow = core->follow;
    struct gs_keeper keeper = {0};
    if (!may_run(core)) {
        return 0;
    }
    if (core->mono_ms >= follow->retry_mono_ms) {
        follow->postponed = 0;
        follow->retry_mono_ms = core->mono_ms + RETRY_MS;
    }
    if (follow->postponed == follow->count) {
        return 0;
    }
    gs_keeper_find_designated(core, gs_cell_type(follow->queue[0]), gs_cell_id(follow->queue[0]), &keeper);
    if (!keeper.is_agreed || !keeper.follows) {
        follow->postponed = follow->count;
    }
    for (uint32_t i = 0; i < PER_STEP && follow->postponed < follow->count; i++) {
        struct gs_cell *cell = follow->queue[follow->postponed];
        int error = follow_cell(core, cell, &keeper);
        if (error == GS_EBUSY) {
            follow->postponed++;
        } else if (error == 0) {
            follow->queue[follow->postponed] = follow->queue[--follow->count];
            cell->follow_queued = false;
        } else {
            return error;
        }
    }
    if (follow->postponed < follow->count) { /* a long queue is not started over before its end is reached */
        follow->retry_mono_ms = core->mono_ms + RETRY_MS;
    }
    return 0;
}

uint64_t gs_follow_deadline(const struct gs_core *core) {
    const struct gs_follow *follow = core->follow;
    return !may_run(core) ? UINT64_MAX : follow->postponed < follow->count ? core->mono_ms : follow->retry_mono_ms;
}
