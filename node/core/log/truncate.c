/* Which records may go, and when the store is asked to remove some: truncation.h. */
#include "node/core/log/truncate.h"
#include "node/core/cold/scan.h"
#include "node/core/log/private.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/rules/judging.h"
#include "node/core/state/foreign.h"
#include "node/model/retention.h"
#include "node/model/truncation.h"

#include <stdlib.h>
#include <string.h>

enum {
    LOOK_MS = 1000,        /* between two looks, if there is nothing to do */
    STEP_MS = 5,           /* between two steps, if there is; longer if the last one took longer */
    RETRY_FIRST_MS = 7500, /* after one that failed; doubles with each further failure */
    RETRY_MAX_MS = 60000,
};

/* One allocation, which gs_truncation_free frees through its first member. */
struct request {
    struct gs_truncation truncation;
    struct gs_retention retention;
};

static bool is_wanted(const struct gs_core *core) {
    return core->config.retention != NULL && gs_retention_is_bounded(core->config.retention);
}

static bool is_due(const struct gs_core *core) {
    return is_wanted(core) && !core->truncation->under_way && core->stats.started && core->stats.forks == 0 &&
           core->truncation->low > 0 && core->mono_ms >= core->truncation->next_mono_ms;
}

uint64_t gs_truncate_deadline(const struct gs_core *core) {
    return is_wanted(core) && !core->truncation->under_way && core->truncation->low > 0 ? core->truncation->next_mono_ms
                                                                                        : UINT64_MAX;
}

/* Peers that are linked, whether they are members yet or not, get what they lack. */
static void meet_peers(const struct gs_core *core, struct gs_vector *stable) {
    for (uint32_t i = 0; i < core->peers.count; i++) {
        const struct gs_peer_state *peer = &core->peers.list[i];
        if (peer->heard &&
            gs_vector_covers(&peer->told, &core->base->vector)) { /* others are lost to the log already */
            gs_vector_meet(stable, &peer->told);
        }
    }
}

/* A key that has written nothing that arrived here may be a region that writes all the while: it would need the log
 * from its beginning, and so would we need its. */
static bool all_are_known(const struct gs_core *core) {
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        if (gs_stable_counts(core, trusted) && !gs_stable_is_heard(core, trusted)) {
            return false;
        }
    }
    return true;
}

int gs_truncate_consider(struct gs_core *core, struct gs_update *update) {
    if (!is_due(core)) {
        return 0;
    }
    if (!all_are_known(core) || gs_scan_is_pending(core)) {
        core->truncation->next_mono_ms = core->mono_ms + LOOK_MS;
        return 0;
    }
    struct request *request = calloc(1, sizeof *request);
    struct gs_truncation *truncation = &request->truncation;
    truncation->low = gs_truncate_safe_position(core);
    int error = gs_stable_vector(core, &truncation->stable);
    if (error != 0) {
        gs_truncation_free(truncation);
        return error;
    }
    gs_judging_limit_truncation(core, truncation);
    meet_peers(core, &truncation->stable);
    gs_judging_retention(core, &request->retention);
    truncation->retention = &request->retention;
    gs_rewinding_limit(core, truncation);
    const uint64_t pinned = core->keep->pinned_position;
    if (pinned > 0 && (truncation->rewind_position == 0 || pinned < truncation->rewind_position)) {
        truncation->rewind_position = pinned;
    }
    truncation->now_ms = gs_removal_time_ms(core);
    truncation->scope = gs_core_scope(core);
    truncation->turn = core->truncation->turn++;
    core->truncation->under_way = true;
    core->truncation->next_mono_ms = core->mono_ms; /* until it is done: when it began */
    update->truncation = truncation;
    return 0;
}

void gs_truncate_done(struct gs_core *core, int error, const struct gs_truncated *truncated) {
    core->truncation->under_way = false;
    if (error != 0) {
        core->stats.truncations_failed++;
        const uint64_t doubled_ms =
            core->truncation->backoff_ms > 0 ? 2 * core->truncation->backoff_ms : RETRY_FIRST_MS;
        core->truncation->backoff_ms = doubled_ms < RETRY_MAX_MS ? doubled_ms : RETRY_MAX_MS;
        core->truncation->next_mono_ms = core->mono_ms + core->truncation->backoff_ms;
        return;
    }
    core->truncation->backoff_ms = 0;
    /* Half of the store's time, at most: commits get the other half, however slow it is. */
    uint64_t took_ms = core->mono_ms - core->truncation->next_mono_ms;
    core->truncation->next_mono_ms = core->mono_ms + (!truncated->more    ? LOOK_MS
                                                      : took_ms > STEP_MS ? took_ms
                                                                          : STEP_MS);
    core->stats.truncated += truncated->records;
    if (truncated->position <= core->base->position) {
        return;
    }
    core->base->position = truncated->position;
    core->base->clock = truncated->clock;
    gs_vector_copy(&core->base->vector, &truncated->heads);
}
