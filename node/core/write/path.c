/* The path of every write command: single writes, batches, calls of actions, and timers. Start at the table `phases`,
 * and see README.md. A gate only returns an outcome; `conclude` queues the command or responds to it. */
#include "node/base/time_slice.h"
#include "node/core/actions/call.h"
#include "node/core/actions/draws.h"
#include "node/core/closing/failover.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/suspension.h"
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/metering.h"
#include "node/core/exchange/update.h"
#include "node/core/forks/fork_import.h"
#include "node/core/home/home.h"
#include "node/core/identity/catch_up.h"
#include "node/core/log/congestion.h"
#include "node/core/lost/repeat.h"
#include "node/core/merge/merge.h"
#include "node/core/peers/clocks.h"
#include "node/core/rules/access.h"
#include "node/core/rules/checks.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/expiry.h"
#include "node/core/state/idempotency.h"
#include "node/core/timers/crashes.h"
#include "node/core/turns/turns.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/deadlines.h"
#include "node/core/waits/waits.h"
#include "node/core/write/new_id.h"
#include "node/core/write/order.h"
#include "node/core/write/results.h"
#include "node/core/write/write.h"
#include "node/core/write/write_expired.h"

enum { EXPIRY_RETRY_MS = 5, EXPIRY_BACKOFF_MS = 3000, GATES_MAX = 12 };

enum phase { START, ARRIVE, ADMIT, CALL, PREPARE, REHEARSE, APPLY, FINISH, REPLAY };

/* Further outcomes (enum gs_gate), which continue the attempt in another phase. */
enum { TO_ADMIT = GS_GATE_DONE + 1, TO_CALL, TO_REPLAY };

/* One pass of a command through the phases. What must outlast a wait is in gs_write_progress. */
struct attempt {
    struct gs_update *update;
    enum phase phase;
    uint32_t first, end; /* in REHEARSE and APPLY, the gates decide about the writes in [first, end) */
    bool needs_run;      /* the command is a call whose function has not run in this attempt */
    int replay_error;    /* in REPLAY, the error of the writes whose keys are unknown */
    struct gs_time_slice slice;
};

static bool has_begun(const struct gs_command *command) {
    return command->progress.write.next > 0 || command->progress.write.in_parts;
}

static bool is_retry(const struct gs_core *core, const struct gs_command *command) {
    bool all_known = command->request.write.count > 0 && !has_begun(command);
    for (uint32_t i = 0; all_known && i < command->request.write.count; i++) {
        all_known = gs_idempotency_known(core, command, i) != NULL;
    }
    return all_known;
}

static bool is_rehearsed(const struct gs_command *command) {
    return command->request.write.atomic && command->request.write.count > 1;
}

/* A commit counts as full at half of its bytes, so that every admitted request fits. */
static bool is_full(const struct gs_core *core, uint32_t writes) {
    return core->log.writer.count + writes > GS_BATCH_EVENTS_MAX ||
           core->log.writer.events.length > GS_BATCH_BYTES_MAX / 2 ||
           gs_batch_writer_detached_bytes(&core->log.writer) > GROUP_DETACHED_MAX / 2;
}

/* The command must not write, now or after a wait. A batch that was applied in part still reports that part. */
static int reject_new_writes(struct gs_core *core, struct gs_command *command, struct attempt *attempt, int error) {
    uint32_t first = 0;
    const bool is_partly_known = !command->request.write.atomic && !has_begun(command) &&
                                 gs_write_count_known(core, command, &first) > 0 &&
                                 !gs_import_is_pending(core, command);
    attempt->replay_error = error;
    return is_partly_known ? TO_REPLAY : gs_gate_reject(command, error);
}

/* An undecided fork can keep every region drained, so a drained region accepts the decision. It also records the
 * progress of its subscriptions, which needs none of the authority that it has lent. */
static bool passes_drain(const struct gs_command *command) {
    const struct gs_write *write = &command->request.write.writes[0];
    return command->request.write.count == 1 && write->internal && write->change_count == 1 &&
           (gs_slice_is(write->changes[0].aggregate_type, GS_FORK_TYPE) ||
            gs_slice_is(write->changes[0].aggregate_type, GS_SUBSCRIPTION_TYPE));
}

