#include "node/core/modules.h"
#include "node/core/actions/backend.h"
#include "node/core/actions/call.h"
#include "node/core/actions/definitions.h"
#include "node/core/actions/revisions.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/dismissal.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/commands.h"
#include "node/core/compare/compare.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/forks/batch_cache.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/fork_point.h"
#include "node/core/home/follow.h"
#include "node/core/home/home.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/start.h"
#include "node/core/index/indexes.h"
#include "node/core/jobs/damage_wait.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/base.h"
#include "node/core/log/beat.h"
#include "node/core/log/congestion.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/log/truncate.h"
#include "node/core/lost/lost_copies.h"
#include "node/core/merge/merge.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/credit.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/sync.h"
#include "node/core/receive/ack.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/rules/judging.h"
#include "node/core/rules/rules.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/erasure.h"
#include "node/core/state/expiry.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/state/packing.h"
#include "node/core/storage.h"
#include "node/core/timers/timers.h"
#include "node/core/turns/turns.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/confirmations.h"
#include "node/core/waits/copies.h"
#include "node/core/waits/deadlines.h"
#include "node/core/waits/waits.h"
#include "node/core/write/spend.h"

/* Any function may be NULL. A module without a tick does its work in gs_core_step or in another tick. */
struct module {
    /* Runs on every GS_CORE_TICK, whichever module's deadline caused it. 0 or a failure of the core. */
    int (*tick)(struct gs_core *core, struct gs_update *update);
    /* The monotonic time at which the module needs the next step; UINT64_MAX: never. */
    uint64_t (*deadline)(const struct gs_core *core);
    void (*close)(struct gs_core *core);
};

static void close_judging(struct gs_core *core) {
    gs_judging_close(&core->rules->judging);
}

static void close_ledger(struct gs_core *core) {
    gs_ledger_close(core->ledger);
}

/* Ticks and closes run from top to bottom. The order of the ticks determines the order of this node's own events and
 * messages. A module is closed before the modules that its close function uses: sync, which takes the peers down, comes
 * early, and the cells and the origins come last. */
static const struct module modules[] = {
    {.tick = gs_idempotency_tick, .close = gs_idempotency_close},
    {.tick = gs_credit_tick},
    {.tick = gs_sync_tick, .deadline = gs_sync_deadline, .close = gs_sync_close},
    {.deadline = gs_late_deadline},
    {.tick = gs_start_consider, .deadline = gs_start_deadline},
    {.deadline = gs_catch_up_deadline, .close = gs_catch_up_close},
    {.tick = gs_held_tick, .close = gs_held_close},
    {.tick = gs_forks_tick, .close = gs_fork_search_close},
    {.close = gs_batch_cache_close},
    {.tick = gs_decisions_tick, .close = gs_decisions_close},
    {.tick = gs_erasures_tick, .close = gs_erasures_close},
    {.tick = gs_merge_tick, .deadline = gs_merge_deadline, .close = gs_merge_close},
    {.tick = gs_import_tick, .deadline = gs_import_deadline, .close = gs_import_close},
    {.tick = gs_lost_copies_tick, .close = gs_lost_copies_close},
    {.deadline = gs_jobs_deadline, .close = gs_jobs_close},
    {.deadline = gs_members_deadline, .close = gs_members_close},
    {.tick = gs_scrub_tick, .deadline = gs_scrub_deadline},
    {.tick = gs_digest_tick, .deadline = gs_digest_deadline, .close = gs_digest_close},
    {.tick = gs_digest_offer},
    {.tick = gs_damage_tick},
    {.tick = gs_bootstrap_tick, .deadline = gs_bootstrap_deadline, .close = gs_bootstrap_close},
    {.tick = gs_compares_tick, .close = gs_compares_close},
    {.tick = gs_drains_tick, .deadline = gs_drains_deadline, .close = gs_drains_close},
    {.tick = gs_dismissal_tick, .close = gs_dismissal_close},
    {.deadline = gs_failure_deadline},
    {.tick = gs_peer_lease_tick, .deadline = gs_peer_lease_deadline},
    {.tick = gs_suspensions_tick, .deadline = gs_suspensions_deadline},
    {.tick = gs_closing_tick, .deadline = gs_closing_deadline, .close = gs_closing_close},
    {.tick = gs_spend_tick, .deadline = gs_spend_deadline, .close = gs_spend_close},
    {.tick = gs_expiry_tick, .deadline = gs_expiry_deadline, .close = gs_expiry_close},
    {.tick = gs_waits_shed, .deadline = gs_deadlines_next},
    {.tick = gs_commands_tick, .deadline = gs_congestion_deadline},
    {.tick = gs_clocks_tick},
    {.tick = gs_forms_tick},
    {.tick = gs_keepers_tick, .deadline = gs_keepers_deadline},
    {.deadline = gs_follow_deadline, .close = gs_follow_close},
    {.tick = gs_homes_tick, .deadline = gs_homes_deadline, .close = gs_homes_close},
    {.tick = gs_left_behind_consider},
    {.tick = gs_turns_tick, .deadline = gs_turns_deadline, .close = gs_turns_close},
    {.tick = gs_timers_tick, .deadline = gs_timers_deadline, .close = gs_timers_close},
    {.tick = gs_ack_tick, .deadline = gs_ack_deadline},
    {.deadline = gs_waits_deadline},
    {.deadline = gs_confirmations_deadline, .close = gs_confirmations_close},
    {.tick = gs_copies_tick, .close = gs_copies_close},
    {.close = gs_calls_close},
    {.deadline = gs_beat_deadline, .close = gs_groups_close},
    {.deadline = gs_keep_deadline, .close = gs_keep_close},
    {.deadline = gs_truncate_deadline, .close = gs_base_state_close},
    {.deadline = gs_compact_deadline},
    {.deadline = gs_packing_deadline},
    {.tick = gs_revisions_tick, .close = gs_backend_close},
    {.close = gs_actions_close},
    {.close = gs_rules_close},
    {.close = close_judging},
    {.deadline = gs_indexes_deadline, .close = gs_indexes_close},
    {.deadline = gs_volatile_deadline, .close = gs_volatile_close},
    {.deadline = gs_cold_deadline, .close = gs_cold_close},
    {.close = gs_cells_close},
    {.close = close_ledger},
    {.close = gs_registry_close},
};

enum { MODULE_COUNT = sizeof modules / sizeof modules[0] };

int gs_modules_tick(struct gs_core *core, struct gs_update *update) {
    int error = 0;
    for (size_t i = 0; i < MODULE_COUNT && error == 0; i++) {
        error = modules[i].tick != NULL ? modules[i].tick(core, update) : 0;
    }
    return error;
}

uint64_t gs_modules_deadline(const struct gs_core *core) {
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; i < MODULE_COUNT; i++) {
        uint64_t deadline = modules[i].deadline != NULL ? modules[i].deadline(core) : UINT64_MAX;
        next = deadline < next ? deadline : next;
    }
    return next > core->mono_ms ? next : core->mono_ms + 1;
}

void gs_modules_close(struct gs_core *core) {
    for (size_t i = 0; i < MODULE_COUNT; i++) {
        if (modules[i].close != NULL) {
            modules[i].close(core);
        }
    }
}
