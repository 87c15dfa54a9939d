/* The recovery machine. The first part compares every pair of state and event with a specification that is written
 * phase by phase, without the machine's table. The second part explores all states that a node can reach. */
#include "node/runtime/recovery/machine.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { MARK_SETS = GS_MARK_SCAN_REJECTED * 2, IMPOSSIBLE = -1, REACHABLE_MAX = 1 << 15 };

static bool has(const struct gs_recovery *s, unsigned marks) {
    return (s->marks & marks) != 0;
}

static int go(struct gs_recovery *s, enum gs_recovery_phase phase, int action) {
    s->phase = phase;
    return action;
}

static int mark(struct gs_recovery *s, unsigned marks) {
    s->marks |= marks;
    return GS_DO_NOTHING;
}

static int unmark(struct gs_recovery *s, unsigned marks) {
    s->marks &= ~marks;
    return GS_DO_NOTHING;
}

static int end_core(struct gs_recovery *s, enum gs_recovery_phase phase, int action) {
    unmark(s, GS_MARK_OUTAGE | GS_MARK_SCAN_AWAITED | GS_MARK_SCAN_REJECTED);
    return go(s, phase, action);
}

static bool is_scan_result(enum gs_recovery_event event) {
    return event == GS_ON_LOG_INTACT || event == GS_ON_LOG_HEALED || event == GS_ON_LOG_DAMAGED;
}

static bool is_closed(enum gs_recovery_event event) {
    return event == GS_ON_CLOSED || event == GS_ON_CLOSED_UNSTAGED;
}

/* Each of the following functions returns the expected action, or IMPOSSIBLE, and leaves the next state in `*s`. */
static int ignore_healer(enum gs_recovery_event event) {
    return is_scan_result(event) || event == GS_ON_SCAN_REJECTED ? GS_DO_NOTHING : IMPOSSIBLE;
}

static int with_thread(struct gs_recovery *s, enum gs_recovery_event event) {
    const bool had_outage = has(s, GS_MARK_OUTAGE);
    if (event == GS_ON_STORE_AWAY) {
        mark(s, GS_MARK_OUTAGE);
        return had_outage ? GS_DO_NOTHING : GS_DO_BEGIN_OUTAGE;
    }
    if (event == GS_ON_STORE_BACK) {
        unmark(s, GS_MARK_OUTAGE);
        return had_outage ? GS_DO_END_OUTAGE : GS_DO_NOTHING;
    }
    return event == GS_ON_POLL ? GS_DO_NOTHING : ignore_healer(event);
}

static int with_core(struct gs_recovery *s, enum gs_recovery_event event) {
    switch (event) {
    case GS_ON_CUT_DECIDED:
        return mark(s, GS_MARK_CUT);
    case GS_ON_LEFT_BEHIND:
        return mark(s, GS_MARK_SET_ASIDE);
    case GS_ON_STATE_LOST:
        return mark(s, GS_MARK_REREAD);
    case GS_ON_REDO_FAILED:
        return mark(s, GS_MARK_REDO);
    case GS_ON_INDEX_DAMAGED:
        mark(s, GS_MARK_REINDEX);
        return GS_DO_END_CORE;
    case GS_ON_SCAN_REQUESTED:
        mark(s, GS_MARK_SCAN_AWAITED);
        return GS_DO_HEAL;
    case GS_ON_SCAN_REJECTED:
        return mark(s, has(s, GS_MARK_SCAN_AWAITED) ? GS_MARK_SCAN_REJECTED : 0);
    case GS_ON_SNAPSHOT_INSTALLED:
        return has(s, GS_MARK_FETCH | GS_MARK_GRAFT) ? IMPOSSIBLE : mark(s, GS_MARK_INSTALLED);
    case GS_ON_FETCH_BYPASSED:
        return has(s, GS_MARK_FETCH) ? mark(s, GS_MARK_GRAFTED | GS_MARK_REREAD | GS_MARK_NEEDS_SNAPSHOT) : IMPOSSIBLE;
    case GS_ON_SNAPSHOT_STAGED:
        if (!has(s, GS_MARK_FETCH)) {
            return IMPOSSIBLE;
        }
        unmark(s, GS_MARK_FETCH);
        return mark(s, GS_MARK_GRAFT);
    default:
        return with_thread(s, event);
    }
}

