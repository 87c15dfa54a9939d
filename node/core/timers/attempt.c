#include "node/core/timers/attempt.h"

#include "node/core/actions/call.h"
#include "node/core/actions/definitions.h"
#include "node/core/cold/cold.h"
#include "node/core/core.h"
#include "node/core/home/home.h"
#include "node/core/home/loans.h"
#include "node/core/peers/relay.h"
#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/show/show.h"
#include "node/core/timers/crashes.h"
#include "node/core/timers/dropped.h"
#include "node/core/timers/hooks.h"
#include "node/core/timers/pace.h"
#include "node/core/timers/private.h"
#include "node/core/timers/tickets.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"
#include "node/model/commands/call.h"

#include <globalstate/expiry.h>
#include <globalstate/timers.h>

#include <stdlib.h>
#include <string.h>

enum {
    PAUSE_MIN_MS = 1000,
    PAUSE_MAX_MS = 60 * 1000,
    ELSEWHERE_MS = 60 * 1000, /* a fallback: schedule.c notices when a home changes */
    EXPIRED_MS = 1000,        /* the aggregate is about to be deleted, unless the clock is corrected */
    CALLS_MAX = 8             /* each further call has read other aggregates than those that were caught up with */
};

/* Decides whether this node fires the aggregate's timers. The home record must be in memory. */
static bool fires_here(struct gs_core *core, const struct gs_cell *cell) {
    return gs_home_step_of(core, gs_cell_type(cell)) == GS_HOME_OWNED &&
           gs_home_is_here(core, gs_cell_type(cell), gs_cell_id(cell)) &&
           gs_loan_lender(core, gs_cell_type(cell), gs_cell_id(cell)) == NULL;
}

/* Ends the attempt. */
static void requeue(struct gs_core *core, struct gs_timer_attempt *attempt, enum gs_timer_queue_kind kind,
                    uint64_t due_ms) {
    struct gs_timer_entry *entry = attempt->entry;
    entry->attempt = NULL;
    attempt->entry = NULL;
    const uint64_t now_ms = gs_removal_time_ms(core);
    if (entry->due_ms > now_ms) { /* The clock was set back. */
        entry->due_ms = entry->at_ms > now_ms ? entry->at_ms : now_ms;
    }
    gs_timer_queue_put(&core->timers->queues[kind],
                       (struct gs_timer_slot){due_ms, gs_timer_entry_since_ms(entry), &entry->place});
}

/* A home that is on loan counts as away, because no region fires its timers. */
static bool is_home_away(struct gs_core *core, const struct gs_cell *cell) {
    if (gs_loan_lender(core, gs_cell_type(cell), gs_cell_id(cell)) != NULL) {
        return true;
    }
    const struct gs_origin_state *holder = NULL;
    if (gs_home_holder(core, gs_cell_type(cell), gs_cell_id(cell), &holder) != 0 || holder == NULL) {
        return false;
    }
    return !gs_relay_reaches(core, &holder->key);
}

/* If a reachable home does not fire the timer soon, its action presumably fails, and must not delay expiries here. */
static void leave_to_home(struct gs_core *core, struct gs_timer_attempt *attempt) {
    struct gs_timer_entry *entry = attempt->entry;
    struct gs_timer_ticket *ticket = entry->ticket;
    gs_loan_note_missed(core, gs_cell_type(entry->cell), gs_cell_id(entry->cell));
    if (is_home_away(core, entry->cell)) {
        const uint64_t now_ms = gs_removal_time_ms(core);
        const uint64_t late_ms = now_ms > entry->due_ms + PAUSE_MIN_MS ? now_ms - entry->due_ms : PAUSE_MIN_MS;
        const uint64_t again_mono_ms = core->mono_ms + (late_ms < ELSEWHERE_MS ? late_ms : ELSEWHERE_MS);
        ticket->expected_mono_ms = again_mono_ms + GS_TIMER_EXPECTED_MS;
        requeue(core, attempt, GS_TIMERS_ELSEWHERE, again_mono_ms);
        return;
    }
    if (core->mono_ms < ticket->expected_mono_ms) {
        requeue(core, attempt, GS_TIMERS_ELSEWHERE, ticket->expected_mono_ms);
        return;
    }
    gs_timer_queue_remove(&ticket->urgent);
    requeue(core, attempt, GS_TIMERS_ELSEWHERE, core->mono_ms + ELSEWHERE_MS);
}

