/* Decides when the runtime may remove an erased aggregate's earlier states and values from the store (erasure.h). */
#include "node/core/compare/compare.h"
#include "node/core/exchange/update.h"
#include "node/core/log/rewinding.h"
#include "node/core/peers/acting.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/private.h"
#include "node/core/waits/copies.h"

#include <string.h>

enum { REVIEW_MS = 50, RELEASES_PER_STEP = 4096 };

/* A peer without events may be loading a snapshot. Its sessions give that snapshot or confirm it. */
static bool awaits_snapshot(const struct gs_core *core, const struct gs_held_erasure *held,
                            const struct gs_peer_state *peer) {
    const uint64_t held_ms = core->mono_ms - held->since_mono_ms;
    if (peer->told.count > 0 || held_ms >= GS_ERASURE_HOLD_MAX_MS) {
        return false;
    }
    bool awaits = held_ms < GS_ERASURE_ASK_MS;
    for (int i = 0; !awaits && i < GS_COMPARES_MAX; i++) {
        const struct gs_comparison *c = gs_compares_at(core, i);
        awaits = c != NULL && c->peer == peer->id && c->cut.count > 0 && !gs_vector_covers(&c->cut, &held->vector);
    }
    return awaits;
}

static enum gs_erasure_wait find_wait(struct gs_core *core, const struct gs_held_erasure *held,
                                      const struct gs_vector *copied) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        if (awaits_snapshot(core, held, &core->peers.list[i])) {
            core->erasures->receiver = core->peers.list[i].key;
            return GS_ERASURE_AWAITS_SNAPSHOT;
        }
    }
    const bool is_safe = gs_acting_count_others(core) == 0 ||
                         (gs_vector_covers(copied, &held->vector) && !gs_rewinding_precedes(core, held->cell));
    return is_safe ? GS_ERASURE_AWAITS_NOTHING : GS_ERASURE_AWAITS_REGION;
}

int gs_erasures_release(struct gs_core *core, struct gs_update *update) {
    struct gs_erasures *erasures = core->erasures;
    erasures->has_vector = false;
    if (erasures->held_count == 0 || core->mono_ms < erasures->review_mono_ms) {
        return 0;
    }
    struct gs_vector copied = {0};
    uint32_t count = 0;
    int error = gs_copies_vector(core, 2, &copied);
    while (error == 0 && count < erasures->held_count && count < RELEASES_PER_STEP &&
           (erasures->wait = find_wait(core, &erasures->held[count], &copied)) == GS_ERASURE_AWAITS_NOTHING) {
        gs_vector_close(&erasures->held[count].vector);
        gs_erasure_report_removable(update, erasures->held[count++].cell->entry.key);
    }
    gs_vector_close(&copied);
    erasures->held_count -= count;
    memmove(erasures->held, erasures->held + count, count > 0 ? erasures->held_count * sizeof *erasures->held : 0);
    erasures->review_mono_ms = erasures->wait != GS_ERASURE_AWAITS_NOTHING ? core->mono_ms + REVIEW_MS : 0;
    return error;
}