static int serving(struct gs_recovery *s, enum gs_recovery_event event) {
    if (event == GS_ON_CORE_SUPERSEDED && has(s, GS_MARK_INSTALLED)) {
        unmark(s, GS_MARK_REREAD);
        return end_core(s, GS_PHASE_SWITCHING, GS_DO_SWITCH);
    }
    if (event == GS_ON_CORE_SUPERSEDED || event == GS_ON_CORE_ENDED) {
        return end_core(s, GS_PHASE_CLOSING, GS_DO_RELOAD);
    }
    if (is_scan_result(event)) {
        unmark(s, GS_MARK_SCAN_AWAITED);
        return GS_DO_REPORT_SCAN;
    }
    if (event == GS_ON_POLL && has(s, GS_MARK_SCAN_REJECTED)) {
        unmark(s, GS_MARK_SCAN_AWAITED | GS_MARK_SCAN_REJECTED);
        return GS_DO_REJECT_SCAN;
    }
    return with_core(s, event);
}

static int replaying(struct gs_recovery *s, enum gs_recovery_event event) {
    const bool is_verified = has(s, GS_MARK_GRAFTED) && !has(s, GS_MARK_NEEDS_SNAPSHOT);
    if (event == GS_ON_REPLAYED && is_verified) {
        unmark(s, GS_MARK_GRAFTED | GS_MARK_REDO);
        return GS_DO_FORGET_DAMAGE;
    }
    if (has(s, GS_MARK_FETCH | GS_MARK_GRAFT)) {
        return IMPOSSIBLE;
    }
    switch (event) {
    case GS_ON_INDEX_DISCARDED:
        return has(s, GS_MARK_REINDEX) ? unmark(s, GS_MARK_REINDEX) : IMPOSSIBLE;
    case GS_ON_REPLAY_BEGUN:
        return has(s, GS_MARK_REINDEX) ? IMPOSSIBLE : unmark(s, GS_MARK_REREAD);
    case GS_ON_STATES_MISSING:
        return mark(s, GS_MARK_NEEDS_SNAPSHOT);
    case GS_ON_REPLAYED:
        return unmark(s, GS_MARK_REDO);
    default:
        return IMPOSSIBLE;
    }
}

static int recovering(struct gs_recovery *s, enum gs_recovery_event event) {
    if (event == GS_ON_ATTEMPT_FAILED) {
        return go(s, GS_PHASE_WAITING, GS_DO_RETRY_LATER);
    }
    if (has(s, GS_MARK_CUT)) {
        return event == GS_ON_LOG_CUT ? unmark(s, GS_MARK_CUT) : IMPOSSIBLE;
    }
    if (has(s, GS_MARK_SET_ASIDE)) {
        return event == GS_ON_LOG_SET_ASIDE
                   ? unmark(s, GS_MARK_SET_ASIDE | GS_MARK_FETCH | GS_MARK_GRAFT | GS_MARK_GRAFTED)
                   : IMPOSSIBLE;
    }
    if (event == GS_ON_STORE_ACCEPTED) {
        return unmark(s, GS_MARK_NEEDS_SNAPSHOT);
    }
    if (event == GS_ON_REPAIR_NEEDED) {
        unmark(s, GS_MARK_REREAD);
        return has(s, GS_MARK_GRAFT) ? go(s, GS_PHASE_GRAFTING, GS_DO_GRAFT) : go(s, GS_PHASE_HEALING, GS_DO_HEAL);
    }
    if (event == GS_ON_RECOVERED) {
        const bool has_work = has(s, GS_MARK_GRAFT | GS_MARK_GRAFTED | GS_MARK_REINDEX | GS_MARK_REREAD | GS_MARK_REDO);
        if (has(s, GS_MARK_NEEDS_SNAPSHOT) || (has_work && !has(s, GS_MARK_FETCH))) {
            return IMPOSSIBLE;
        }
        return go(s, GS_PHASE_SERVING, unmark(s, GS_MARK_REREAD));
    }
    return replaying(s, event);
}