/* A write for another region is only replayed, unless this node decides for that region. That can end during a wait. */
static bool lacks_authority(const struct gs_core *core, struct gs_command *command) {
    struct gs_write_request *request = &command->request.write;
    if (request->other_region.bytes == NULL) {
        return false;
    }
    command->progress.write.is_inherited = gs_failover_find(core, request->other_region) == GS_FAILOVER_HEIR;
    request->only_replays = request->only_replays || !command->progress.write.is_inherited;
    return !command->progress.write.is_inherited;
}

/* All gates have one signature, and few need all of it. */
#define GATE(name)                                                                            \
    static int name(__attribute__((unused)) struct gs_core *core, struct gs_command *command, \
                    __attribute__((unused)) struct attempt *attempt)

GATE(new_request) {
    if (is_retry(core, command)) {
        return TO_ADMIT;
    }
    if (!lacks_authority(core, command) && !command->request.write.only_replays) {
        return GS_GATE_PASS;
    }
    if (gs_import_is_pending(core, command) || gs_calls_is_duplicate(core, command)) {
        return gs_gate_reject(command, GS_EUNCERTAIN);
    }
    return command->request.write.replays_part ? TO_ADMIT : gs_gate_reject(command, GS_ENOTFOUND);
}

GATE(caught_up) {
    return gs_catch_up_admit(core, command) != 0 ? gs_gate_reject(command, GS_EBUSY) : GS_GATE_PASS;
}

GATE(budget) {
    return gs_metering_rejects(command) ? GS_GATE_REJECT : GS_GATE_PASS;
}

/* A volatile command never waits, not even for the disk. */
GATE(all_volatile) {
    gs_new_id_choose(core, command);
    return command->request.write.repeat == NULL && gs_volatile_is_all(core, command)
               ? gs_gate_unless(gs_metering_run(core, command, attempt->update, gs_volatile_command), GS_GATE_DONE)
               : GS_GATE_PASS;
}

GATE(backlog) {
    const uint32_t ahead = gs_waits_count(core, GS_LINE_BACKLOG);
    if (core->mode.store_away) {
        return TO_ADMIT; /* which rejects it without a wait */
    }
    if (gs_idempotency_is_full(core, command)) {
        return gs_gate_reject(command, GS_EOVERLOADED);
    }
    /* The factor allows for errors of the estimate, and keeps the backlog short enough to clear soon after a peak. */
    if (ahead >= GS_CORE_COMMANDS_MAX ||
        (command->deadline_mono_ms != 0 && gs_deadlines_is_missed(core, command, 2 * gs_congestion_backlog_ms(core)))) {
        return gs_gate_reject(command, gs_command_shed(command));
    }
    return ahead > 0 ? gs_gate_wait(command, GS_WAIT_BACKLOG, UINT64_MAX) : GS_GATE_PASS;
}

GATE(new_keys) {
    if (is_retry(core, command)) {
        attempt->replay_error = GS_EUNCERTAIN;
        return TO_REPLAY;
    }
    if (lacks_authority(core, command)) {
        return gs_gate_reject(command, GS_ENOTFOUND);
    }
    if (core->mode.store_away || command->request.write.replays_part) {
        return reject_new_writes(core, command, attempt, core->mode.store_away ? GS_ESTORE : GS_ENOTFOUND);
    }
    if (command->progress.write.is_retry && (command->request.write.only_replays || core->mode.catching_up)) {
        return gs_gate_reject(command, GS_EUNCERTAIN); /* its key expired while it waited for an aggregate */
    }
    return GS_GATE_PASS;
}

GATE(limits) {
    if (command->request.write.count == 0 || command->request.write.count > GS_BATCH_EVENTS_MAX) {
        return gs_gate_reject(command, GS_EINVAL);
    }
    return GS_GATE_PASS;
}

/* Whether a write needs a home or rights shows only later, so `homes` and `rules_and_rights` test the fence too. */
GATE(fence) {
    if (core->mode.retired || !gs_peer_lease_is_fenced(core)) {
        return GS_GATE_PASS;
    }
    const bool is_for_heir =
        command->request.write.names_this_region && gs_suspension_holds(core, &core->config.keys.public_key);
    return is_for_heir || gs_peer_lease_is_needed(core, command)
               ? reject_new_writes(core, command, attempt, gs_peer_lease_refuse(core, &command->problem))
               : GS_GATE_PASS;
}

