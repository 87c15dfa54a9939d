/* Collects the counters and gauges of all modules. */
#include "node/core/core.h"
#include "node/core/drain/drain.h"
#include "node/core/forks/fork_import.h"
#include "node/core/home/home.h"
#include "node/core/index/indexes.h"
#include "node/core/log/keeping.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/volatile/volatile.h"

void gs_core_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    *ret_stats = core->stats;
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
    ret_stats->is_draining = gs_drain_is_on(core);
    ret_stats->drained_regions = gs_drains_count_regions(core);
    gs_homes_get_stats(core, ret_stats);
    gs_members_count(core, ret_stats);
    gs_import_get_stats(core, ret_stats);
    ret_stats->requests_known = gs_idempotency_count(core);
    gs_keep_get_stats(core, ret_stats);
}