static int healing(struct gs_recovery *s, enum gs_recovery_event event) {
    if (event == GS_ON_LOG_HEALED) {
        return end_core(s, GS_PHASE_CLOSING, GS_DO_RELOAD);
    }
    if (event == GS_ON_LOG_INTACT && has(s, GS_MARK_NEEDS_SNAPSHOT)) {
        return go(s, GS_PHASE_EVACUATING, GS_DO_EVACUATE);
    }
    return is_scan_result(event) ? GS_DO_GIVE_UP : with_thread(s, event);
}

static int evacuating(struct gs_recovery *s, enum gs_recovery_event event) {
    if (event != GS_ON_EVACUATED) {
        return with_thread(s, event);
    }
    mark(s, has(s, GS_MARK_GRAFTED) ? GS_MARK_SET_ASIDE : GS_MARK_FETCH);
    return end_core(s, GS_PHASE_CLOSING, GS_DO_RELOAD);
}

static int grafting(struct gs_recovery *s, enum gs_recovery_event event) {
    if (event != GS_ON_GRAFTED && event != GS_ON_GRAFT_INTERRUPTED && event != GS_ON_GRAFT_FAILED) {
        return with_thread(s, event);
    }
    unmark(s, GS_MARK_GRAFT | GS_MARK_NEEDS_SNAPSHOT);
    mark(s, event != GS_ON_GRAFT_INTERRUPTED ? GS_MARK_GRAFTED : 0);
    mark(s, event == GS_ON_GRAFT_FAILED ? GS_MARK_REREAD | GS_MARK_NEEDS_SNAPSHOT : 0);
    return end_core(s, GS_PHASE_CLOSING, GS_DO_RELOAD);
}

static int closing(struct gs_recovery *s, enum gs_recovery_event event) {
    if (!is_closed(event)) {
        return ignore_healer(event);
    }
    const bool is_planned = has(s, GS_MARK_INSTALLED | GS_MARK_SET_ASIDE | GS_MARK_REINDEX) ||
                            has(s, GS_MARK_FETCH | GS_MARK_GRAFT | GS_MARK_GRAFTED);
    unmark(s, GS_MARK_INSTALLED);
    return go(s, GS_PHASE_WAITING, is_planned && event == GS_ON_CLOSED ? GS_DO_RETRY_NOW : GS_DO_RETRY_LATER);
}

static int in_phase(struct gs_recovery *s, enum gs_recovery_event event) {
    const bool ends_thread = event == GS_ON_OPENED || is_closed(event);
    switch (s->phase) {
    case GS_PHASE_STARTING:
        return event == GS_ON_START      ? go(s, GS_PHASE_RECOVERING, GS_DO_RECOVER)
               : event == GS_ON_STAND_BY ? go(s, GS_PHASE_STANDBY, GS_DO_NOTHING)
                                         : IMPOSSIBLE;
    case GS_PHASE_WAITING:
        return event == GS_ON_TIMER ? go(s, GS_PHASE_OPENING, GS_DO_OPEN_STORE) : IMPOSSIBLE;
    case GS_PHASE_OPENING:
        unmark(s, event == GS_ON_OPENED && has(s, GS_MARK_GRAFTED) ? GS_MARK_FETCH | GS_MARK_GRAFT : 0);
        return event == GS_ON_OPENED           ? go(s, GS_PHASE_RECOVERING, GS_DO_RECOVER)
               : event == GS_ON_ATTEMPT_FAILED ? go(s, GS_PHASE_WAITING, GS_DO_RETRY_LATER)
                                               : IMPOSSIBLE;
    case GS_PHASE_RECOVERING:
        return recovering(s, event);
    case GS_PHASE_SERVING:
        return serving(s, event);
    case GS_PHASE_SWITCHING:
        if (event != GS_ON_TIMER) {
            return with_thread(s, event);
        }
        unmark(s, GS_MARK_INSTALLED);
        return go(s, GS_PHASE_SERVING, GS_DO_BEGIN_SUCCESSOR);
    case GS_PHASE_HEALING:
        return healing(s, event);
    case GS_PHASE_EVACUATING:
        return evacuating(s, event);
    case GS_PHASE_GRAFTING:
        return grafting(s, event);
    case GS_PHASE_CLOSING:
        return closing(s, event);
    case GS_PHASE_FAILING:
        return event == GS_ON_CORE_ENDED || event == GS_ON_CORE_SUPERSEDED
                   ? end_core(s, GS_PHASE_ABORTING, GS_DO_DISCARD_CORE)
                   : with_core(s, event);
    case GS_PHASE_ABORTING:
        return ends_thread                 ? go(s, GS_PHASE_FAILED, GS_DO_NOTHING)
               : event == GS_ON_CORE_ENDED ? GS_DO_NOTHING
                                           : ignore_healer(event);
    case GS_PHASE_FAILED:
        return event == GS_ON_TIMER ? GS_DO_NOTHING : with_thread(s, event);
    case GS_PHASE_STOPPING:
        return ends_thread ? go(s, GS_PHASE_STOPPED, GS_DO_CONTINUE_STOP) : ignore_healer(event);
    case GS_PHASE_STOPPED:
        return ignore_healer(event);
    default:
        return IMPOSSIBLE;
    }
}

