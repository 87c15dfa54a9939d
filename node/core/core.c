#include "node/core/core.h"
#include "node/base/order.h"
#include "node/base/rng.h"
#include "node/core/check.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/retire.h"
#include "node/core/compare/compare.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/fork_point.h"
#include "node/core/forks/forks.h"
#include "node/core/home/home.h"
#include "node/core/identity/instances.h"
#include "node/core/identity/start.h"
#include "node/core/jobs/damage_wait.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/away.h"
#include "node/core/log/base.h"
#include "node/core/log/checkpoint.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/log/truncate.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/credit.h"
#include "node/core/peers/forms.h"
#include "node/core/peers/members.h"
#include "node/core/peers/removal_time.h"
#include "node/core/peers/sync.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/recover.h"
#include "node/core/replica.h"
#include "node/core/show/show.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/snapshot/staged.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/expiry.h"
#include "node/core/state/expiry_races.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/backlog.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"

#include <stdlib.h>
#include <string.h>

enum {
    SPEND_LOOK_MS = 20, /* between two looks for rights that deleted counters have left, if there are more */
    JOB_LOOK_MS = 250   /* a sync job that runs is looked after this often at least */
};

int gs_core_new(const struct gs_core_config *config, struct gs_core **ret_core) {
    if (gs_trust_find_key(config->trust, &config->keys.public_key) == NULL) {
        return GS_EUNTRUSTED;
    }
    struct gs_core *core = calloc(1, sizeof *core);
    if (core == NULL) {
        return GS_ENOMEM;
    }
    core->cells.empty = gs_aggregate_new(NULL);
    if (core->cells.empty == NULL) {
        free(core);
        return GS_ENOMEM;
    }
    core->config = *config;
    gs_keep_policy_fill(&core->config.keep);
    core->now_ms = config->now_ms;
    core->mode.recovering = true;
    core->cold.room = core->cold.spare = SIZE_MAX;
    core->log.open.number = 1;
    gs_rng_init(&core->rng, config->seed);
    gs_rng_bytes(&core->rng, core->cells.table.secret, sizeof core->cells.table.secret);
    gs_rng_bytes(&core->rng, core->idempotency.table.secret, sizeof core->idempotency.table.secret);
    memcpy(core->rules.types.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->rules.gains.table.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->indexes.types.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->homes.types.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->homes.asked.table.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    memcpy(core->volatiles.cells.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    gs_instances_open(core);
    gs_digest_open(core);
    memcpy(core->bootstrap.staged.tree.key, core->digest.tree.key, sizeof core->bootstrap.staged.tree.key);
    memcpy(core->bootstrap.staged.cells.secret, core->cells.table.secret, sizeof core->cells.table.secret);
    core->bootstrap.rate = config->bootstrap_rate;
    *ret_core = core;
    return 0;
}

void gs_core_free(struct gs_core *core) {
    if (core == NULL) {
        return;
    }
    while (core->peers.count > 0) {
        gs_sync_peer_down(core, core->peers.list[0].id, false);
    }
    gs_group_close(&core->log.open);
    gs_group_close(&core->log.flight);
    gs_batch_writer_close(&core->log.writer);
    gs_idempotency_close(core);
    gs_fork_search_close(core);
    gs_decisions_close(core);
    gs_import_close(core);
    gs_jobs_close(core);
    gs_members_close(core);
    gs_compares_close(core);
    gs_bootstrap_close(core);
    gs_digest_close(core);
    gs_waits_close(core);
    gs_homes_close(core);
    gs_order_close(&core->cells.listed);
    gs_rules_close(core);
    gs_judging_close(&core->rules.judging);
    gs_indexes_close(core);
    gs_volatile_close(core);
    gs_expiry_close(core);
    gs_cold_close(core);
    gs_cells_free(&core->cells.table);
    gs_arena_close(&core->cells.restored);
    gs_ledger_close(&core->ledger);
    gs_held_close(core);
    gs_registry_close(core);
    gs_closing_close(&core->closings);
    gs_spend_close(core);
    gs_update_clear(&core->later);
    gs_vector_close(&core->origins.applied);
    gs_vector_close(&core->log.stored);
    gs_vector_close(&core->sync.young);
    gs_vector_close(&core->sync.aged);
    gs_vector_close(&core->base.vector);
    gs_aggregate_free(core->cells.empty);
    free(core->backlog.ring);
    free(core);
}

static int step_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    switch (command->kind) {
    case GS_COMMAND_WRITE:
        gs_write_begin(core, command);
        if (gs_volatile_is_all(core, command)) { /* it waits for nothing, and no disk */
            return gs_volatile_command(core, command, update);
        }
        if (core->mode.store_away) {
            return gs_away_answer(command, update);
        }
        if (core->backlog.count >= GS_CORE_COMMANDS_MAX) {
            command->error = GS_EOVERLOADED;
            return gs_update_answer(update, command);
        }
        return core->backlog.count > 0 ? gs_backlog_push(core, command, update)
                                       : gs_write_command(core, command, update);
    case GS_COMMAND_READ:
        return gs_read_command(core, command, update);
    case GS_COMMAND_STATUS:
        return gs_status_command(core, command, update);
    case GS_COMMAND_RETIRE:
        return gs_retire_command(core, command, update);
    case GS_COMMAND_CONFIRM_DISK:
        return gs_confirm_command(core, command, update);
    case GS_COMMAND_QUARANTINE:
        return gs_quarantine_command(core, command, update);
    case GS_COMMAND_LIST:
        return gs_list_command(core, command, update);
    case GS_COMMAND_SYNC:
        return gs_jobs_command(core, command, update);
    case GS_COMMAND_STABILITY:
        return gs_stability_command(core, command, update);
    case GS_COMMAND_DIGEST:
        return gs_digest_command(core, command, update);
    case GS_COMMAND_ORIGINS:
        return gs_origins_command(core, command, update);
    case GS_COMMAND_HOME:
        return gs_home_command(core, command, update);
    case GS_COMMAND_FORKS:
        return gs_forks_command(core, command, update);
    case GS_COMMAND_CONTRADICTIONS:
        return gs_contradictions_command(core, command, update);
    case GS_COMMAND_INDEXES:
        return gs_indexes_command(core, command, update);
    case GS_COMMAND_CONFLICTS:
        return gs_ledger_command(core, command, update);
    case GS_COMMAND_REWRITE:
        break;
    }
    command->error = GS_EUNSUPPORTED;
    return gs_update_answer(update, command);
}

/* A command that has waited for states which were not in memory. */
static int go_on(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    if (command->kind != GS_COMMAND_WRITE) {
        return step_command(core, command, update);
    }
    return core->mode.store_away ? gs_away_answer(command, update) : gs_write_command(core, command, update);
}

/* Commands first, so that none of them waits behind what others have written. */
static int step_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    int error = gs_cold_loaded(core, event, update);
    error = error != 0 ? error : gs_cold_go_on(core, go_on, update);
    error = error != 0 ? error : gs_homes_loaded(core, update);
    error = error == 0 && core->stats.held > 0 ? gs_held_retry(core) : error;
    return error == 0 && core->cold.batches_wait ? gs_causal_look_again(core) : error;
}