GATE(in_service) {
    if (core->mode.retired) {
        return reject_new_writes(core, command, attempt, GS_ERETIRED);
    }
    if (gs_merge_blocks(core)) {
        gs_problem_set(&command->problem, GS_EBUSY, NULL,
                       "this region is returning from a suspension: use another region, or retry later");
        return reject_new_writes(core, command, attempt, GS_EBUSY);
    }
    if (command->request.write.names_this_region && core->mode.is_outdated) {
        gs_problem_set(&command->problem, GS_EDRAINING, "",
                       "this region cannot recognize a retry until it has reached a peer: use another region");
        return reject_new_writes(core, command, attempt, GS_EDRAINING);
    }
    if (gs_failure_is_waiting(core) && !gs_clocks_are_off(core)) { /* the gate `clocks` names a wrong clock */
        int error = command->progress.write.in_parts ? GS_EUNCERTAIN : gs_peer_lease_refuse(core, &command->problem);
        return reject_new_writes(core, command, attempt, error);
    }
    if (gs_drain_is_on(core) && !passes_drain(command)) {
        int error = command->progress.write.in_parts ? GS_EUNCERTAIN : gs_drain_admit_write(core, &command->problem);
        return reject_new_writes(core, command, attempt, error);
    }
    return gs_left_behind_is_stale(core) ? gs_gate_reject(command, gs_left_behind_refuse(command)) : GS_GATE_PASS;
}

GATE(started) {
    return core->mode.waiting_for_peers ? gs_gate_wait(command, GS_WAIT_BACKLOG, UINT64_MAX) : GS_GATE_PASS;
}

GATE(clocks) {
    if (gs_clocks_are_off(core)) {
        return reject_new_writes(core, command, attempt, GS_ECLOCK);
    }
    if (!gs_clocks_life_is_ahead(core)) {
        return GS_GATE_PASS;
    }
    const int error = gs_clocks_tick(core, attempt->update); /* begins a new incarnation once all events are stored */
    return error == 0 && gs_clocks_life_is_ahead(core) ? gs_gate_wait(command, GS_WAIT_BACKLOG, UINT64_MAX) : error;
}

GATE(deadline) {
    return gs_deadlines_is_missed(core, command, 0) ? gs_gate_reject(command, gs_command_shed(command)) : GS_GATE_PASS;
}

GATE(capacity) {
    const uint32_t events = command->request.write.call != NULL ? 2 : command->request.write.count; /* see draws.h */
    const bool waits = (core->log.writer.count > 0 && is_full(core, events)) || gs_congestion_holds(core, command);
    return waits ? gs_gate_wait(command, GS_WAIT_BACKLOG, UINT64_MAX) : GS_GATE_PASS;
}

GATE(fork_import) {
    const bool is_pending = command->result.write.items == NULL && gs_import_is_pending(core, command);
    return is_pending ? gs_gate_reject(command, GS_EUNCERTAIN) : GS_GATE_PASS;
}

/* In CALL, it sees the aggregates that the function has changed. */
GATE(draws) {
    return gs_draws_await(core, command);
}

/* Determines which aggregates the command changes. A call that has waited starts with those of its last run. */
GATE(targets) {
    gs_new_id_choose(core, command); /* its key may have arrived from another region meanwhile */
    return attempt->needs_run && command->request.write.call->write.change_count == 0 ? TO_CALL : GS_GATE_PASS;
}

GATE(run_action) {
    GS_ASSERT(attempt->needs_run);
    attempt->needs_run = false;
    const int outcome = gs_calls_run(core, command);
    if (outcome == GS_GATE_REJECT || outcome == GS_GATE_DONE) {
        command->progress.write.in_line = false;
    }
    return outcome;
}

/* Later gates may read the aggregates, and fill in the results. */
GATE(loaded) {
    uint32_t first = 0;
    /* A batch of which any part was applied, also by an earlier attempt, must report that part. */
    const bool may_reject = command->limits_loads && core->stats.cold > 0 && attempt->phase == PREPARE &&
                            !has_begun(command) && gs_write_count_known(core, command, &first) == 0;
    int outcome = may_reject ? gs_cold_await_gradually(core, command) : GS_GATE_PASS;
    outcome = outcome == GS_GATE_PASS && core->stats.cold > 0 ? gs_cold_await_write(core, command) : outcome;
    if (outcome != GS_GATE_PASS) {
        return outcome;
    }
    command->progress.write.in_line = false;
    gs_write_open_results(core, command);
    return GS_GATE_PASS;
}