static int specify(struct gs_recovery *s, enum gs_recovery_event event) {
    const enum gs_recovery_phase phase = s->phase;
    const bool is_busy = phase == GS_PHASE_OPENING || phase == GS_PHASE_CLOSING || phase == GS_PHASE_ABORTING;
    switch (event) {
    case GS_ON_FAILURE:
        if (phase >= GS_PHASE_FAILING) {
            return GS_DO_NOTHING;
        }
        s->phase = is_busy ? GS_PHASE_ABORTING : phase == GS_PHASE_SERVING ? GS_PHASE_FAILING : GS_PHASE_FAILED;
        return GS_DO_NOTIFY_OWNER;
    case GS_ON_STOP:
        return phase >= GS_PHASE_STOPPING ? IMPOSSIBLE
               : is_busy                  ? go(s, GS_PHASE_STOPPING, GS_DO_AWAIT_THREAD)
                                          : go(s, GS_PHASE_STOPPED, GS_DO_NOTHING);
    case GS_ON_LEASE_VALID:
        return phase == GS_PHASE_STANDBY                                    ? go(s, GS_PHASE_WAITING, GS_DO_RETRY_NOW)
               : phase == GS_PHASE_STARTING || phase == GS_PHASE_RECOVERING ? IMPOSSIBLE
                                                                            : GS_DO_NOTHING;
    default:
        return in_phase(s, event);
    }
}

static void compare(struct gs_recovery state, enum gs_recovery_event event) {
    struct gs_recovery wanted = state;
    struct gs_recovery next = state;
    const int wanted_action = specify(&wanted, event);
    const int action = gs_recovery_allows(state, event) ? (int)gs_recovery_step(&next, event) : IMPOSSIBLE;
    if (action != wanted_action || next.phase != wanted.phase || next.marks != wanted.marks) {
        fail_msg("phase %d, marks %#x, event %d: got action %d, phase %d, marks %#x instead of %d, %d, %#x",
                 state.phase, state.marks, event, action, next.phase, next.marks, wanted_action, wanted.phase,
                 wanted.marks);
    }
}

static void test_every_pair_of_state_and_event(void **unused) {
    (void)unused;
    for (enum gs_recovery_phase phase = 0; phase < GS_PHASES; phase++) {
        for (unsigned marks = 0; marks < MARK_SETS; marks++) {
            for (enum gs_recovery_event event = 0; event < GS_RECOVERY_EVENTS; event++) {
                compare((struct gs_recovery){.phase = phase, .marks = marks}, event);
            }
        }
    }
}