static void fail(struct gs_core *core, struct gs_timer_attempt *attempt, int error, const char *detail) {
    struct gs_timer_entry *entry = attempt->entry;
    if (!attempt->is_outage) {
        gs_timer_ticket_drop(core, entry);
    }
    const uint32_t earlier = entry->failure != NULL ? entry->failure->count : 0;
    const size_t size = strlen(detail) + 1;
    struct gs_timer_failure *failure = realloc(entry->failure, sizeof *failure + size);
    failure->count = earlier + 1;
    failure->error = error;
    failure->awaits_deployment = attempt->awaits_deployment;
    memcpy(failure->detail, detail, size);
    entry->failure = failure;
    core->stats.timers_failed++;
    uint64_t pause_ms = PAUSE_MIN_MS;
    for (uint32_t i = 0; i < earlier && pause_ms < PAUSE_MAX_MS; i++) {
        pause_ms = 2 * pause_ms < PAUSE_MAX_MS ? 2 * pause_ms : PAUSE_MAX_MS;
    }
    requeue(core, attempt, GS_TIMERS_RETRYING, core->mono_ms + pause_ms);
}

static void load(struct gs_core *core, struct gs_timer_attempt *attempt, struct gs_cell *cell) {
    if (attempt->loading == cell && !cell->asked && cell->unreadable) {
        fail(core, attempt, GS_ESTORE, "the aggregate cannot be loaded from the store");
        return;
    }
    attempt->loading = cell;
    gs_cold_ask(core, cell);
}

/* Returns the attempt that owns the command, or NULL. */
static struct gs_timer_attempt *find_owner(const struct gs_timers *timers, const struct gs_command *command) {
    const uintptr_t offset = (uintptr_t)command->owner - (uintptr_t)timers->attempts;
    return offset < GS_TIMER_ATTEMPTS_MAX * sizeof *timers->attempts ? command->owner : NULL;
}

static struct gs_timer_command *find_command(struct gs_timer_attempt *attempt, const struct gs_command *command) {
    struct gs_timer_command *own = attempt->commands;
    while (own->command != command) {
        own++;
    }
    return own;
}

static void take_waits(struct gs_timers *timers, struct gs_update *update) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < update->wait_count; i++) {
        struct gs_timer_attempt *attempt = find_owner(timers, update->waits[i]);
        if (attempt == NULL) {
            update->waits[kept++] = update->waits[i];
            continue;
        }
        struct gs_timer_command *own = find_command(attempt, update->waits[i]);
        timers->waiting += own->has_waited ? 0 : 1;
        own->has_waited = true;
    }
    update->wait_count = kept;
}

static struct gs_command *add_command(struct gs_timer_attempt *attempt, enum gs_command_kind kind) {
    struct gs_command *command = gs_command_new(kind);
    command->owner = attempt;
    command->wait_ms = GS_HOME_WAIT_MS;
    command->waits_max = GS_WAITS_MAX;
    attempt->commands[attempt->command_count++] = (struct gs_timer_command){.command = command};
    return command;
}

static int call_action(struct gs_core *core, struct gs_timer_attempt *attempt, const struct gs_timer *timer,
                       struct gs_update *update) {
    if (attempt->calls++ == CALLS_MAX) {
        fail(core, attempt, GS_ECHECK, "the action writes nothing, and reads different aggregates in every run");
        return 0;
    }
    attempt->identity = gs_timer_identify(core, attempt->entry->entry.key, timer);
    const char *reason = gs_timer_crashes_reason(core, &attempt->identity);
    if (reason != NULL) {
        gs_problem_set(&attempt->problem, GS_ECHECK, "", "%s", reason);
        gs_actions_count(core, timer->action, GS_ECHECK, &attempt->problem, 0);
        fail(core, attempt, GS_ECHECK, reason);
        return 0;
    }
    struct gs_command *command = add_command(attempt, GS_COMMAND_WRITE);
    gs_timer_call_fill(command, timer);
    attempt->write = &command->request.write.call->write;
    gs_timer_begin_charge(attempt, command);
    gs_write_begin(core, command);
    attempt->may_wait = core->timers->waiting < GS_TIMER_WAITING_MAX;
    if (!attempt->may_wait) {
        command->progress.write.until_mono_ms = command->progress.write.home_until_mono_ms = 0;
    }
    const int error = gs_write_command(core, command, update);
    take_waits(core->timers, update);
    return error;
}

/* Reads the newest states of the next few aggregates, which waits for the events of their homes. */
static int catch_up(struct gs_core *core, struct gs_timer_attempt *attempt, struct gs_update *update) {
    static const struct gs_slice hidden = {(const uint8_t *)GS_EXPIRY_NAME, sizeof GS_EXPIRY_NAME - 1};
    static const struct gs_path no_path = {1, &hidden}; /* selects no field, so the state is not rendered */
    if (attempt->reads_started == 0 && core->timers->waiting >= GS_TIMER_WAITING_MAX) {
        requeue(core, attempt, GS_TIMERS_RETRYING, core->mono_ms);
        return 0;
    }
    int error = 0;
    while (error == 0 && attempt->reads_started < attempt->read_count &&
           attempt->command_count < GS_TIMER_COMMANDS_MAX) {
        struct gs_command *command = add_command(attempt, GS_COMMAND_READ);
        command->request.read = (struct gs_read_request){
            .keys = &attempt->reads[attempt->reads_started++], .count = 1, .fields = {&no_path, 1}, .newest = true};
        error = gs_read_command(core, command, update);
    }
    attempt->phase = attempt->reads_started < attempt->read_count ? GS_TIMER_CATCH_UP : GS_TIMER_CALL;
    take_waits(core->timers, update);
    return error;
}

