/* Collects the counters and gauges of all modules. */
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/core.h"
#include "node/core/drain/drain.h"
#include "node/core/forks/fork_import.h"
#include "node/core/home/home.h"
#include "node/core/index/indexes.h"
#include "node/core/log/congestion.h"
#include "node/core/log/keeping.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/show/trouble.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/volatile/volatile.h"

#include <stdio.h>

static void get_suspension_stats(const struct gs_core *core, struct gs_suspension_stats *ret_stats) {
    const struct gs_suspension_report open = gs_suspension_describe(core, NULL);
    *ret_stats = (struct gs_suspension_stats){.stage = open.stage,
                                              .held = gs_suspensions_held_count(core),
                                              .is_fenced = gs_peer_lease_is_fenced(core),
                                              .refused = gs_peer_lease_refused_count(core)};
    if (open.stage != GS_SUSPENSION_NONE) {
        snprintf(ret_stats->region, sizeof ret_stats->region, "%s", open.region);
        snprintf(ret_stats->heir, sizeof ret_stats->heir, "%s", open.heir);
    }
}

void gs_core_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    *ret_stats = core->stats;
    ret_stats->held = gs_quarantine_awaits_return(core) ? 0 : core->stats.held;
    ret_stats->peers = core->peers.count;
    ret_stats->clock_wrong = gs_clocks_are_off(core);
    ret_stats->clock_ahead_ms = gs_clocks_ahead_ms(core);
    for (uint32_t i = 0; i < core->peers.count; i++) {
        ret_stats->behind_base += core->peers.list[i].has_lost ? 1 : 0;
    }
    gs_ledger_get_stats(core, ret_stats);
    ret_stats->open_events = core->log.writer.count;
    ret_stats->index_bytes = gs_indexes_bytes(core);
    gs_volatile_get_stats(core, ret_stats);
    ret_stats->catch_up.is_active = core->mode.catching_up;
    ret_stats->commit_ms = gs_congestion_commit_ms(core);
    ret_stats->backlog_ms = gs_congestion_backlog_ms(core);
    ret_stats->is_store_slow = gs_congestion_is_store_slow(core);
    ret_stats->is_draining = gs_drain_is_on(core);
    ret_stats->drained_regions = gs_drains_count_regions(core);
    get_suspension_stats(core, &ret_stats->suspension);
    gs_homes_get_stats(core, ret_stats);
    gs_members_count(core, ret_stats);
    gs_import_get_stats(core, ret_stats);
    ret_stats->requests_known = gs_idempotency_count(core);
}