/* A node that only receives says so now and then, so that others know what it has applied. */
static int write_ack(struct gs_core *core) {
    if (core->left_behind.is_stale) {
        core->ack.mono_ms = core->mono_ms + core->config.ack_interval_ms;
        return 0;
    }
    bool due = core->ack.due && core->mono_ms >= core->ack.mono_ms;
    if (!due || core->mode.retired || gs_clocks_are_off(core) || core->mode.waiting_for_peers ||
        core->log.writer.count > 0) {
        return 0;
    }
    static const char type[] = GS_ACK_EVENT_TYPE;
    struct gs_event event = {
        .seq = core->log.writer.first_seq,
        .clock = gs_hlc_next(core->clocks.hlc, core->now_ms),
        .event_type = gs_slice_make(type, sizeof type - 1),
    };
    int error = gs_batch_writer_add(&core->log.writer, &event);
    if (error == 0) {
        core->clocks.hlc = event.clock;
        core->ack.due = false;
    }
    return error;
}

static int step_tick(struct gs_core *core, struct gs_update *update) {
    gs_idempotency_expire(core);
    int error = gs_credit_tick(core, update);
    error = error != 0 ? error : gs_sync_tick(core, update);
    if (error == 0) {
        error = gs_start_consider(core, update);
    }
    if (error == 0 && core->stats.held > 0) {
        error = gs_held_retry(core);
    }
    if (error == 0 && core->stats.forks > 0) {
        error = gs_forks_read(core, update);
        error = error != 0 ? error : gs_fork_search_tick(core, update);
    }
    if (error == 0 && core->decisions.count > 0) {
        error = gs_decisions_tick(core, update);
    }
    if (error == 0) {
        error = gs_import_tick(core, update);
    }
    if (error == 0) {
        gs_scrub_tick(core);
        error = gs_digest_tick(core);
    }
    if (error == 0) {
        error = gs_damage_tick(core, update);
    }
    if (error == 0) {
        error = gs_bootstrap_tick(core, update);
    }
    if (error == 0) {
        error = gs_compares_tick(core, update);
    }
    if (error == 0) {
        error = gs_closing_tick(core);
    }
    if (error == 0) {
        error = gs_spend_tick(core);
    }
    if (error == 0) {
        error = gs_expiry_tick(core);
    }
    if (error == 0 && core->cold.retry_mono_ms != 0 && core->mono_ms >= core->cold.retry_mono_ms) {
        core->cold.retry_mono_ms = 0;
        core->cold.arrivals++;
        error = gs_cold_go_on(core, go_on, update);
        error = error != 0 ? error : gs_causal_look_again(core);
    }
    if (error == 0) {
        error = gs_clocks_tick(core);
    }
    if (error == 0) {
        error = gs_forms_tick(core);
    }
    if (error == 0) {
        error = gs_keepers_tick(core);
    }
    if (error == 0) {
        error = gs_homes_tick(core);
    }
    error = error != 0 ? error : gs_left_behind_consider(core);
    return error != 0 ? error : write_ack(core);
}

