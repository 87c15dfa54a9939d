#include "node/runtime/recovery/machine.h"

#include "node/base/assertion.h"

#include <stddef.h>

#define IN(phase) (1 << GS_PHASE_##phase)
#define TO(phase) .moves = true, .to = GS_PHASE_##phase

/* Sets of phases. */
enum {
    ALWAYS = (1 << GS_PHASES) - 1,
    WITH_CORE = IN(SERVING) | IN(FAILING),
    REPAIRING = IN(HEALING) | IN(EVACUATING) | IN(GRAFTING),
    WITH_THREAD = WITH_CORE | REPAIRING | IN(SWITCHING) | IN(FAILED), /* the store's thread may report events */
    IN_TRANSIT = IN(OPENING) | IN(CLOSING),
    ENDING = IN(FAILING) | IN(ABORTING) | IN(FAILED) | IN(STOPPING) | IN(STOPPED),
    /* The healer is reset only when the store has closed, so it may finish while the store closes. */
    WITH_HEALER = WITH_THREAD | IN(CLOSING) | ENDING,
};

/* Sets of marks. */
enum {
    REPLACING = GS_MARK_FETCH | GS_MARK_GRAFT | GS_MARK_GRAFTED,
    NO_REPLAY = GS_MARK_FETCH | GS_MARK_GRAFT,
    LOG_WORK = GS_MARK_CUT | GS_MARK_SET_ASIDE, /* it precedes all other steps of a recovery */
    ABANDONED = GS_MARK_SET_ASIDE | GS_MARK_NEEDS_SNAPSHOT,
    PLANNED = GS_MARK_INSTALLED | GS_MARK_SET_ASIDE | GS_MARK_REINDEX | REPLACING, /* the store itself is sound */
    TRANSIENT = GS_MARK_OUTAGE | GS_MARK_SCAN_AWAITED | GS_MARK_SCAN_REJECTED,
};

/* A row applies in the phases `from`, if one of the marks `with` (unless that is 0) and none of `without` is set. */
struct row {
    enum gs_recovery_event event;
    unsigned from, with, without;
    bool moves;
    enum gs_recovery_phase to;
    unsigned set, clear;
    enum gs_recovery_action action;
};

