/* The own log could not be read where an aggregate was to be rebuilt from it. The shell is asked to look for the damage
 * and to fetch what is damaged again from peers (update.damaged); rebuilds that failed for it wait for that, and are
 * asked for once more. */
#include "node/core/jobs/damage_wait.h"
#include "node/core/cold/lost.h"
#include "node/core/compare/compare.h"
#include "node/core/compare/session.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/private.h"
#include "node/core/replica.h"

enum { HEAL_WAIT_MS = 20000 };

bool gs_is_damage(int error) {
    return error == GS_ECORRUPT || error == GS_ESIGNATURE || error == GS_ECHAIN || error == GS_EFORMAT;
}

bool gs_damage_wait(struct gs_core *core, struct gs_comparison *c, struct gs_rebuild_slot *slot, int error,
                    struct gs_update *update) {
    if (!gs_is_damage(error) || slot->again || core->damage->failed) {
        return false;
    }
    if (core->damage->waiting == 0) {
        core->damage->deadline_mono_ms = core->mono_ms + HEAL_WAIT_MS;
        update->damaged = true;
    }
    slot->again = true;
    slot->waits = true;
    core->damage->waiting++;
    c->deadline_mono_ms = core->damage->deadline_mono_ms + GS_COMPARE_IDLE_MS;
    return true;
}

/* Asks again for all that waited. */
static void ask_again(struct gs_core *core, struct gs_update *update) {
    core->damage->waiting = 0;
    gs_compares_retry_rebuilds(core, update);
}

void gs_damage_healed(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    gs_jobs_scanned(core, event->healed.records, event->healed.left, event->healed.refused);
    core->damage->failed = event->healed.left > 0 || event->healed.refused;
    gs_lost_scanned(core, !core->damage->failed && event->healed.records == 0);
    core->damage->failed_mono_ms = core->mono_ms;
    if (core->damage->waiting > 0) {
        ask_again(core, update);
    }
}

int gs_damage_tick(struct gs_core *core, struct gs_update *update) {
    if (core->damage->failed && core->mono_ms - core->damage->failed_mono_ms >= HEAL_WAIT_MS) {
        core->damage->failed = false; /* the next one that cannot be read may have more luck */
    }
    if (core->damage->waiting > 0 && core->mono_ms >= core->damage->deadline_mono_ms) {
        ask_again(core, update);
    }
    return 0;
}