GATE(given_rejection) {
    const int error = command->request.write.rejection;
    if (error == 0) {
        return GS_GATE_PASS;
    }
    command->result.write.items->error = error;
    return GS_GATE_DONE;
}

GATE(rollback_lock) {
    return gs_turns_await(core, command);
}

/* A long batch lets other commands pass, and keeps its priority for homes. */
GATE(time_slice) {
    const bool may_yield =
        command->request.write.count > command->progress.write.next + 1 && !command->request.write.atomic;
    if (may_yield && !gs_time_slice_continues(&attempt->slice)) {
        gs_homes_stand_in_line(core, command);
        return gs_gate_wait(command, GS_WAIT_YIELD, core->mono_ms + 1);
    }
    return GS_GATE_PASS;
}

/* A forbidden write must not wait, and must not move a home. */
GATE(access_rules) {
    const bool is_checked = command->player.length > 0 && gs_idempotency_known(core, command, attempt->first) == NULL;
    return is_checked && gs_access_admit_write(core, command, attempt->first) != 0 ? GS_GATE_DONE : GS_GATE_PASS;
}

/* A repetition that cannot take effect must not move a home. */
GATE(dry_repeat) {
    const struct gs_repeat *repeat = command->request.write.repeat;
    return repeat != NULL && gs_repeat_is_dry(repeat) ? gs_repeat_admit(core, command) : GS_GATE_PASS;
}

GATE(lost_write) {
    return command->request.write.repeat != NULL ? gs_repeat_admit(core, command) : GS_GATE_PASS;
}

GATE(events) {
    const bool has_passed = attempt->phase == APPLY && command->request.write.atomic;
    return has_passed ? GS_GATE_PASS : gs_delays_await(core, command, attempt->first, attempt->end);
}

GATE(one_volatile) {
    if (command->request.write.call == NULL && command->request.write.repeat == NULL &&
        gs_volatile_concerns(core, &command->request.write.writes[attempt->first]) &&
        gs_idempotency_known(core, command, attempt->first) == NULL) {
        return gs_gate_unless(gs_volatile_write(core, command, attempt->first, attempt->update), GS_GATE_DONE);
    }
    return GS_GATE_PASS;
}

/* A write whose key or name is recorded changes nothing, so it needs no home. */
GATE(homes) {
    if (!gs_homes_are_used(core)) {
        return GS_GATE_PASS;
    }
    uint32_t known = 0;
    const bool needed = attempt->phase == REHEARSE
                            ? is_rehearsed(command) && gs_write_count_known(core, command, &known) == 0
                            : !gs_write_finds_name(core, &command->request.write.writes[attempt->first]) &&
                                  gs_idempotency_known(core, command, attempt->first) == NULL;
    return needed ? gs_homes_gather(core, command, attempt->first, attempt->end, attempt->update) : GS_GATE_PASS;
}

static bool may_await_expiry(const struct gs_core *core, const struct gs_command *command) {
    return command->waits_max == 0 || core->stats.waiting[GS_WAIT_EXPIRY] < command->waits_max;
}

/* Each attempt may run an action or copy an aggregate, so the pauses grow. */
static int await_expiry(const struct gs_core *core, struct gs_command *command) {
    const uint64_t waited_ms = core->mono_ms - command->progress.write.began_mono_ms;
    const uint64_t pause_ms = EXPIRY_RETRY_MS + (waited_ms < EXPIRY_BACKOFF_MS ? waited_ms : EXPIRY_BACKOFF_MS) / 32;
    return gs_gate_wait(command, GS_WAIT_EXPIRY, core->mono_ms + pause_ms);
}