static int restore(struct gs_core *core, const struct gs_core_event *event) {
    if (event->restore.base != NULL) {
        return gs_base_restore(core, event->restore.base, event->restore.position);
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
        return 0;
    case GS_CORE_RECOVER:
        return gs_core_recover(core, event->record);
    case GS_CORE_NOTE:
        return gs_core_note(core, event->note.name, event->note.bytes);
    case GS_CORE_START:
        return step_start(core);
    case GS_CORE_COMMAND:
        return step_command(core, event->command, update);
    case GS_CORE_PEER_UP:
        return gs_sync_peer_up(core, event, update);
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
    case GS_CORE_LOG_READ:
        return gs_sync_log_read(core, event, update);
    case GS_CORE_REBUILT:
        return gs_compares_rebuilt(core, event, update);
    case GS_CORE_SHUT:
        core->waits.shut = core->waits.news = true;
        return 0;
    case GS_CORE_LEAVE:
        gs_indexes_fail_all(core, GS_ESHUTDOWN, update);
        gs_cold_fail_all(core, GS_ESHUTDOWN, update); /* nobody loads for them any more */
        return gs_members_leave(core, update);
    case GS_CORE_TRUNCATED:
        return gs_truncate_done(core, event->truncated.error, event->truncated.result);
    case GS_CORE_LOADED:
        return step_loaded(core, event, update);
    case GS_CORE_STAGED:
        return gs_bootstrap_staged(core, event->staged);
    case GS_CORE_INSTALLED:
        return gs_bootstrap_installed(core, event->installed, update);
    case GS_CORE_HEALED:
        return gs_damage_healed(core, event, update);
    case GS_CORE_TICK:
        return step_tick(core, update);
    }
    return GS_EINVAL;
}

/* The earliest of everything that time brings: pings, vectors, acknowledgements, the end of the wait for peers. */
static uint64_t next_deadline(const struct gs_core *core) {
    uint64_t next = core->sync.exchange_mono_ms;
    if (core->ack.due && core->ack.mono_ms < next) {
        next = core->ack.mono_ms;
    }
    if (core->mode.waiting_for_peers && core->start.deadline_mono_ms < next) {
        next = core->start.deadline_mono_ms;
    }
    if (core->mode.waiting_for_peers && core->clocks.wait_until_mono_ms > core->mono_ms &&
        core->clocks.wait_until_mono_ms < next) {
        next = core->clocks.wait_until_mono_ms;
    }
    if (core->peers.count > 0 && core->sync.ping_mono_ms < next) {
        next = core->sync.ping_mono_ms;
    }
    uint64_t waits = gs_waits_deadline(core);
    next = waits < next ? waits : next;
    uint64_t homes = gs_homes_deadline(core);
    next = homes < next ? homes : next;
    uint64_t late = gs_late_deadline(core);
    next = late < next ? late : next;
    uint64_t keep = gs_keep_deadline(core);
    next = keep < next ? keep : next;
    uint64_t members = gs_members_deadline(core);
    next = members < next ? members : next;
    uint64_t truncation = gs_truncate_deadline(core);
    next = truncation < next ? truncation : next;
    uint64_t volatiles = gs_volatile_deadline(core);
    next = volatiles < next ? volatiles : next;
    uint64_t expiry = gs_expiry_deadline(core);
    next = expiry < next ? expiry : next;
    uint64_t cold = gs_cold_deadline(core);
    next = cold < next ? cold : next;
    uint64_t indexes = gs_indexes_deadline(core);
    next = indexes < next ? indexes : next;
    uint64_t digest = gs_digest_deadline(core);
    next = digest < next ? digest : next;
    uint64_t compaction = gs_compact_deadline(core);
    next = compaction < next ? compaction : next;
    if (core->spend.notes != NULL && !core->mode.store_away && !core->mode.retired &&
        next > core->mono_ms + SPEND_LOOK_MS) {
        next = core->mono_ms + SPEND_LOOK_MS;
    }
    if (core->bootstrap.active && next > core->mono_ms + 50) {
        next = core->mono_ms + 50;
    }
    if (gs_scrub_busy(core) || core->closings.is_looking) {
        next = core->mono_ms + 1;
    } else if (core->jobs.active > 0 && next > core->mono_ms + JOB_LOOK_MS) {
        next = core->mono_ms + JOB_LOOK_MS;
    }
    return next > core->mono_ms ? next : core->mono_ms + 1;
}

