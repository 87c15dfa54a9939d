#include "node/core/commands.h"
#include "node/base/time_slice.h"
#include "node/core/actions/call.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/retire.h"
#include "node/core/cold/cold.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/metering.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/forks.h"
#include "node/core/home/home.h"
#include "node/core/identity/catch_up.h"
#include "node/core/index/indexes.h"
#include "node/core/jobs/jobs.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/rules/rules.h"
#include "node/core/show/show.h"
#include "node/core/state/ledger.h"
#include "node/core/storage.h"
#include "node/core/timers/timers.h"
#include "node/core/volatile/volatile.h"
#include "node/core/write/backlog.h"
#include "node/core/write/new_id.h"
#include "node/core/write/order.h"
#include "node/core/write/prefetch.h"
#include "node/core/write/write.h"

enum { STEP_EVENTS_MAX = 256 /* limits the events of the commands in one step, so that a commit can start */ };

static int begin_write(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    gs_write_begin(core, command);
    if (gs_write_is_retry(core, command)) {
        return gs_write_command(core, command, update);
    }
    if (command->request.write.only_replays) {
        const bool is_pending = gs_import_is_pending(core, command) || gs_calls_is_duplicate(core, command);
        if (!is_pending && command->request.write.replays_part) {
            return gs_write_command(core, command, update);
        }
        command->error = is_pending ? GS_EUNCERTAIN : GS_ENOTFOUND;
        return gs_update_answer(update, command);
    }
    if (gs_catch_up_admit(core, command) != 0) {
        command->error = GS_EBUSY;
        return gs_update_answer(update, command);
    }
    if (gs_metering_rejects(command)) {
        return gs_update_answer(update, command);
    }
    gs_new_id_choose(core, command);
    if (gs_volatile_is_all(core, command)) { /* a volatile write never waits, not even for the disk */
        return gs_metering_run(core, command, update, gs_volatile_command);
    }
    if (core->mode.store_away) {
        return gs_write_command(core, command, update); /* which rejects it, without a wait in the backlog */
    }
    if (core->backlog->count >= GS_CORE_COMMANDS_MAX || gs_idempotency_is_full(core, command)) {
        command->error = GS_EOVERLOADED;
        return gs_update_answer(update, command);
    }
    return core->backlog->count > 0 ? gs_backlog_push(core, command, update) : gs_write_command(core, command, update);
}

static int run_write(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    if (gs_write_order_rejects(command)) {
        return gs_update_answer(update, command);
    }
    int error = begin_write(core, command, update);
    if (error == 0) {
        gs_write_order_note(command);
    }
    return error;
}

int gs_commands_run(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    switch (command->kind) {
    case GS_COMMAND_WRITE:
        return run_write(core, command, update);
    case GS_COMMAND_READ:
        return gs_metering_rejects(command) ? gs_update_answer(update, command)
                                            : gs_metering_run(core, command, update, gs_read_command);
    case GS_COMMAND_STATUS:
        return gs_status_command(core, command, update);
    case GS_COMMAND_RETIRE:
        return gs_retire_command(core, command, update);
    case GS_COMMAND_CONFIRM_DISK:
        return gs_confirm_command(core, command, update);
    case GS_COMMAND_DRAIN:
        return gs_drain_command(core, command, update);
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
    case GS_COMMAND_TIMERS:
        return gs_timers_command(core, command, update);
    case GS_COMMAND_CONFLICTS:
        return gs_ledger_command(core, command, update);
    case GS_COMMAND_REWRITE:
        break;
    }
    command->error = GS_EUNSUPPORTED;
    return gs_update_answer(update, command);
}

/* False if the work at the end of the step must come before another command: a client waits for the update, the update
 * borrows keys that a write could free, or the last command has changed how commands are handled. */
static bool may_take_more(const struct gs_core *core, const struct gs_update *update) {
    return update->answer_count == 0 && update->publish_count == 0 && !update->reload && !core->mode.must_reload &&
           !core->mode.halted && !core->cells.names_changed && !core->decisions->must_cut &&
           !core->left_behind->must_set_aside && !gs_calls_are_paused(core);
}

int gs_commands_run_queue(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    bool writes = event->command->kind == GS_COMMAND_WRITE;
    uint64_t events = writes ? event->command->request.write.count : 0;
    gs_write_prefetch(core, event);
    int error = gs_commands_run(core, event->command, update);
    update->queued_taken = 0;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    while (error == 0 && writes && update->queued_taken < event->queued_count && may_take_more(core, update)) {
        struct gs_command *next = event->queued[update->queued_taken];
        if (next->kind != GS_COMMAND_WRITE || events + next->request.write.count > STEP_EVENTS_MAX ||
            !gs_time_slice_continues(&slice)) {
            break;
        }
        error = gs_closing_end_self(core);
        if (error != 0) {
            break;
        }
        events += next->request.write.count;
        update->queued_taken++;
        error = gs_commands_run(core, next, update);
    }
    return error;
}

/* Resumes a command that has waited for evicted states. */
static int resume(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    if (command->kind != GS_COMMAND_WRITE) {
        return gs_commands_run(core, command, update);
    }
    return gs_write_command(core, command, update);
}

/* Commands are resumed first, so that they do not wait behind the batches of peers. */
int gs_commands_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    int error = gs_cold_loaded(core, event, update);
    error = error != 0 ? error : gs_cold_resume(core, resume, update);
    error = error != 0 ? error : gs_homes_loaded(core, update);
    error = error == 0 && core->stats.held > 0 ? gs_held_retry(core) : error;
    return error == 0 && core->cold->batches_wait ? gs_causal_retry(core) : error;
}

int gs_commands_tick(struct gs_core *core, struct gs_update *update) {
    if (core->cold->retry_mono_ms == 0 || core->mono_ms < core->cold->retry_mono_ms) {
        return 0;
    }
    core->cold->retry_mono_ms = 0;
    core->cold->arrivals++;
    int error = gs_cold_resume(core, resume, update);
    return error != 0 ? error : gs_causal_retry(core);
}