GATE(expiry) {
    if (attempt->phase != (is_rehearsed(command) ? REHEARSE : APPLY)) {
        return GS_GATE_PASS;
    }
    const bool may_wait =
        gs_expiry_any(core) &&
        (attempt->phase != APPLY || !gs_write_finds_name(core, &command->request.write.writes[attempt->first]));
    const uint32_t earlier = core->log.writer.count;
    const int error = may_wait ? gs_write_await_expiry(core, command, attempt->first, attempt->end) : 0;
    gs_write_skip_silent_versions(core, command, attempt->first, attempt->end);
    if (error == GS_EBUSY && !may_await_expiry(core, command)) {
        return GS_GATE_PASS; /* the validation rejects the write, and names the cause */
    }
    const bool has_filled =
        error == 0 && core->log.writer.count > earlier && is_full(core, command->request.write.count - attempt->first);
    return error == GS_EBUSY || has_filled ? await_expiry(core, command) : error;
}

/* The homes that the last run needed are here, but other writes may have changed what it read. */
GATE(current_run) {
    GS_ASSERT(!attempt->needs_run || command->request.write.call != NULL);
    return attempt->needs_run ? TO_CALL : GS_GATE_PASS;
}

/* The command continues in the next commit, and keeps its priority for homes. */
static int await_capacity(struct gs_core *core, struct gs_command *command) {
    command->result.write.items = NULL;
    gs_homes_stand_in_line(core, command);
    return gs_gate_wait(command, GS_WAIT_BACKLOG, UINT64_MAX);
}

static bool awaits_removal(const struct gs_command *command, const struct attempt *attempt) {
    bool any = false;
    for (uint32_t i = attempt->first; i < attempt->end && !any; i++) {
        any = command->result.write.items[i].awaits_removal;
    }
    return any;
}

/* Obtains what rejected writes lack: rights, or the removal of their predecessors. It passes if they may try again. */
static int await_lacking(struct gs_core *core, struct gs_command *command, struct attempt *attempt) {
    if (!awaits_removal(command, attempt)) {
        return gs_rights_await(core, command, attempt->first, attempt->end, attempt->update);
    }
    return gs_write_awaits_removal(core, command, attempt->first, attempt->end) && may_await_expiry(core, command)
               ? await_expiry(core, command)
               : GS_GATE_DONE;
}

/* Validates an atomic batch on copies of its aggregates. */
GATE(rehearse) {
    int error = is_rehearsed(command) ? gs_write_validate_batch(core, command) : 0;
    for (; error == GS_EBOUND || awaits_removal(command, attempt); error = gs_write_validate_batch(core, command)) {
        const int outcome = await_lacking(core, command, attempt);
        if (outcome != GS_GATE_PASS) {
            return outcome;
        }
    }
    return error == GS_EBUSY ? await_capacity(core, command) : error != 0 ? GS_GATE_DONE : GS_GATE_PASS;
}

/* Validates one write and applies its event. Rules and rights share a gate, because both are checked on the delta. */
GATE(rules_and_rights) {
    const struct gs_write_result *result = &command->result.write.items[attempt->first];
    int outcome = GS_GATE_PASS;
    while (outcome == GS_GATE_PASS) {
        gs_checks_set_rehearsed(core, is_rehearsed(command));
        const int error = gs_write_carry_out(core, command, attempt->first, &command->progress.write.group);
        gs_checks_set_rehearsed(core, false);
        if (error != 0 || (result->error != GS_EBOUND && !result->awaits_removal) || result->replayed) {
            return error == GS_EBUSY ? await_capacity(core, command) : error;
        }
        outcome = await_lacking(core, command, attempt);
    }
    return outcome;
}

GATE(finish) {
    gs_turns_finish(core, command);
    return gs_write_close_results(core, command);
}

GATE(recorded_targets) {
    command->progress.write.is_retry = true;
    gs_calls_discard(core, command);
    gs_new_id_choose(core, command);
    return GS_GATE_PASS;
}

GATE(replay) {
    gs_write_replay(core, command, attempt->replay_error);
    gs_turns_finish(core, command);
    return GS_GATE_PASS;
}