/* Notes of this step. Our own incarnation is written down when it begins. */
static int hand_out_notes(struct gs_core *core, struct gs_update *update) {
    int error = gs_core_note_self(core, update);
    for (uint32_t i = 0; error == 0 && i < core->later.note_count; i++) {
        error = gs_update_note(update, core->later.notes[i].name, &core->later.notes[i].bytes);
    }
    gs_update_clear(&core->later);
    return error;
}

/* Memory is wrong: of what this step asks for, only the commands go back. */
static void withhold(struct gs_core *core, struct gs_update *update) {
    gs_group_fail_all(core, GS_ESHUTDOWN, update);
    struct gs_command **answers = update->answers;
    uint32_t count = update->answer_count;
    uint32_t capacity = update->answer_capacity;
    update->answers = NULL;
    gs_update_clear(update);
    *update = (struct gs_update){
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
    return core->indexes.oldest != NULL || core->cold.wait_count > 0 ||
           (event->type == GS_CORE_COMMAND && event->command->kind == GS_COMMAND_LIST);
}

int gs_core_step(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    core->now_ms = event->now_ms;
    core->mono_ms = event->mono_ms;
    gs_detector_wake(core);
    gs_clocks_look(core);
    int error = gs_volatile_expire(core, update);
    error = error != 0 ? error : gs_expiry_advance(core, may_list(core, event) ? UINT32_MAX : GS_EXPIRY_HIDE_PER_STEP);
    error = error != 0 ? error : dispatch(core, event, update);
    if (error == 0) {
        error = gs_closing_end_self(core);
    }
    if (error == 0 && !core->mode.recovering && !update->reload && !core->mode.must_reload && !core->mode.halted) {
        error = gs_tombstones_step(core);
        error = error != 0 ? error : gs_members_step(core, update);
        error = error != 0 ? error : gs_jobs_step(core, update);
        error = error != 0 ? error : gs_waits_step(core, update);
        error = error != 0 ? error : gs_homes_serve(core);
        error = error != 0 ? error : gs_volatile_step(core, update);
        error = error != 0 ? error : gs_indexes_step(core, update);
    }
    if (error == 0 && !core->mode.recovering && !update->reload && !core->mode.must_reload &&
        !core->decisions.must_cut && !core->left_behind.must_set_aside && !core->mode.halted) {
        error = gs_group_seal(core, update);
        error = error != 0 ? error : gs_keep_consider(core, update);
        error = error != 0 ? error : gs_truncate_consider(core, update);
        error = error != 0 ? error : gs_compact_consider(core);
        error = error != 0 ? error : gs_cold_step(core, update);
    }
    if (error == 0 && !core->mode.recovering) {
        error = hand_out_notes(core, update);
    }
    error = error != 0 ? error : gs_idempotency_hand_out(core, update);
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
    bool cuts = core->decisions.must_cut && !core->log.in_flight;
    bool set_aside = error == 0 && core->left_behind.must_set_aside && !core->log.in_flight && !cuts;
    if (error != 0 || core->mode.must_reload || cuts || set_aside) {
        gs_group_fail_all(core, error != 0 ? error : GS_ESTORE, update);
        update->has_commit = false;
        update->reload = true;
        update->has_cut = cuts;
        update->cut = core->decisions.cut;
        update->set_aside = set_aside;
    }
    if (cuts && error == 0) {
        error = gs_decisions_keep(core, update);
    }
    int failed = gs_import_answered(core, update);
    error = error != 0 ? error : failed;
    update->next_mono_ms = next_deadline(core);
    core->members.due_mono_ms = core->mode.recovering ? 0 : update->next_mono_ms;
    if (core->mode.broken == NULL && error == 0 && !core->mode.recovering && !update->reload) {
        core->mode.broken = gs_core_check(core, GS_CHECK_STEP);
    }
    if (core->mode.broken != NULL) {
        withhold(core, update);
    }
    return error;
}

void gs_core_set_room(struct gs_core *core, size_t room, size_t spare) {
    core->cold.room = room;
    core->cold.spare = spare < room ? spare : room;
}

void gs_core_set_trust(struct gs_core *core, const struct gs_trust *trust) {
    core->config.trust = trust;
    core->members.trust_changed = true;
    core->members.look_mono_ms = 0;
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