/* The first row that applies decides. An event without such a row cannot occur. */
static const struct row table[] = {
    /* A start, and the attempts to open the store. */
    {GS_ON_START, .from = IN(STARTING), TO(RECOVERING), .action = GS_DO_RECOVER},
    {GS_ON_STAND_BY, .from = IN(STARTING), TO(STANDBY)},
    {GS_ON_LEASE_VALID, .from = IN(STANDBY), TO(WAITING), .action = GS_DO_RETRY_NOW},
    {GS_ON_LEASE_VALID, .from = ALWAYS & ~(IN(STARTING) | IN(RECOVERING))},
    {GS_ON_TIMER, .from = IN(WAITING), TO(OPENING), .action = GS_DO_OPEN_STORE},
    {GS_ON_OPENED, .from = IN(OPENING), TO(RECOVERING), .action = GS_DO_RECOVER},
    {GS_ON_ATTEMPT_FAILED, .from = IN(OPENING) | IN(RECOVERING), TO(WAITING), .action = GS_DO_RETRY_LATER},

    /* A recovery. */
    {GS_ON_LOG_CUT, .from = IN(RECOVERING), .with = GS_MARK_CUT, .clear = GS_MARK_CUT},
    {GS_ON_LOG_SET_ASIDE, .from = IN(RECOVERING), .with = GS_MARK_SET_ASIDE, .without = GS_MARK_CUT,
     .clear = GS_MARK_SET_ASIDE | REPLACING},
    {GS_ON_STORE_ACCEPTED, .from = IN(RECOVERING), .without = LOG_WORK, .clear = GS_MARK_NEEDS_SNAPSHOT},
    {GS_ON_INDEX_DISCARDED, .from = IN(RECOVERING), .with = GS_MARK_REINDEX, .without = LOG_WORK | NO_REPLAY,
     .clear = GS_MARK_REINDEX},
    {GS_ON_REPLAY_BEGUN, .from = IN(RECOVERING), .without = LOG_WORK | NO_REPLAY | GS_MARK_REINDEX,
     .clear = GS_MARK_REREAD},
    {GS_ON_STATES_MISSING, .from = IN(RECOVERING), .without = LOG_WORK | NO_REPLAY, .set = GS_MARK_NEEDS_SNAPSHOT},
    {GS_ON_REPLAYED, .from = IN(RECOVERING), .with = GS_MARK_GRAFTED, .without = LOG_WORK | GS_MARK_NEEDS_SNAPSHOT,
     .clear = GS_MARK_REDO | GS_MARK_GRAFTED, .action = GS_DO_FORGET_DAMAGE},
    {GS_ON_REPLAYED, .from = IN(RECOVERING), .without = LOG_WORK | NO_REPLAY, .clear = GS_MARK_REDO},
    {GS_ON_RECOVERED, .from = IN(RECOVERING), .with = GS_MARK_FETCH, .without = LOG_WORK | GS_MARK_NEEDS_SNAPSHOT,
     TO(SERVING), .clear = GS_MARK_REREAD},
    {GS_ON_RECOVERED, .from = IN(RECOVERING),
     .without = LOG_WORK | GS_MARK_NEEDS_SNAPSHOT | REPLACING | GS_MARK_REINDEX | GS_MARK_REREAD | GS_MARK_REDO,
     TO(SERVING)},
    {GS_ON_REPAIR_NEEDED, .from = IN(RECOVERING), .with = GS_MARK_GRAFT, .without = LOG_WORK, TO(GRAFTING),
     .clear = GS_MARK_REREAD, .action = GS_DO_GRAFT},
    {GS_ON_REPAIR_NEEDED, .from = IN(RECOVERING), .without = LOG_WORK, TO(HEALING), .clear = GS_MARK_REREAD,
     .action = GS_DO_HEAL},

    /* The reasons for replacing a core. */
    {GS_ON_CUT_DECIDED, .from = WITH_CORE, .set = GS_MARK_CUT},
    {GS_ON_LEFT_BEHIND, .from = WITH_CORE, .set = GS_MARK_SET_ASIDE},
    {GS_ON_STATE_LOST, .from = WITH_CORE, .set = GS_MARK_REREAD},
    {GS_ON_REDO_FAILED, .from = WITH_CORE, .set = GS_MARK_REDO},
    {GS_ON_INDEX_DAMAGED, .from = WITH_CORE, .set = GS_MARK_REINDEX, .action = GS_DO_END_CORE},
    {GS_ON_SNAPSHOT_INSTALLED, .from = WITH_CORE, .without = NO_REPLAY, .set = GS_MARK_INSTALLED},

    /* The replacement. */
    {GS_ON_CORE_SUPERSEDED, .from = IN(SERVING), .with = GS_MARK_INSTALLED, TO(SWITCHING),
     .clear = TRANSIENT | GS_MARK_REREAD, .action = GS_DO_SWITCH},
    {GS_ON_TIMER, .from = IN(SWITCHING), TO(SERVING), .clear = GS_MARK_INSTALLED, .action = GS_DO_BEGIN_SUCCESSOR},
    {GS_ON_CORE_SUPERSEDED, .from = IN(SERVING), TO(CLOSING), .clear = TRANSIENT, .action = GS_DO_RELOAD},
    {GS_ON_CORE_ENDED, .from = IN(SERVING), TO(CLOSING), .clear = TRANSIENT, .action = GS_DO_RELOAD},
    {GS_ON_CLOSED, .from = IN(CLOSING), .with = PLANNED, TO(WAITING), .clear = GS_MARK_INSTALLED,
     .action = GS_DO_RETRY_NOW},
    {GS_ON_CLOSED, .from = IN(CLOSING), TO(WAITING), .action = GS_DO_RETRY_LATER},
    {GS_ON_CLOSED_UNSTAGED, .from = IN(CLOSING), TO(WAITING), .clear = GS_MARK_INSTALLED, .action = GS_DO_RETRY_LATER},

    /* An outage. */
    {GS_ON_STORE_AWAY, .from = WITH_THREAD, .without = GS_MARK_OUTAGE, .set = GS_MARK_OUTAGE,
     .action = GS_DO_BEGIN_OUTAGE},
    {GS_ON_STORE_AWAY, .from = WITH_THREAD},
    {GS_ON_STORE_BACK, .from = WITH_THREAD, .with = GS_MARK_OUTAGE, .clear = GS_MARK_OUTAGE,
     .action = GS_DO_END_OUTAGE},
    {GS_ON_STORE_BACK, .from = WITH_THREAD},

    /* A scan of the log while a core runs. */
    {GS_ON_SCAN_REQUESTED, .from = WITH_CORE, .set = GS_MARK_SCAN_AWAITED, .action = GS_DO_HEAL},
    {GS_ON_SCAN_REJECTED, .from = WITH_CORE, .with = GS_MARK_SCAN_AWAITED, .set = GS_MARK_SCAN_REJECTED},
    {GS_ON_SCAN_REJECTED, .from = WITH_HEALER},
    {GS_ON_POLL, .from = IN(SERVING), .with = GS_MARK_SCAN_REJECTED,
     .clear = GS_MARK_SCAN_AWAITED | GS_MARK_SCAN_REJECTED, .action = GS_DO_REJECT_SCAN},
    {GS_ON_POLL, .from = WITH_THREAD},
    {GS_ON_LOG_INTACT, .from = IN(SERVING), .clear = GS_MARK_SCAN_AWAITED, .action = GS_DO_REPORT_SCAN},
    {GS_ON_LOG_HEALED, .from = IN(SERVING), .clear = GS_MARK_SCAN_AWAITED, .action = GS_DO_REPORT_SCAN},
    {GS_ON_LOG_DAMAGED, .from = IN(SERVING), .clear = GS_MARK_SCAN_AWAITED, .action = GS_DO_REPORT_SCAN},

    /* A scan after a failed recovery. */
    {GS_ON_LOG_HEALED, .from = IN(HEALING), TO(CLOSING), .clear = TRANSIENT, .action = GS_DO_RELOAD},
    {GS_ON_LOG_INTACT, .from = IN(HEALING), .with = GS_MARK_NEEDS_SNAPSHOT, TO(EVACUATING), .action = GS_DO_EVACUATE},
    {GS_ON_LOG_INTACT, .from = IN(HEALING), .action = GS_DO_GIVE_UP},
    {GS_ON_LOG_DAMAGED, .from = IN(HEALING), .action = GS_DO_GIVE_UP},
    {GS_ON_LOG_INTACT, .from = WITH_HEALER},
    {GS_ON_LOG_HEALED, .from = WITH_HEALER},
    {GS_ON_LOG_DAMAGED, .from = WITH_HEALER},

    /* A snapshot replaces the checkpoint. If that does not help, it replaces the log too. */
    {GS_ON_EVACUATED, .from = IN(EVACUATING), .with = GS_MARK_GRAFTED, TO(CLOSING), .set = GS_MARK_SET_ASIDE,
     .clear = TRANSIENT, .action = GS_DO_RELOAD},
    {GS_ON_EVACUATED, .from = IN(EVACUATING), TO(CLOSING), .set = GS_MARK_FETCH, .clear = TRANSIENT,
     .action = GS_DO_RELOAD},
    {GS_ON_FETCH_BYPASSED, .from = WITH_CORE, .with = GS_MARK_FETCH, .set = ABANDONED},
    {GS_ON_SNAPSHOT_STAGED, .from = WITH_CORE, .with = GS_MARK_FETCH, .set = GS_MARK_GRAFT, .clear = GS_MARK_FETCH},
    {GS_ON_GRAFTED, .from = IN(GRAFTING), TO(CLOSING), .set = GS_MARK_GRAFTED,
     .clear = TRANSIENT | GS_MARK_GRAFT | GS_MARK_NEEDS_SNAPSHOT, .action = GS_DO_RELOAD},
    {GS_ON_GRAFT_INTERRUPTED, .from = IN(GRAFTING), TO(CLOSING),
     .clear = TRANSIENT | GS_MARK_GRAFT | GS_MARK_NEEDS_SNAPSHOT, .action = GS_DO_RELOAD},
    {GS_ON_GRAFT_FAILED, .from = IN(GRAFTING), TO(CLOSING), .set = GS_MARK_GRAFTED | ABANDONED,
     .clear = TRANSIENT | GS_MARK_GRAFT, .action = GS_DO_RELOAD},

    /* A failure. The owner stops the node some time later. */
    {GS_ON_FAILURE, .from = ENDING},
    {GS_ON_FAILURE, .from = IN(SERVING), TO(FAILING), .action = GS_DO_NOTIFY_OWNER},
    {GS_ON_FAILURE, .from = IN_TRANSIT, TO(ABORTING), .action = GS_DO_NOTIFY_OWNER},
    {GS_ON_FAILURE, .from = ALWAYS, TO(FAILED), .action = GS_DO_NOTIFY_OWNER},
    {GS_ON_CORE_ENDED, .from = IN(FAILING), TO(ABORTING), .clear = TRANSIENT, .action = GS_DO_DISCARD_CORE},
    {GS_ON_CORE_SUPERSEDED, .from = IN(FAILING), TO(ABORTING), .clear = TRANSIENT, .action = GS_DO_DISCARD_CORE},
    /* The owner steps the core when it is notified, so the core may end within the step that reports its end. */
    {GS_ON_CORE_ENDED, .from = IN(ABORTING)},
    {GS_ON_TIMER, .from = IN(FAILED)},
    {GS_ON_OPENED, .from = IN(ABORTING), TO(FAILED)},
    {GS_ON_CLOSED, .from = IN(ABORTING), TO(FAILED)},
    {GS_ON_CLOSED_UNSTAGED, .from = IN(ABORTING), TO(FAILED)},

    /* A stop. */
    {GS_ON_STOP, .from = IN_TRANSIT | IN(ABORTING), TO(STOPPING), .action = GS_DO_AWAIT_THREAD},
    {GS_ON_STOP, .from = ALWAYS & ~(IN(STOPPING) | IN(STOPPED)), TO(STOPPED)},
    {GS_ON_OPENED, .from = IN(STOPPING), TO(STOPPED), .action = GS_DO_CONTINUE_STOP},
    {GS_ON_CLOSED, .from = IN(STOPPING), TO(STOPPED), .action = GS_DO_CONTINUE_STOP},
    {GS_ON_CLOSED_UNSTAGED, .from = IN(STOPPING), TO(STOPPED), .action = GS_DO_CONTINUE_STOP},
};