static const struct {
    unsigned after; /* a bit for each phase that may precede this one */
    int (*gates[GATES_MAX])(struct gs_core *core, struct gs_command *command, struct attempt *attempt);
} phases[] = {
    [ARRIVE] = {1U << START, {new_request, caught_up, budget, all_volatile, backlog}},
    [ADMIT] = {1U << START,
               {new_keys, limits, fence, in_service, started, clocks, deadline, capacity, fork_import, draws, targets}},
    [CALL] = {1U << ADMIT | 1U << APPLY, {run_action, draws}},
    [PREPARE] = {1U << ADMIT | 1U << CALL, {loaded, given_rejection, rollback_lock}},
    [REHEARSE] = {1U << PREPARE, {events, homes, expiry, rehearse}},
    [APPLY] = {1U << PREPARE | 1U << REHEARSE | 1U << APPLY,
               {time_slice, access_rules, dry_repeat, events, one_volatile, homes, expiry, current_run, lost_write,
                rules_and_rights}},
    [FINISH] = {1U << PREPARE | 1U << REHEARSE | 1U << APPLY, {finish}},
    [REPLAY] = {1U << ADMIT, {recorded_targets, loaded, replay}},
};

/* Returns the first outcome other than GS_GATE_PASS, if any. Inlined and unrolled, the table becomes direct calls. */
__attribute__((always_inline)) static inline int run_phase(struct gs_core *core, struct gs_command *command,
                                                           struct attempt *attempt, enum phase phase) {
    GS_ASSERT((phases[phase].after & 1U << attempt->phase) != 0);
    attempt->phase = phase;
#pragma GCC unroll GATES_MAX
    for (size_t i = 0; i < GATES_MAX; i++) {
        const int outcome =
            phases[phase].gates[i] != NULL ? phases[phase].gates[i](core, command, attempt) : GS_GATE_PASS;
        if (outcome != GS_GATE_PASS) {
            return outcome;
        }
    }
    return GS_GATE_PASS;
}

/* Runs the phases from PREPARE to FINISH. */
static int execute(struct gs_core *core, struct gs_command *command, struct attempt *attempt) {
    attempt->first = 0;
    attempt->end = command->request.write.count;
    GS_ASSERT(command->progress.write.next < attempt->end);
    int outcome = run_phase(core, command, attempt, PREPARE);
    if (outcome == GS_GATE_PASS && command->request.write.atomic) {
        outcome = run_phase(core, command, attempt, REHEARSE);
    }
    outcome = outcome == GS_GATE_PASS ? gs_forms_join(core) : outcome;
    for (uint32_t i = command->progress.write.next; outcome == GS_GATE_PASS && i < command->request.write.count; i++) {
        attempt->first = i;
        attempt->end = i + 1;
        outcome = run_phase(core, command, attempt, APPLY);
        outcome = outcome == GS_GATE_DONE ? GS_GATE_PASS : outcome;
    }
    return outcome == GS_GATE_PASS || outcome == GS_GATE_DONE ? run_phase(core, command, attempt, FINISH) : outcome;
}

/* Passes the command to its next holder: the wait queue, or the update. Returns 0 or a fatal error. */
static int conclude(struct gs_core *core, struct gs_command *command, const struct attempt *attempt, int outcome) {
    GS_ASSERT(outcome <= GS_GATE_DONE);
    if (command->request.write.call != NULL && outcome == GS_GATE_WAIT) {
        gs_draws_hold(core, command->request.write.call);
    } else if (command->request.write.call != NULL && outcome >= 0) {
        const int error = gs_draws_settle(core, command, true); /* before the next command runs */
        outcome = error != 0 ? error : outcome;
    }
    if (outcome == GS_GATE_PASS || outcome == GS_GATE_DONE) {
        if (attempt->phase != ARRIVE) {
            gs_group_answer(core, command, command->progress.write.group, attempt->update);
            return 0;
        }
        gs_update_answer(attempt->update, command);
        return 0;
    }
    if (outcome > 0 && (attempt->phase == REHEARSE || attempt->phase == APPLY)) {
        command->progress.write.next = attempt->phase == APPLY ? attempt->first : command->progress.write.next;
        gs_write_note_versions(core, command);
    }
    if (outcome == GS_GATE_WAIT) {
        gs_waits_add(core, command, attempt->update);
        return 0;
    }
    command->error = gs_command_abandon_error(command, outcome < 0 ? outcome : command->error);
    GS_ASSERT(command->error != 0);
    gs_update_answer(attempt->update, command);
    return outcome < 0 ? outcome : 0;
}