static int skip(struct gs_core *core, struct gs_timer_attempt *attempt, const struct gs_timer *timer,
                struct gs_slice reason) {
    struct gs_arena arena = {0};
    struct gs_buffer record = {0};
    gs_timer_write_skipped(timer, reason, &record);
    struct gs_op removal;
    const struct gs_write_change change = {.aggregate_type = gs_cell_type(attempt->entry->cell),
                                           .aggregate_id = gs_cell_id(attempt->entry->cell),
                                           .ops = &removal,
                                           .op_count = 1};
    const struct gs_write write = {.event_type =
                                       gs_slice_make(GS_TIMER_SKIPPED_EVENT_TYPE, strlen(GS_TIMER_SKIPPED_EVENT_TYPE)),
                                   .actor = gs_slice_make(GS_TIMER_ACTOR, strlen(GS_TIMER_ACTOR)),
                                   .detached = gs_slice_make(record.bytes, record.length),
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    gs_timer_make_unset(gs_timer_entry_key(attempt->entry), &arena, &removal);
    int error = gs_write_own(core, &write);
    gs_arena_close(&arena);
    gs_buffer_close(&record);
    if (error == 0) {
        core->stats.timers_skipped++;
        gs_timer_crashes_reset(core, &attempt->identity);
    }
    if (error == GS_EINVAL) {
        fail(core, attempt, error, "the aggregate does not accept the removal of the timer");
        return 0;
    }
    return error == GS_EBUSY ? 0 : error;
}

static void await_time(struct gs_core *core, struct gs_timer_attempt *attempt) {
    gs_timer_ticket_drop(core, attempt->entry);
    requeue(core, attempt, GS_TIMERS_UPCOMING, attempt->entry->at_ms);
}

/* Continues in the home, with the aggregate in memory. */
static int fire(struct gs_core *core, struct gs_timer_attempt *attempt, struct gs_update *update) {
    struct gs_timer_entry *entry = attempt->entry;
    struct gs_timer timer;
    if (!gs_aggregate_timer(entry->cell->aggregate, gs_timer_entry_key(entry), &timer)) {
        gs_timers_follow(core, entry->cell, NULL); /* a faulty peer has removed it in another way */
        return 0;
    }
    if (gs_timer_is_erased(core, entry->cell, &timer)) {
        timer.player = (struct gs_slice){0};
        return skip(core, attempt, &timer, gs_slice_make("erased", strlen("erased")));
    }
    entry->may_be_erased = false;
    if (entry->at_ms > gs_removal_time_ms(core)) {
        await_time(core, attempt);
        return 0;
    }
    if (core->timers->is_off) {
        requeue(core, attempt, GS_TIMERS_RETRYING, core->mono_ms + PAUSE_MAX_MS);
        return 0;
    }
    if (entry->cell->expired && !gs_timer_precedes_expiry(entry, entry->cell)) {
        gs_timer_ticket_drop(core, entry);
        requeue(core, attempt, GS_TIMERS_RETRYING, core->mono_ms + EXPIRED_MS);
        return 0;
    }
    if (attempt->phase != GS_TIMER_CALL) {
        return attempt->phase == GS_TIMER_SKIP ? skip(core, attempt, &timer, attempt->reason)
                                               : catch_up(core, attempt, update);
    }
    if (gs_timer_ticket_is_behind(core, entry)) {
        entry->ticket->is_behind = true;
        requeue(core, attempt, GS_TIMERS_ELSEWHERE, core->mono_ms + ELSEWHERE_MS);
        return 0;
    }
    if (attempt->calls == 0 && gs_timer_queue_due_ms(&core->timers->queues[GS_TIMERS_UPCOMING]) < entry->at_ms) {
        requeue(core, attempt, GS_TIMERS_IMMEDIATE, core->mono_ms + GS_TIMER_DELAY_MIN_MS);
        return 0; /* it has no ticket yet */
    }
    return call_action(core, attempt, &timer, update);
}

int gs_timer_attempt_advance(struct gs_core *core, struct gs_timer_attempt *attempt, struct gs_update *update) {
    struct gs_cell *cell = attempt->entry->cell;
    if (attempt->phase == GS_TIMER_FAIL) {
        fail(core, attempt, attempt->problem.code, attempt->problem.detail);
        return 0;
    }
    if (attempt->phase == GS_TIMER_DEFER) {
        requeue(core, attempt, GS_TIMERS_RETRYING, core->mono_ms);
        return 0;
    }
    if (attempt->entry->at_ms > gs_removal_time_ms(core) && !attempt->entry->may_be_erased) { /* the clock went back */
        await_time(core, attempt);
        return 0;
    }
    const struct gs_home_type *homes = gs_home_type_find(core, gs_cell_type(cell));
    if (homes == NULL || !homes->wanted) {
        attempt->awaits_deployment = true;
        fail(core, attempt, GS_EINVAL, "the aggregate's type no longer has \"writes\":\"home\" in its schema");
        return 0;
    }
    struct gs_cell *record = gs_home_record(core, gs_cell_type(cell), gs_cell_id(cell));
    if (record != NULL && record->aggregate == NULL) {
        load(core, attempt, record);
        return 0;
    }
    if (!fires_here(core, cell)) {
        leave_to_home(core, attempt);
        return 0;
    }
    if (core->timers->is_off && !attempt->entry->may_be_erased) { /* it keeps its ticket, and needs no state */
        requeue(core, attempt, GS_TIMERS_RETRYING, core->mono_ms + PAUSE_MAX_MS);
        return 0;
    }
    if (cell->aggregate != NULL) {
        return fire(core, attempt, update);
    }
    load(core, attempt, cell);
    return 0;
}

static void note_failure(struct gs_timer_attempt *attempt, int error, const struct gs_problem *problem) {
    attempt->phase = GS_TIMER_FAIL;
    attempt->is_outage = !gs_actions_is_failure(error) && error != GS_ENOTFOUND && error != GS_EINVAL &&
                         error != GS_EBOUND && error != GS_EERASED;
    gs_problem_set(&attempt->problem, error, "", "%s",
                   problem->code == error ? problem->detail : gs_error_message(error));
}

static void note_reason(struct gs_timer_attempt *attempt, int error, struct gs_slice reason) {
    const void *copy = reason.length > 0 ? gs_arena_copy(&attempt->arena, reason.bytes, reason.length) : NULL;
    const char *fallback = error != 0 ? gs_error_name(error) : "unchanged";
    attempt->reason = copy != NULL ? gs_slice_make(copy, reason.length) : gs_slice_make(fallback, strlen(fallback));
}

static void note_result(struct gs_core *core, struct gs_timer_attempt *attempt, const struct gs_command *command) {
    const struct gs_write_result *result = command->result.write.items;
    if (result->error == GS_EGUARD || (result->error == 0 && result->unchanged)) {
        note_reason(attempt, result->error, command->request.write.call->reason);
        attempt->phase = attempt->reads_started < attempt->read_count ? GS_TIMER_CATCH_UP : GS_TIMER_SKIP;
    } else if (result->error == 0) {
        core->stats.timers_fired++;
        gs_timer_crashes_reset(core, &attempt->identity);
    } else if (result->error == GS_EBUSY || result->error == GS_EDRAINING ||
               (!attempt->may_wait && (result->error == GS_EHOME || result->is_unreachable))) {
        attempt->phase = GS_TIMER_DEFER;
    } else {
        struct gs_problem located;
        note_failure(attempt, result->error, gs_call_locate_problem(result, &located));
        attempt->is_outage = attempt->is_outage || result->is_unreachable;
    }
}

void gs_timers_answered(struct gs_core *core, struct gs_update *update) {
    struct gs_timers *timers = core->timers;
    if (timers->oldest == NULL) {
        return;
    }
    take_waits(timers, update);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < update->answer_count; i++) {
        struct gs_command *command = update->answers[i];
        struct gs_timer_attempt *attempt = find_owner(timers, command);
        if (attempt == NULL) {
            update->answers[kept++] = command;
            continue;
        }
        if (command->error != 0) {
            note_failure(attempt, command->error, &command->problem);
        } else if (command->kind == GS_COMMAND_WRITE) {
            note_result(core, attempt, command);
        }
        if (command->kind == GS_COMMAND_WRITE) {
            gs_timer_charge(core, attempt, command);
            attempt->write = NULL;
        }
        struct gs_timer_command *own = find_command(attempt, command);
        timers->waiting -= own->has_waited ? 1 : 0;
        *own = attempt->commands[--attempt->command_count];
        gs_command_free(command);
        timers->advance_mono_ms = core->mono_ms;
    }
    update->answer_count = kept;
}

void gs_timer_attempt_close(struct gs_timer_attempt *attempt) {
    while (attempt->command_count > 0) {
        gs_command_free(attempt->commands[--attempt->command_count].command);
    }
    gs_arena_close(&attempt->arena);
}
