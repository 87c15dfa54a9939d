#include "node/core/core.h"
#include "node/base/rng.h"
#include "node/core/actions/call.h"
#include "node/core/actions/draws.h"
#include "node/core/check.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/commands.h"
#include "node/core/compare/compare.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/old_deps.h"
#include "node/core/home/home.h"
#include "node/core/identity/catch_up.h"
#include "node/core/identity/instances.h"
#include "node/core/jobs/damage_wait.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/away.h"
#include "node/core/log/base.h"
#include "node/core/log/checkpoint.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/log/truncate.h"
#include "node/core/modules.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/links.h"
#include "node/core/peers/members.h"
#include "node/core/peers/paths.h"
#include "node/core/peers/push.h"
#include "node/core/peers/removal_time.h"
#include "node/core/peers/sync.h"
#include "node/core/recover.h"
#include "node/core/rules/duplicates.h"
#include "node/core/rules/unchecked.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/keys.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/snapshot/staged.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/expiry.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/packing.h"
#include "node/core/storage.h"
#include "node/core/timers/timers.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/copies.h"

#include <stdlib.h>
#include <string.h>

int gs_core_new(const struct gs_core_config *config, struct gs_core **ret_core) {
    if (gs_trust_find_key(config->trust, &config->keys.public_key) == NULL) {
        return GS_EUNTRUSTED;
    }
    struct gs_core *core = gs_core_allocate();
    core->cells.empty = gs_aggregate_new(NULL);
    core->config = *config;
    core->cells.packer.is_eager = config->packs_eagerly;
    gs_keep_policy_fill(&core->config.keep);
    core->now_ms = config->now_ms;
    core->mode.recovering = true;
    core->cold->room = core->cold->spare = SIZE_MAX;
    core->log.open.number = 1;
    gs_rng_init(&core->rng, config->seed);
    gs_hash_bytes("gs-salts-v1", config->seed, sizeof config->seed, &core->log.writer.salts.key);
    gs_rng_bytes(&core->rng, core->cells.table.secret, sizeof core->cells.table.secret);
    gs_rng_bytes(&core->rng, core->idempotency->table.secret, sizeof core->idempotency->table.secret);
    memcpy(core->rules->types.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->rules->gains.table.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->indexes->types.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->homes->types.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->homes->asked.table.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->calls->holding.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->calls->by_key.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->volatiles->cells.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    gs_instances_open(core);
    gs_digest_open(core);
    memcpy(core->bootstrap->staged.tree.key, core->digest->tree.key, sizeof core->bootstrap->staged.tree.key);
    memcpy(core->bootstrap->staged.states.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    core->bootstrap->rate = config->bootstrap_rate;
    *ret_core = core;
    return 0;
}

void gs_core_free(struct gs_core *core) {
    if (core == NULL) {
        return;
    }
    gs_modules_close(core);
    gs_update_clear(&core->later);
    free(core);
}

static int restore(struct gs_core *core, const struct gs_core_event *event) {
    if (event->restore.base != NULL) {
        gs_base_restore(core, event->restore.base, event->restore.position, event->restore.base_clock);
        return 0;
    }
    if (event->restore.staged != NULL) {
        return gs_staged_restore(core, event->restore.staged, event->restore.position);
    }
    if (event->restore.states != NULL) {
        return gs_checkpoint_read_states(core, event->restore.states, event->restore.state_count);
    }
    if (event->restore.is_journal) {
        return gs_checkpoint_read_journal(core, event->restore.journal, event->restore.first, event->restore.last,
                                          event->restore.bytes);
    }
    return gs_checkpoint_read(core, event->restore.low, event->restore.position, event->restore.bytes);
}

static int step_start(struct gs_core *core) {
    gs_expiry_start(core);
    int error = gs_core_start(core);
    if (error == 0) {
        gs_removal_time_start(core);
        gs_peer_lease_start(core);
        gs_catch_up_begin(core);
    }
    return error;
}

static int dispatch(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    switch (event->type) {
    case GS_CORE_RESTORE:
        return restore(core, event);
    case GS_CORE_KEPT:
        gs_keep_done(core, event->kept);
        return 0;
    case GS_CORE_REMEMBERED:
        gs_idempotency_handed_out(core, event->remembered);
        gs_keys_stored(core, event->remembered);
        return core->mode.recovering ? 0 : gs_bootstrap_tick(core, update);
    case GS_CORE_RECOVER:
        return gs_core_recover(core, event->record);
    case GS_CORE_NOTE:
        return gs_core_note(core, event->note.name, event->note.bytes);
    case GS_CORE_START:
        return step_start(core);
    case GS_CORE_COMMAND:
        return gs_commands_run_queue(core, event, update);
    case GS_CORE_PEER_UP:
        return gs_links_up(core, event, update);
    case GS_CORE_PEER_DOWN:
        gs_sync_peer_down(core, event->peer.peer, event->peer.replaced);
        return 0;
    case GS_CORE_MESSAGE:
        return gs_sync_message(core, event, update);
    case GS_CORE_STORED:
        return gs_group_stored(core, event->stored.commit, event->stored.error, update);
    case GS_CORE_STORE_AWAY:
        gs_away_begin(core, update);
        return 0;
    case GS_CORE_STORE_BACK:
        gs_away_end(core);
        return 0;
    case GS_CORE_STORE_LOST:
        core->mode.must_reload = true;
        return 0;
    case GS_CORE_LOG_READ:
        return gs_sync_log_read(core, event, update);
    case GS_CORE_REBUILT:
        return gs_compares_rebuilt(core, event, update);
    case GS_CORE_SHUT:
        core->waits->shut = core->waits->news = true;
        if (core->config.has_standbys) { /* a successor can continue the wait, so no final rejection is appropriate */
            gs_waits_fail(core, GS_LINE_REGIONS, GS_ESHUTDOWN, update);
        }
        return 0;
    case GS_CORE_LEAVE:
        gs_absent_save(core, update);
        gs_copies_save(core, update);
        return gs_members_leave(core, update);
    case GS_CORE_TRUNCATED:
        gs_truncate_done(core, event->truncated.error, event->truncated.result);
        return 0;
    case GS_CORE_LOADED:
        return gs_commands_loaded(core, event, update);
    case GS_CORE_STAGED:
        return gs_bootstrap_staged(core, event->staged);
    case GS_CORE_INSTALLED:
        return gs_bootstrap_installed(core, event->installed, update);
    case GS_CORE_HEALED:
        gs_damage_healed(core, event, update);
        return 0;
    case GS_CORE_TICK:
        return gs_modules_tick(core, update);
    }
    return GS_EINVAL;
}

/* Notes of this step. Our own incarnation is written down when it begins. */
static void hand_out_notes(struct gs_core *core, struct gs_update *update) {
    gs_core_note_self(core, update);
    for (uint32_t i = 0; i < core->later.note_count; i++) {
        gs_update_note(update, core->later.notes[i].name, &core->later.notes[i].bytes);
    }
    gs_update_clear(&core->later);
}

/* Memory is wrong: of what this step asks for, only the commands go back. */
static void withhold(struct gs_core *core, struct gs_update *update) {
    gs_group_fail_all(core, GS_ESHUTDOWN, update);
    gs_calls_answered(core, update);
    gs_timers_answered(core, update);
    struct gs_command **answers = update->answers;
    uint32_t count = update->answer_count;
    uint32_t capacity = update->answer_capacity;
    uint32_t queued_taken = update->queued_taken;
    update->answers = NULL;
    gs_update_clear(update);
    *update = (struct gs_update){
        .queued_taken = queued_taken,
        .answers = answers,
        .answer_count = count,
        .answer_capacity = capacity,
        .next_mono_ms = UINT64_MAX,
        .halt = true,
        .broken = core->mode.broken,
    };
    for (uint32_t i = 0; i < count; i++) {
        answers[i]->error = GS_ESHUTDOWN;
    }
}

/* True if the step may answer a list or a count, which must lack every aggregate that has expired. */
static bool may_list(const struct gs_core *core, const struct gs_core_event *event) {
    return core->waits->lines[GS_LINE_QUERY].count > 0 || core->waits->lines[GS_LINE_LOCAL].count > 0 ||
           (event->type == GS_CORE_COMMAND && event->command->kind == GS_COMMAND_LIST);
}

int gs_core_step(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    core->now_ms = event->now_ms;
    core->mono_ms = event->mono_ms;
    gs_detector_wake(core);
    gs_clocks_look(core);
    gs_volatile_expire(core, update);
    int error = gs_expiry_advance(core, may_list(core, event) ? UINT32_MAX : GS_EXPIRY_HIDE_PER_STEP);
    error = error != 0 ? error : dispatch(core, event, update);
    if (error == 0 && !core->mode.recovering) {
        gs_failure_step(core, update);
    }
    if (error == 0) {
        error = gs_closing_end_self(core);
    }
    if (error == 0 && !core->mode.recovering && !update->reload && !core->mode.must_reload && !core->mode.halted) {
        error = gs_expiry_declare_merge(core);
        if (error == 0) {
            gs_catch_up_step(core);
            gs_members_step(core, update);
            gs_paths_look(core, update);
        }
        error = error != 0 ? error : gs_jobs_step(core, update);
        error = error != 0 ? error : gs_commands_step(core, update);
        error = error != 0 ? error : gs_homes_serve(core, update);
        error = error != 0 ? error : gs_follow_step(core);
        if (error == 0) {
            gs_volatile_step(core, update);
            gs_indexes_step(core, update);
        }
        error = error != 0 ? error : gs_push_step(core, update);
        error = error != 0 ? error : gs_sync_feed(core, update);
        if (error == 0) {
            gs_paths_flush(core, update);
        }
    }
    if (error == 0 && !core->mode.recovering) {
        gs_erasures_step(core, update);
        error = gs_erasures_release(core, update);
        if (error == 0 && update->erased_count > 0) {
            gs_import_strip(core);
        }
    }
    gs_packing_step(core);
    error = error != 0 ? error : core->cells.packer.error;
    if (error == 0 && !core->mode.recovering && !update->reload && !core->mode.must_reload &&
        !core->decisions->must_cut && !core->left_behind->must_set_aside && !core->mode.halted &&
        !gs_lost_is_reloading(core)) {
        error = gs_draws_step(core, update);
        error = error != 0 ? error : gs_group_seal(core, update);
        error = error != 0 ? error : gs_keep_consider(core, update);
        if (error == 0 && update->keep != NULL) {
            gs_unchecked_save(core, update);
            gs_duplicates_save(core, update);
            gs_expiry_list_keep(core, update);
        }
        error = error != 0 ? error : gs_truncate_consider(core, update);
        error = error != 0 ? error : gs_compact_consider(core);
        if (error == 0) {
            gs_cold_step(core, update);
            gs_old_deps_step(core, update);
        }
    }
    if (error == 0 && !core->mode.recovering) {
        hand_out_notes(core, update);
    }
    if (error == 0) {
        gs_idempotency_hand_out(core, update);
    }
    gs_sync_count_sends(core, update);
    if (core->mode.halted) {
        gs_group_fail_all(core, GS_ESHUTDOWN, update);
        update->halt = true;
    }
    if (core->cells.names_changed) {
        core->cells.names_changed = false;
        gs_cells_forget_views(core);
        update->forget_views = true;
    }
    gs_update_take_reader_changes(update, &core->rules->reader_changes);
    bool cuts = core->decisions->must_cut && !core->log.in_flight;
    bool set_aside = error == 0 && core->left_behind->must_set_aside && !core->log.in_flight && !cuts;
    bool rebuilds = gs_lost_is_reloading(core) && !core->log.in_flight;
    if (error != 0 || core->mode.must_reload || cuts || set_aside || rebuilds) {
        /* The store completes a commit that it has. It never receives one that this step has begun. */
        const bool has_commit = core->log.in_flight && !update->has_commit;
        gs_away_abandon_commits(core, has_commit ? core->log.flight.number : 0, update);
        gs_group_fail_all(core, error != 0 ? error : GS_ESTORE, update);
        update->has_commit = false;
        update->reload = true;
        update->has_cut = cuts;
        update->cut = core->decisions->cut;
        if (update->has_cut) {
            gs_left_behind_find_unreplicated(core, &update->unreplicated);
        }
        update->set_aside = set_aside;
    }
    if (cuts && error == 0) {
        gs_decisions_keep(core, update);
    }
    if (cuts && error == 0 && gs_base_position(core) > 0) { /* a snapshot may replace the log */
        gs_expiry_list_save(core, update);
    }
    gs_calls_answered(core, update);
    gs_import_answered(core, update);
    gs_timers_answered(core, update);
    update->next_mono_ms = gs_modules_deadline(core);
    core->members->due_mono_ms = core->mode.recovering ? 0 : update->next_mono_ms;
    if (core->mode.broken == NULL && !core->mode.recovering &&
        ((error == 0 && !update->reload) || core->cells.packer.error != 0)) {
        core->mode.broken = gs_core_check(core, GS_CHECK_STEP);
    }
    if (core->mode.broken != NULL) {
        withhold(core, update);
    }
    core->waits->unanswered += event->type == GS_CORE_COMMAND ? 1 + update->queued_taken : 0;
    core->waits->unanswered -= update->answer_count;
    return error;
}

void gs_core_set_room(struct gs_core *core, size_t room, size_t spare) {
    core->cold->room = room;
    core->cold->spare = spare < room ? spare : room;
}

void gs_core_set_trust(struct gs_core *core, const struct gs_trust *trust) {
    core->config.trust = trust;
    core->members->trust_changed = true;
    core->members->look_mono_ms = 0;
}

const struct gs_vector *gs_core_applied(const struct gs_core *core) {
    return &core->origins.applied;
}

const struct gs_vector *gs_core_stored(const struct gs_core *core) {
    return &core->log.stored;
}

bool gs_core_origin_key(const struct gs_core *core, const gs_origin *origin, gs_public_key *ret_key) {
    const struct gs_origin_state *state = gs_registry_find(core, origin);
    if (state != NULL) {
        *ret_key = state->key;
    }
    return state != NULL;
}

bool gs_core_closed(const struct gs_core *core, const gs_origin *origin, uint64_t *ret_final) {
    const struct gs_closed *closed = gs_closing_find(core, origin);
    if (closed != NULL) {
        *ret_final = closed->final;
    }
    return closed != NULL;
}

int gs_core_stable(const struct gs_core *core, struct gs_vector *ret_vector) {
    return gs_stable_vector(core, ret_vector);
}

gs_origin gs_core_origin(const struct gs_core *core) {
    return core->origins.self->origin;
}

bool gs_core_is_draining(const struct gs_core *core) {
    return gs_drain_is_on(core);
}