/* A key that cannot be looked up does not count as unused. */
static int reject_unreadable_key(struct gs_command *command) {
    if (has_begun(command)) {
        return gs_gate_reject(command, GS_EUNCERTAIN);
    }
    gs_problem_set(&command->problem, GS_ESTORE, "Idempotency-Key",
                   "the node cannot read some old idempotency keys, so it cannot tell whether this request is a retry; "
                   "this attempt was not applied, so repeat it later with the same key");
    return gs_gate_reject(command, GS_ESTORE);
}

static int run_attempt(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    struct attempt attempt = {
        .update = update, .needs_run = command->request.write.call != NULL, .slice.clock_us = core->config.busy_us};
    int outcome = gs_idempotency_refresh(core, command) ? run_phase(core, command, &attempt, ADMIT)
                                                        : reject_unreadable_key(command);
    outcome = outcome == GS_GATE_PASS ? execute(core, command, &attempt) : outcome;
    if (outcome == TO_CALL) {
        outcome = run_phase(core, command, &attempt, CALL);
        outcome = outcome == GS_GATE_PASS ? execute(core, command, &attempt) : outcome;
    } else if (outcome == TO_REPLAY) {
        outcome = run_phase(core, command, &attempt, REPLAY);
    }
    if ((command->progress.write.is_inherited || command->request.write.follows_unknown) && attempt.phase != REPLAY &&
        command->request.write.repeat == NULL && (outcome == GS_GATE_PASS || outcome == GS_GATE_DONE)) {
        outcome = gs_gate_unless(gs_write_record_rejection(core, command), outcome);
    }
    return conclude(core, command, &attempt, outcome);
}

int gs_write_command(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    GS_ASSERT(command->kind == GS_COMMAND_WRITE && !command->wait.is_queued);
    const bool had_priority = command->progress.write.in_line;
    const uint32_t next = command->progress.write.next;
    gs_timer_crashes_begin_work(core, command);
    struct gs_timing *outer = core->timing;
    core->timing = command->timing;
    const int error = gs_metering_run(core, command, update, run_attempt);
    core->timing = outer;
    gs_work_end_action();
    if (had_priority &&
        (!command->progress.write.in_line || !command->wait.is_queued || command->progress.write.next != next)) {
        gs_homes_note_write_finished(core); /* another region may be waiting for its homes */
    }
    return error;
}

void gs_write_begin(struct gs_core *core, struct gs_command *command) {
    GS_ASSERT_KIND(command, GS_COMMAND_WRITE);
    command->progress.write = (struct gs_write_progress){
        .began_mono_ms = core->mono_ms,
        .until_mono_ms = core->mono_ms + command->wait_ms,
        .home_until_mono_ms = core->mono_ms + (command->wait_ms > GS_HOME_WAIT_MS ? command->wait_ms : GS_HOME_WAIT_MS),
        .since_ms = gs_homes_turn_ms(core)};
    command->result.write.items = NULL;
    command->problem.code = 0;
    if (command->request.write.call != NULL) {
        gs_calls_begin(core, command);
    }
}

int gs_write_submit(struct gs_core *core, struct gs_command *command, struct gs_update *update) {
    if (gs_write_order_rejects(command)) {
        gs_update_answer(update, command);
        return 0;
    }
    gs_write_begin(core, command);
    struct attempt attempt = {.update = update};
    const int outcome = gs_idempotency_refresh(core, command) ? run_phase(core, command, &attempt, ARRIVE)
                                                              : reject_unreadable_key(command);
    const int error = outcome == GS_GATE_PASS || outcome == TO_ADMIT ? gs_write_command(core, command, update)
                                                                     : conclude(core, command, &attempt, outcome);
    if (error == 0) {
        gs_write_order_note(command);
    }
    return error;
}

int gs_backlog_drain(struct gs_core *core, struct gs_update *update) {
    int error = 0;
    for (uint32_t left = gs_waits_count(core, GS_LINE_BACKLOG); left > 0 && error == 0; left--) {
        struct gs_command *command = gs_waits_pop(core, GS_LINE_BACKLOG);
        error = gs_write_command(core, command, update);
        /* The commit is full again. Only a write in parts lets the others pass. */
        if (command->wait.is_queued && command->wait.reason == GS_WAIT_BACKLOG && !command->progress.write.in_parts) {
            gs_waits_move_to_front(core, command);
            break;
        }
    }
    return error;
}