static void expect_abort(enum gs_recovery_event event) {
    int status = 0;
    const pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        close(STDERR_FILENO);
        gs_recovery_record(&(struct gs_recovery){0}, event);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

static void test_an_impossible_event_and_a_dropped_action_abort(void **unused) {
    (void)unused;
    expect_abort(GS_ON_CLOSED);
    expect_abort(GS_ON_START);
}

/* What exists in a node. It follows from the actions and completions alone, and never from the machine's state. */
enum part {
    CORE = 1 << 0,
    STORE = 1 << 1, /* its thread runs */
    TIMER = 1 << 2,
    OPENER = 1 << 3,
    CLOSER = 1 << 4,
    FAILED = 1 << 5,
    STOPPED = 1 << 6,
    AWAITED = 1 << 7, /* the stop waits for the opener or the closer */
    PART_SETS = 1 << 8
};

struct node {
    struct gs_recovery state;
    unsigned parts;
};

static struct node reachable[REACHABLE_MAX];
static size_t reachable_count;
static uint16_t numbers[GS_PHASES][MARK_SETS][PART_SETS]; /* the index in `reachable` plus one, or 0 */

static uint16_t *number_of(struct node node) {
    return &numbers[node.state.phase][node.state.marks][node.parts];
}

/* The part whose completion the event is, or 0. */
static unsigned source_of(enum gs_recovery_event event) {
    return event == GS_ON_TIMER ? TIMER : event == GS_ON_OPENED ? OPENER : is_closed(event) ? CLOSER : 0;
}

static bool can_occur(struct node node, enum gs_recovery_event event) {
    const unsigned source = event == GS_ON_STORE_AWAY || event == GS_ON_STORE_BACK ? STORE : source_of(event);
    return gs_recovery_allows(node.state, event) && (node.parts & source) == source;
}

static unsigned carry_out(unsigned parts, enum gs_recovery_action action) {
    assert_true((parts & STOPPED) == 0 || action == GS_DO_NOTHING || action == GS_DO_AWAIT_THREAD ||
                action == GS_DO_CONTINUE_STOP);
    switch (action) {
    case GS_DO_RETRY_NOW:
    case GS_DO_RETRY_LATER:
    case GS_DO_OPEN_STORE:
    case GS_DO_RECOVER:
        assert_int_equal(parts, 0);
        return action == GS_DO_RECOVER ? 0 : action == GS_DO_OPEN_STORE ? OPENER : TIMER;
    case GS_DO_RELOAD:
    case GS_DO_DISCARD_CORE:
        assert_int_equal(parts & ~(unsigned)CORE, action == GS_DO_RELOAD ? STORE : STORE | FAILED);
        return (parts & FAILED) | CLOSER;
    case GS_DO_SWITCH:
        assert_int_equal(parts, CORE | STORE);
        return STORE | TIMER;
    case GS_DO_BEGIN_SUCCESSOR:
        assert_int_equal(parts, STORE);
        return STORE | CORE;
    case GS_DO_NOTIFY_OWNER:
        assert_false(parts & FAILED);
        return parts | FAILED;
    case GS_DO_AWAIT_THREAD:
        return parts | AWAITED;
    case GS_DO_CONTINUE_STOP:
        assert_true(parts & AWAITED);
        return parts & ~(unsigned)AWAITED;
    case GS_DO_END_CORE:
    case GS_DO_REPORT_SCAN:
    case GS_DO_REJECT_SCAN:
        assert_true(parts & CORE);
        return parts;
    default:
        assert_true(action == GS_DO_NOTHING || action == GS_DO_FORGET_DAMAGE || (parts & STORE) != 0);
        return parts;
    }
}

static struct node after(struct node node, enum gs_recovery_event event) {
    node.parts &= ~(event == GS_ON_ATTEMPT_FAILED ? OPENER : source_of(event));
    node.parts |= event == GS_ON_RECOVERED ? CORE | STORE : event == GS_ON_REPAIR_NEEDED ? STORE : 0;
    if (event == GS_ON_STOP) {
        node.parts = (node.parts & (OPENER | CLOSER)) | STOPPED;
    }
    node.parts = carry_out(node.parts, gs_recovery_step(&node.state, event));
    return node;
}

static void reach(struct node node) {
    if (*number_of(node) == 0) {
        assert_true(reachable_count < REACHABLE_MAX);
        reachable[reachable_count++] = node;
        *number_of(node) = (uint16_t)reachable_count;
    }
}

/* The following tests examine what this one has found. */
static void test_every_action_finds_the_parts_that_it_needs(void **unused) {
    unsigned phases = 0;
    uint64_t events = 0;
    (void)unused;
    reach((struct node){0});
    for (size_t i = 0; i < reachable_count; i++) {
        phases |= 1U << reachable[i].state.phase;
        for (enum gs_recovery_event event = 0; event < GS_RECOVERY_EVENTS; event++) {
            if (can_occur(reachable[i], event)) {
                events |= UINT64_C(1) << event;
                reach(after(reachable[i], event));
            }
        }
    }
    assert_int_equal(phases, (1U << GS_PHASES) - 1);
    assert_int_equal(events, (UINT64_C(1) << GS_RECOVERY_EVENTS) - 1);
}

static void test_the_answers_describe_the_node(void **unused) {
    (void)unused;
    for (const struct node *node = reachable; node < reachable + reachable_count; node++) {
        const bool has_core = (node->parts & CORE) != 0;
        const unsigned stage = node->state.marks & (GS_MARK_FETCH | GS_MARK_GRAFT | GS_MARK_GRAFTED);
        assert_true(!has_core || (node->parts & (STORE | OPENER | CLOSER | TIMER)) == STORE);
        assert_int_equal(gs_recovery_has_core(node->state), has_core);
        assert_int_equal(gs_recovery_is_store_usable(node->state), has_core && !has(&node->state, GS_MARK_OUTAGE));
        assert_int_equal(gs_recovery_is_ending(node->state), (node->parts & (FAILED | STOPPED)) != 0);
        assert_int_equal(gs_recovery_is_replacing_checkpoint(node->state), stage != 0);
        /* An abandoned fetch keeps its mark until the next recovery, because its core is still empty. */
        const unsigned current = stage & ~(node->state.phase != GS_PHASE_RECOVERING ? (unsigned)GS_MARK_GRAFTED : 0);
        assert_int_equal(current & (current - 1), 0);
    }
}

static void test_whatever_runs_may_report_at_any_time(void **unused) {
    static const struct {
        unsigned parts;
        enum gs_recovery_event event;
    } reports[] = {
        {TIMER, GS_ON_TIMER},
        {OPENER, GS_ON_OPENED},
        {CLOSER, GS_ON_CLOSED},
        {CLOSER, GS_ON_CLOSED_UNSTAGED},
        {STORE, GS_ON_STORE_AWAY},
        {STORE, GS_ON_STORE_BACK},
        {STORE, GS_ON_POLL},
        {STORE | CLOSER | STOPPED, GS_ON_LOG_INTACT},
        {STORE | CLOSER | STOPPED, GS_ON_LOG_HEALED},
        {STORE | CLOSER | STOPPED, GS_ON_LOG_DAMAGED},
        {STORE | CLOSER, GS_ON_SCAN_REJECTED},
        {CORE, GS_ON_CORE_ENDED},
        {CORE, GS_ON_CORE_SUPERSEDED},
        {CORE, GS_ON_SCAN_REQUESTED},
        {PART_SETS - 1, GS_ON_LEASE_VALID},
    };
    (void)unused;
    for (const struct node *node = reachable; node < reachable + reachable_count; node++) {
        assert_true(gs_recovery_allows(node->state, GS_ON_FAILURE));
        for (size_t i = 0; i < sizeof reports / sizeof *reports; i++) {
            assert_true((node->parts & reports[i].parts) == 0 || gs_recovery_allows(node->state, reports[i].event));
        }
    }
}

static void test_a_stop_waits_for_exactly_the_running_thread(void **unused) {
    (void)unused;
    for (const struct node *node = reachable; node < reachable + reachable_count; node++) {
        const struct node stopped = (node->parts & STOPPED) != 0 ? *node : after(*node, GS_ON_STOP);
        const bool is_busy = (stopped.parts & (OPENER | CLOSER)) != 0;
        assert_int_equal((stopped.parts & AWAITED) != 0, is_busy);
        const struct node ended =
            is_busy ? after(stopped, (stopped.parts & OPENER) != 0 ? GS_ON_OPENED : GS_ON_CLOSED) : stopped;
        assert_int_equal(ended.state.phase, GS_PHASE_STOPPED);
        assert_int_equal(ended.parts, STOPPED);
    }
}

static void test_only_its_completion_ends_pending_work(void **unused) {
    static const struct {
        unsigned mark;
        enum gs_recovery_event completion;
    } works[] = {{GS_MARK_CUT, GS_ON_LOG_CUT},
                 {GS_MARK_SET_ASIDE, GS_ON_LOG_SET_ASIDE},
                 {GS_MARK_REINDEX, GS_ON_INDEX_DISCARDED},
                 {GS_MARK_REDO, GS_ON_REPLAYED}};
    (void)unused;
    for (const struct node *node = reachable; node < reachable + reachable_count; node++) {
        for (enum gs_recovery_event event = 0; event < GS_RECOVERY_EVENTS; event++) {
            const unsigned marks = can_occur(*node, event) ? after(*node, event).state.marks : node->state.marks;
            for (size_t i = 0; i < sizeof works / sizeof *works; i++) {
                assert_true((node->state.marks & ~marks & works[i].mark) == 0 || event == works[i].completion);
            }
        }
        /* A core that reads the store begins with no work left. */
        if (can_occur(*node, GS_ON_RECOVERED) && !has(&node->state, GS_MARK_FETCH)) {
            assert_int_equal(after(*node, GS_ON_RECOVERED).state.marks, 0);
        }
    }
}

/* The log is not copied, so no other event may cause its deletion. */
static void test_the_log_is_emptied_only_right_after_the_peers_have_confirmed_it(void **unused) {
    (void)unused;
    for (const struct node *node = reachable; node < reachable + reachable_count; node++) {
        for (enum gs_recovery_event event = 0; event < GS_RECOVERY_EVENTS; event++) {
            const unsigned marks = can_occur(*node, event) ? after(*node, event).state.marks : 0;
            assert_true((marks & ~node->state.marks & GS_MARK_SET_ASIDE) == 0 || event == GS_ON_LEFT_BEHIND ||
                        event == GS_ON_EVACUATED);
        }
    }
}

static void test_every_state_can_lead_to_normal_service(void **unused) {
    static bool leads[REACHABLE_MAX];
    (void)unused;
    leads[*number_of((struct node){.state = {.phase = GS_PHASE_SERVING}, .parts = CORE | STORE}) - 1] = true;
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (size_t i = reachable_count; i-- > 0;) {
            for (enum gs_recovery_event event = 0; !leads[i] && event < GS_RECOVERY_EVENTS; event++) {
                leads[i] = can_occur(reachable[i], event) && leads[*number_of(after(reachable[i], event)) - 1];
                has_grown = has_grown || leads[i];
            }
        }
    }
    for (size_t i = 0; i < reachable_count; i++) {
        assert_int_equal(leads[i], !gs_recovery_is_ending(reachable[i].state));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_pair_of_state_and_event),
        cmocka_unit_test(test_an_impossible_event_and_a_dropped_action_abort),
        cmocka_unit_test(test_every_action_finds_the_parts_that_it_needs),
        cmocka_unit_test(test_the_answers_describe_the_node),
        cmocka_unit_test(test_whatever_runs_may_report_at_any_time),
        cmocka_unit_test(test_a_stop_waits_for_exactly_the_running_thread),
        cmocka_unit_test(test_only_its_completion_ends_pending_work),
        cmocka_unit_test(test_the_log_is_emptied_only_right_after_the_peers_have_confirmed_it),
        cmocka_unit_test(test_every_state_can_lead_to_normal_service),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