static bool is_among(struct gs_recovery state, unsigned phases) {
    return (phases >> state.phase & 1) != 0;
}

static const struct row *find_row(struct gs_recovery state, enum gs_recovery_event event) {
    for (const struct row *row = table; row < table + sizeof table / sizeof *table; row++) {
        if (row->event == event && is_among(state, row->from) && (row->with == 0 || (state.marks & row->with) != 0) &&
            (state.marks & row->without) == 0) {
            return row;
        }
    }
    return NULL;
}

bool gs_recovery_allows(struct gs_recovery state, enum gs_recovery_event event) {
    return find_row(state, event) != NULL;
}

enum gs_recovery_action gs_recovery_step(struct gs_recovery *state, enum gs_recovery_event event) {
    const struct row *row = find_row(*state, event);
    GS_ASSERT(row != NULL);
    state->phase = row->moves ? row->to : state->phase;
    state->marks = (state->marks & ~row->clear) | row->set;
    return row->action;
}

void gs_recovery_record(struct gs_recovery *state, enum gs_recovery_event event) {
    const enum gs_recovery_action action = gs_recovery_step(state, event);
    GS_ASSERT(action == GS_DO_NOTHING);
}

bool gs_recovery_is_in(struct gs_recovery state, enum gs_recovery_phase phase) {
    return state.phase == phase;
}

bool gs_recovery_has(struct gs_recovery state, enum gs_recovery_mark mark) {
    return (state.marks & (unsigned)mark) != 0;
}

bool gs_recovery_has_core(struct gs_recovery state) {
    return is_among(state, WITH_CORE);
}

bool gs_recovery_is_store_usable(struct gs_recovery state) {
    return gs_recovery_has_core(state) && !gs_recovery_has(state, GS_MARK_OUTAGE);
}

bool gs_recovery_is_replacing_checkpoint(struct gs_recovery state) {
    return (state.marks & REPLACING) != 0;
}

bool gs_recovery_is_ending(struct gs_recovery state) {
    return is_among(state, ENDING);
}
