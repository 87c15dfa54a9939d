/* Changes the state of a cell, and notifies every module that derives something from it. Those modules only record
 * the change: any event that they write in response is written later, by their tick or step function. */
#include "node/base/assertion.h"
#include "node/base/order.h"
#include "node/base/table.h"
#include "node/core/actions/definitions.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/home/follow.h"
#include "node/core/home/home.h"
#include "node/core/home/loans.h"
#include "node/core/index/indexes.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/log/priors.h"
#include "node/core/merge/lost_writes.h"
#include "node/core/origins/merged.h"
#include "node/core/peers/keepers.h"
#include "node/core/receive/apply.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/rules/readers.h"
#include "node/core/rules/rules.h"
#include "node/core/rules/unchecked.h"
#include "node/core/snapshot/giving.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/strikes.h"
#include "node/core/timers/timers.h"
#include "node/core/turns/turns.h"
#include "node/core/waits/waits.h"
#include "node/core/write/spend.h"
#include "node/model/event_types.h"

#include <globalstate/expiry.h>

void gs_cell_discard(struct gs_core *core, struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL && cell->version == 0);
    gs_cell_drop_view(core, cell);
    if (cell->listed) {
        gs_order_remove(&core->cells.listed, cell->entry.key);
    }
    gs_compact_forget(core, cell);
    gs_expiry_unschedule(core, cell);
    gs_cold_forget(core, cell);
    core->stats.aggregates--;
    core->stats.aggregate_bytes -= cell->warm->counted_bytes;
    gs_table_remove(&core->cells.table, &cell->entry);
    gs_cell_free(cell);
}

static int follow(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    gs_digest_changed(core, cell);
    gs_compact_changed(core, cell);
    gs_cold_follow(core, cell);
    if (gs_aggregate_is_erased(cell->aggregate)) {
        gs_erasure_follow(core, cell);
    }
    if (core->config.is_successor) {
        gs_erasure_follow_record(core, cell);
    }
    gs_rules_follow(core, cell);
    gs_homes_follow(core, cell);
    if (gs_expiry_follow(core, cell) != 0) {
        return GS_ENOMEM;
    }
    gs_actions_follow(core, cell);
    gs_loans_follow(core, cell);
    gs_timers_follow(core, cell, delta);
    gs_merged_follow(core, cell);
    gs_drains_follow(core, cell);
    gs_cell_relist_delta(core, cell, delta);
    return 0;
}

int gs_cell_changed(struct gs_core *core, struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL);
    return follow(core, cell, NULL);
}

/* True if the event only completes an expiry that is already announced. Call it before the delta is applied. */
static bool is_silent(const struct gs_cell *cell, const struct gs_event *event, const struct gs_delta *delta) {
    struct gs_expiry expiry;
    return (cell->silent_versions > 0 || cell->expiry != 0) &&
           (gs_event_type_has(event->event_type, GS_EVENTS_EXPIRE) || gs_rights_only_move(delta) ||
            gs_slice_is(event->event_type, GS_SPENT_EVENT_TYPE)) &&
           (cell->silent_versions > 0 || (gs_aggregate_expiry(cell->aggregate, &expiry) && expiry.is_announced));
}

int gs_cell_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                  const struct gs_delta *delta) {
    GS_ASSERT(cell->aggregate != NULL && (delta->erases || delta->previous < delta->seq));
    gs_priors_note(core, cell);
    struct gs_delta absorbed;
    if (cell->erased) { /* no module may derive anything from a write that was concurrent with the erasure */
        absorbed = (struct gs_delta){.origin = delta->origin, .seq = delta->seq, .clock = delta->clock, .erases = true};
        delta = &absorbed;
        gs_givings_note_erased(core, cell);
    }
    struct gs_readers_watch readers =
        gs_readers_watch(core, gs_rules_find(core, gs_cell_type(cell)), gs_cell_type(cell), gs_cell_id(cell),
                         cell->version > 0 ? cell->aggregate : NULL, delta, &cell->warm->readers_memo);
    readers.version = cell->version;
    const int silent_versions = is_silent(cell, event, delta) ? cell->silent_versions + 1 : 0;
    gs_packer_apply(&core->cells.packer, cell->aggregate, delta, cell);
    gs_readers_report(core, &readers, cell->aggregate);
    gs_cell_account(core, cell);
    if (gs_rights_move(delta)) {
        gs_quarantine_note_rights_change(core);
    }
    cell->moves += gs_rights_only_move(delta);
    gs_waits_notice(core, delta);
    gs_turns_notice(core, cell, delta);
    gs_lost_write_notice(core, cell, event);
    gs_expiry_list_notice(core, cell, event);
    gs_takeover_notice(core, delta);
    gs_strikes_notice(core, delta);
    gs_keepers_notice(core, cell, delta);
    gs_spend_notice(core, cell, delta);
    gs_rules_count(core, cell, event, delta);
    gs_homes_notice(core, cell, delta);
    gs_homes_look_at(core, cell);
    gs_follow_notice(core, cell, delta);
    if (event->has_detached && gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) &&
        gs_unchecked_notice(core, delta) != 0) {
        return GS_ENOMEM;
    }
    cell->version++;
    cell->warm->loaded_mono_ms = 0;
    gs_keep_touch(core, cell);
    cell->updated = gs_hlc_observe(cell->updated, delta->clock);
    gs_cell_drop_view(core, cell);
    bool was_listed = cell->listed;
    int error = follow(core, cell, delta);
    const bool is_absent = silent_versions > 0 &&
                           (!gs_aggregate_is_visible(cell->aggregate) || gs_aggregate_has_only_rights(cell->aggregate));
    cell->silent_versions = is_absent ? (uint8_t)silent_versions : 0;
    if (error != 0 || core->mode.recovering) {
        return error;
    }
    gs_group_touch(core, cell);
    gs_indexes_touch(core, cell->last_group);
    if (was_listed && !cell->listed) {
        core->cells.unlisted_group = cell->last_group;
    }
    return 0;
}

void gs_cell_note_postponed(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                            const struct gs_delta *delta) {
    GS_ASSERT(core->mode.recovering && cell->has_redo_list);
    gs_lost_write_notice(core, cell, event);
    gs_rules_count(core, cell, event, delta);
    gs_follow_notice(core, cell, delta);
}

int gs_cell_replace(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *aggregate, uint64_t version,
                    struct gs_update *update) {
    GS_ASSERT(!cell->has_redo_list);
    if (cell->aggregate == NULL) {
        core->stats.cold--;
        gs_cell_warm_up(cell, aggregate);
    } else {
        gs_aggregate_free(cell->aggregate);
        cell->aggregate = aggregate;
    }
    cell->silent_versions = version == cell->version ? cell->silent_versions : 0;
    cell->version = version;
    cell->warm->readers_memo = 0;
    gs_cell_account(core, cell);
    gs_cell_drop_view(core, cell);
    if (gs_cell_changed(core, cell) != 0) {
        return GS_ENOMEM;
    }
    gs_keep_touch(core, cell); /* its checkpoint may be the source of the damage */
    gs_update_publish(update, NULL, cell->entry.key);
    return 0;
}
