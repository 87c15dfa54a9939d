#include "node/core/commands.h"
#include "node/base/time_slice.h"
#include "node/core/actions/call.h"
#include "node/core/actions/revisions.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/retire.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/exchange/metering.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_import.h"
#include "node/core/forks/forks.h"
#include "node/core/home/home.h"
#include "node/core/index/indexes.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/congestion.h"
#include "node/core/log/group.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/rules/rules.h"
#include "node/core/show/show.h"
#include "node/core/state/ledger.h"
#include "node/core/state/packing.h"
#include "node/core/storage.h"
#include "node/core/timers/timers.h"
#include "node/core/write/prefetch.h"
#include "node/core/write/write.h"

enum { STEP_EVENTS_MAX = 256 /* limits the events of the commands in one step, so that a commit can start */ };

int gs_commands_run(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    gs_timing_lap(command->timing, GS_TIMING_QUEUE);
    if (command->deadline_mono_ms != 0 && core->mono_ms >= command->deadline_mono_ms) {
        command->error = gs_command_shed(command);
        gs_update_answer(update, command);
        return 0;
    }
    switch (command->kind) {
    case GS_COMMAND_WRITE:
        return gs_write_submit(core, command, update);
    case GS_COMMAND_READ:
        if (!gs_metering_rejects(command)) {
            return gs_metering_run(core, command, update, gs_read_command);
        }
        gs_update_answer(update, command);
        return 0;
    case GS_COMMAND_STATUS:
        gs_status_command(core, command, update);
        return 0;
    case GS_COMMAND_RETIRE:
        return gs_retire_command(core, command, update);
    case GS_COMMAND_CONFIRM_DISK:
        gs_confirm_command(core, command, update);
        return 0;
    case GS_COMMAND_DRAIN:
        return gs_drain_command(core, command, update);
    case GS_COMMAND_SUSPEND:
        return gs_suspend_command(core, command, update);
    case GS_COMMAND_QUARANTINE:
        gs_quarantine_command(core, command, update);
        return 0;
    case GS_COMMAND_LIST:
        gs_list_command(core, command, update);
        return 0;
    case GS_COMMAND_SYNC:
        gs_jobs_command(core, command, update);
        return 0;
    case GS_COMMAND_STABILITY:
        gs_stability_command(core, command, update);
        return 0;
    case GS_COMMAND_DIGEST:
        gs_digest_command(core, command, update);
        return 0;
    case GS_COMMAND_ORIGINS:
        gs_origins_command(core, command, update);
        return 0;
    case GS_COMMAND_HOME:
        gs_home_command(core, command, update);
        return 0;
    case GS_COMMAND_FORKS:
        gs_forks_command(core, command, update);
        return 0;
    case GS_COMMAND_CONTRADICTIONS:
        gs_contradictions_command(core, command, update);
        return 0;
    case GS_COMMAND_INDEXES:
        gs_indexes_command(core, command, update);
        return 0;
    case GS_COMMAND_TIMERS:
        gs_timers_command(core, command, update);
        return 0;
    case GS_COMMAND_BACKEND:
        gs_revisions_command(core, command, update);
        return 0;
    case GS_COMMAND_CONFLICTS:
        gs_ledger_command(core, command, update);
        return 0;
    }
    command->error = GS_EUNSUPPORTED;
    gs_update_answer(update, command);
    return 0;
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
        gs_packing_step(core); /* while the last command's aggregates are in the processor's cache */
        events += next->request.write.count;
        update->queued_taken++;
        error = gs_commands_run(core, next, update);
    }
    return error;
}

/* Takes a command that has waited. It starts over, unless a quick test shows that it would wait again. */
static int resume(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    const struct gs_wait *wait = &command->wait;
    if ((wait->reason == GS_WAIT_LOAD && wait->missing->aggregate == NULL && wait->missing->asked) ||
        (wait->reason == GS_WAIT_HOMES && gs_homes_are_as_before(core, command))) {
        gs_waits_add(core, command, update);
        return 0;
    }
    return wait->reason == GS_WAIT_NEWEST      ? gs_read_command(core, command, update)
           : command->kind == GS_COMMAND_WRITE ? gs_write_command(core, command, update)
                                               : gs_commands_run(core, command, update);
}

int gs_commands_step(struct gs_core *core, struct gs_update *update) {
    struct gs_waits *waits = core->waits;
    const bool is_due = waits->news || core->mono_ms >= gs_waits_due(waits, GS_LINE_REGIONS);
    waits->started_mono_ms = waits->started_mono_ms != 0 ? waits->started_mono_ms : core->mono_ms;
    gs_elsewhere_step(core, update);
    waits->news = false;
    return is_due ? gs_waits_retry(core, GS_LINE_REGIONS, resume, update) : 0;
}

/* Commands are resumed first, so that they do not wait behind the batches of peers. */
int gs_commands_loaded(struct gs_core *core, const struct gs_core_event *event, struct gs_update *update) {
    int error = gs_cold_loaded(core, event, update);
    error = error != 0 ? error : gs_waits_retry(core, GS_LINE_LOCAL, resume, update);
    error = error != 0 ? error : gs_homes_loaded(core, update);
    error = error == 0 && core->stats.held > 0 ? gs_held_retry(core) : error;
    return error == 0 && core->cold->batches_wait ? gs_causal_retry(core) : error;
}

int gs_commands_tick(struct gs_core *core, struct gs_update *update) {
    int error = gs_congestion_resumes(core) ? gs_backlog_drain(core, update) : 0;
    if (error != 0 || ((core->cold->retry_mono_ms == 0 || core->mono_ms < core->cold->retry_mono_ms) &&
                       core->mono_ms < gs_waits_due(core->waits, GS_LINE_LOCAL))) {
        return error;
    }
    core->cold->retry_mono_ms = 0;
    core->cold->arrivals++;
    error = gs_waits_retry(core, GS_LINE_LOCAL, resume, update);
    return error != 0 ? error : gs_causal_retry(core);
}

void gs_commands_abandon(struct gs_core *core, struct gs_update *update) {
    gs_group_fail_all(core, GS_ESHUTDOWN, update);
    gs_calls_answered(core, update);
    gs_import_answered(core, update);
    gs_timers_answered(core, update);
}
