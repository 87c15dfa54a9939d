/* Collects the counters and gauges of all modules. */
#include "node/core/core.h"
#include "node/core/forks/fork_import.h"
#include "node/core/home/home.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"

void gs_core_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats) {
    *ret_stats = core->stats;
    ret_stats->peers = core->peers.count;
    ret_stats->clock_wrong = gs_clocks_are_off(core);
    ret_stats->clock_ahead_ms = gs_clocks_ahead_ms(core);
    for (uint32_t i = 0; i < core->peers.count; i++) {
        ret_stats->behind_base += core->peers.list[i].has_lost ? 1 : 0;
    }
    ret_stats->conflicts = core->ledger.recorded;
    ret_stats->open_events = core->log.writer.count;
    ret_stats->index_bytes = gs_indexes_bytes(core);
    ret_stats->volatiles = core->volatiles.cells.count;
    ret_stats->volatile_bytes = core->volatiles.bytes;
    ret_stats->volatiles_refused = core->volatiles.refused;
    ret_stats->catch_up.is_active = core->mode.catching_up;
    ret_stats->is_draining = gs_drain_is_on(core);
    ret_stats->drained_regions = gs_drains_count_regions(core);
    ret_stats->homes_came = core->homes.came;
    ret_stats->homes_went = core->homes.went;
    ret_stats->homes_inherited = core->homes.inherited;
    ret_stats->homes_waits = core->homes.waits;
    ret_stats->homes_waited_ms = core->homes.waited_ms;
    ret_stats->homes_waiting = gs_homes_waiting(core);
    ret_stats->homes_refused = core->homes.refused;
    gs_members_count(core, ret_stats);
    ret_stats->imported = core->import.done;
    ret_stats->import_refused = core->import.refused;
    ret_stats->import_waiting = gs_import_waiting(&core->import);
    ret_stats->requests_known = core->idempotency.table.count;
    ret_stats->conflicts_known = core->ledger.count;
    ret_stats->keep_behind =
        core->keep.behind_oldest != NULL ? core->keep.changes - core->keep.behind_oldest->warm->behind_changes + 1 : 0;
}
