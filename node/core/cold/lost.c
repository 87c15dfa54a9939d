#include "node/core/cold/lost.h"

#include "node/core/cold/private.h"
#include "node/core/jobs/damage_wait.h"
#include "node/core/log/base.h"
#include "node/core/replica.h"

void gs_lost_note(struct gs_core *core, const struct gs_cell *cell, int error) {
    if ((error == GS_ECORRUPT || error == GS_EGONE) && core->cold->lost.cell == NULL && !gs_lost_is_reloading(core)) {
        core->cold->lost = (struct gs_lost){.cell = cell, .stage = GS_LOST_FOUND};
    }
}

void gs_lost_scanned(struct gs_core *core, bool is_intact) {
    struct gs_lost *lost = &core->cold->lost;
    if (lost->stage == GS_LOST_SCANNING && is_intact) {
        lost->stage = GS_LOST_CONFIRMED;
    } else if (lost->stage == GS_LOST_SCANNING) {
        *lost = (struct gs_lost){0}; /* the next load shows whether the state is still lost */
    }
}

/* The peer has what the log has lost, and accepts the rest. */
static bool can_replace_log(const struct gs_core *core, const struct gs_peer_state *peer) {
    for (uint32_t i = 0; i < peer->spared_count; i++) {
        const gs_origin *origin = &peer->spared[i].origin;
        if (peer->spared[i].forked || gs_vector_seq(&peer->told, origin) < gs_vector_seq(&core->log.stored, origin)) {
            return false;
        }
    }
    return gs_vector_covers(&peer->told, gs_base_heads(core));
}

static bool can_recover(const struct gs_core *core) {
    bool can = gs_base_position(core) == 0;
    for (uint32_t i = 0; !can && core->config.sets_log_aside && i < core->peers.count; i++) {
        can = can_replace_log(core, &core->peers.list[i]);
    }
    return can;
}

void gs_lost_step(struct gs_core *core, struct gs_update *update) {
    struct gs_lost *lost = &core->cold->lost;
    if (lost->cell == NULL) {
        return;
    }
    if (lost->cell->aggregate != NULL) {
        *lost = (struct gs_lost){0};
    } else if (lost->stage == GS_LOST_FOUND && core->config.heals_log && !gs_damage_repair_has_failed(core)) {
        lost->stage = GS_LOST_SCANNING;
        update->damaged = true;
    } else if (lost->stage == GS_LOST_CONFIRMED && can_recover(core)) {
        lost->stage = GS_LOST_RELOADING;
    }
}

bool gs_lost_is_reloading(const struct gs_core *core) {
    return core->cold->lost.stage == GS_LOST_RELOADING;
}

bool gs_lost_has_state(const struct gs_core *core) {
    return core->cold->lost.cell != NULL;
}

void gs_lost_request_reload(struct gs_core *core) {
    core->cold->lost.stage = GS_LOST_RELOADING;
}
