#include "node/runtime/recovery/machine.h"

#include "node/base/assertion.h"

#include <stddef.h>
#include <stdint.h>

#define ON(event) (UINT64_C(1) << GS_ON_##event)
#define IN(phase) (1 << GS_PHASE_##phase)
#define TO(phase) .moves = true, .to = GS_PHASE_##phase
#define RELOAD(cleared) TO(CLOSING), .clear = TRANSIENT | (cleared), .action = GS_DO_RELOAD

/* Sets of events. */
#define CORE_END (ON(CORE_ENDED) | ON(CORE_SUPERSEDED))
#define THREAD_END (ON(OPENED) | ON(CLOSED) | ON(CLOSED_UNSTAGED))
#define SCAN_END (ON(LOG_INTACT) | ON(LOG_HEALED) | ON(LOG_DAMAGED))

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
    /* The snapshot cannot become the checkpoint. A peer may have lost records since the evacuation, so the node
     * repeats the recovery and the evacuation before it empties the log. */
    ABANDONED = GS_MARK_GRAFTED | GS_MARK_REREAD | GS_MARK_NEEDS_SNAPSHOT,
    PLANNED = GS_MARK_INSTALLED | GS_MARK_SET_ASIDE | GS_MARK_REINDEX | REPLACING, /* the store itself is sound */
    TRANSIENT = GS_MARK_OUTAGE | GS_MARK_SCAN_AWAITED | GS_MARK_SCAN_REJECTED,
};

/* A row applies in the phases `from`, if one of the marks `with` (unless that is 0) and none of `without` is set. */
struct row {
    uint64_t events;
    unsigned from, with, without;
    bool moves;
    enum gs_recovery_phase to;
    unsigned set, clear;
    enum gs_recovery_action action;
};

/* The first row that applies decides. An event without such a row cannot occur. */
static const struct row table[] = {
    /* A start, and the attempts to open the store. */
    {ON(START), .from = IN(STARTING), TO(RECOVERING), .action = GS_DO_RECOVER},
    {ON(STAND_BY), .from = IN(STARTING), TO(STANDBY)},
    {ON(LEASE_VALID), .from = IN(STANDBY), TO(WAITING), .action = GS_DO_RETRY_NOW},
    {ON(LEASE_VALID), .from = ALWAYS & ~(IN(STARTING) | IN(RECOVERING))},
    {ON(TIMER), .from = IN(WAITING), TO(OPENING), .action = GS_DO_OPEN_STORE},
    {ON(OPENED), .from = IN(OPENING), .with = GS_MARK_GRAFTED, TO(RECOVERING), .clear = NO_REPLAY,
     .action = GS_DO_RECOVER},
    {ON(OPENED), .from = IN(OPENING), TO(RECOVERING), .action = GS_DO_RECOVER},
    {ON(ATTEMPT_FAILED), .from = IN(OPENING) | IN(RECOVERING), TO(WAITING), .action = GS_DO_RETRY_LATER},

    /* A recovery. */
    {ON(LOG_CUT), .from = IN(RECOVERING), .with = GS_MARK_CUT, .clear = GS_MARK_CUT},
    {ON(LOG_SET_ASIDE), .from = IN(RECOVERING), .with = GS_MARK_SET_ASIDE, .without = GS_MARK_CUT,
     .clear = GS_MARK_SET_ASIDE | REPLACING},
    {ON(STORE_ACCEPTED), .from = IN(RECOVERING), .without = LOG_WORK, .clear = GS_MARK_NEEDS_SNAPSHOT},
    {ON(INDEX_DISCARDED), .from = IN(RECOVERING), .with = GS_MARK_REINDEX, .without = LOG_WORK | NO_REPLAY,
     .clear = GS_MARK_REINDEX},
    {ON(REPLAY_BEGUN), .from = IN(RECOVERING), .without = LOG_WORK | NO_REPLAY | GS_MARK_REINDEX,
     .clear = GS_MARK_REREAD},
    {ON(STATES_MISSING), .from = IN(RECOVERING), .without = LOG_WORK | NO_REPLAY, .set = GS_MARK_NEEDS_SNAPSHOT},
    {ON(REPLAYED), .from = IN(RECOVERING), .with = GS_MARK_GRAFTED, .without = LOG_WORK | GS_MARK_NEEDS_SNAPSHOT,
     .clear = GS_MARK_REDO | GS_MARK_GRAFTED, .action = GS_DO_FORGET_DAMAGE},
    {ON(REPLAYED), .from = IN(RECOVERING), .without = LOG_WORK | NO_REPLAY, .clear = GS_MARK_REDO},
    {ON(RECOVERED), .from = IN(RECOVERING), .with = GS_MARK_FETCH, .without = LOG_WORK | GS_MARK_NEEDS_SNAPSHOT,
     TO(SERVING), .clear = GS_MARK_REREAD},
    {ON(RECOVERED), .from = IN(RECOVERING),
     .without = LOG_WORK | GS_MARK_NEEDS_SNAPSHOT | REPLACING | GS_MARK_REINDEX | GS_MARK_REREAD | GS_MARK_REDO,
     TO(SERVING)},
    {ON(REPAIR_NEEDED), .from = IN(RECOVERING), .with = GS_MARK_GRAFT, .without = LOG_WORK, TO(GRAFTING),
     .clear = GS_MARK_REREAD, .action = GS_DO_GRAFT},
    {ON(REPAIR_NEEDED), .from = IN(RECOVERING), .without = LOG_WORK, TO(HEALING), .clear = GS_MARK_REREAD,
     .action = GS_DO_HEAL},

    /* The reasons for replacing a core. */
    {ON(CUT_DECIDED), .from = WITH_CORE, .set = GS_MARK_CUT},
    {ON(LEFT_BEHIND), .from = WITH_CORE, .set = GS_MARK_SET_ASIDE},
    {ON(STATE_LOST), .from = WITH_CORE, .set = GS_MARK_REREAD},
    {ON(REDO_FAILED), .from = WITH_CORE, .set = GS_MARK_REDO},
    {ON(INDEX_DAMAGED), .from = WITH_CORE, .set = GS_MARK_REINDEX, .action = GS_DO_END_CORE},
    {ON(SNAPSHOT_INSTALLED), .from = WITH_CORE, .without = NO_REPLAY, .set = GS_MARK_INSTALLED},

    /* The replacement. */
    {ON(CORE_SUPERSEDED), .from = IN(SERVING), .with = GS_MARK_INSTALLED, TO(SWITCHING),
     .clear = TRANSIENT | GS_MARK_REREAD, .action = GS_DO_SWITCH},
    {ON(TIMER), .from = IN(SWITCHING), TO(SERVING), .clear = GS_MARK_INSTALLED, .action = GS_DO_BEGIN_SUCCESSOR},
    {CORE_END, .from = IN(SERVING), RELOAD(0)},
    {ON(CLOSED), .from = IN(CLOSING), .with = PLANNED, TO(WAITING), .clear = GS_MARK_INSTALLED,
     .action = GS_DO_RETRY_NOW},
    {ON(CLOSED), .from = IN(CLOSING), TO(WAITING), .action = GS_DO_RETRY_LATER},
    {ON(CLOSED_UNSTAGED), .from = IN(CLOSING), TO(WAITING), .clear = GS_MARK_INSTALLED, .action = GS_DO_RETRY_LATER},

    /* An outage. */
    {ON(STORE_AWAY), .from = WITH_THREAD, .without = GS_MARK_OUTAGE, .set = GS_MARK_OUTAGE,
     .action = GS_DO_BEGIN_OUTAGE},
    {ON(STORE_BACK), .from = WITH_THREAD, .with = GS_MARK_OUTAGE, .clear = GS_MARK_OUTAGE, .action = GS_DO_END_OUTAGE},
    {ON(STORE_AWAY) | ON(STORE_BACK), .from = WITH_THREAD},

    /* A scan of the log while a core runs. */
    {ON(SCAN_REQUESTED), .from = WITH_CORE, .set = GS_MARK_SCAN_AWAITED, .action = GS_DO_HEAL},
    {ON(SCAN_REJECTED), .from = WITH_CORE, .with = GS_MARK_SCAN_AWAITED, .set = GS_MARK_SCAN_REJECTED},
    {ON(POLL), .from = IN(SERVING), .with = GS_MARK_SCAN_REJECTED,
     .clear = GS_MARK_SCAN_AWAITED | GS_MARK_SCAN_REJECTED, .action = GS_DO_REJECT_SCAN},
    {ON(POLL), .from = WITH_THREAD},
    {SCAN_END, .from = IN(SERVING), .clear = GS_MARK_SCAN_AWAITED, .action = GS_DO_REPORT_SCAN},

    /* A scan after a failed recovery. */
    {ON(LOG_HEALED), .from = IN(HEALING), RELOAD(0)},
    {ON(LOG_INTACT), .from = IN(HEALING), .with = GS_MARK_NEEDS_SNAPSHOT, TO(EVACUATING), .action = GS_DO_EVACUATE},
    {SCAN_END, .from = IN(HEALING), .action = GS_DO_GIVE_UP},
    {SCAN_END | ON(SCAN_REJECTED), .from = WITH_HEALER},

    /* A snapshot replaces the checkpoint. If that does not help, it replaces the log too. */
    {ON(EVACUATED), .from = IN(EVACUATING), .with = GS_MARK_GRAFTED, .set = GS_MARK_SET_ASIDE, RELOAD(0)},
    {ON(EVACUATED), .from = IN(EVACUATING), .set = GS_MARK_FETCH, RELOAD(0)},
    {ON(FETCH_BYPASSED), .from = WITH_CORE, .with = GS_MARK_FETCH, .set = ABANDONED},
    {ON(SNAPSHOT_STAGED), .from = WITH_CORE, .with = GS_MARK_FETCH, .set = GS_MARK_GRAFT, .clear = GS_MARK_FETCH},
    {ON(GRAFTED), .from = IN(GRAFTING), .set = GS_MARK_GRAFTED, RELOAD(GS_MARK_GRAFT | GS_MARK_NEEDS_SNAPSHOT)},
    {ON(GRAFT_INTERRUPTED), .from = IN(GRAFTING), RELOAD(GS_MARK_GRAFT | GS_MARK_NEEDS_SNAPSHOT)},
    {ON(GRAFT_FAILED), .from = IN(GRAFTING), .set = ABANDONED, RELOAD(GS_MARK_GRAFT)},

    /* A failure. The owner stops the node some time later. */
    {ON(FAILURE), .from = ENDING},
    {ON(FAILURE), .from = IN(SERVING), TO(FAILING), .action = GS_DO_NOTIFY_OWNER},
    {ON(FAILURE), .from = IN_TRANSIT, TO(ABORTING), .action = GS_DO_NOTIFY_OWNER},
    {ON(FAILURE), .from = ALWAYS, TO(FAILED), .action = GS_DO_NOTIFY_OWNER},
    {CORE_END, .from = IN(FAILING), TO(ABORTING), .clear = TRANSIENT, .action = GS_DO_DISCARD_CORE},
    /* The owner steps the core when it is notified, so the core may end within the step that reports its end. */
    {ON(CORE_ENDED), .from = IN(ABORTING)},
    {ON(TIMER), .from = IN(FAILED)},
    {THREAD_END, .from = IN(ABORTING), TO(FAILED)},

    /* A stop. */
    {ON(STOP), .from = IN_TRANSIT | IN(ABORTING), TO(STOPPING), .action = GS_DO_AWAIT_THREAD},
    {ON(STOP), .from = ALWAYS & ~(IN(STOPPING) | IN(STOPPED)), TO(STOPPED)},
    {THREAD_END, .from = IN(STOPPING), TO(STOPPED), .action = GS_DO_CONTINUE_STOP},
};

static bool is_among(struct gs_recovery state, unsigned phases) {
    return (phases >> state.phase & 1) != 0;
}

static const struct row *find_row(struct gs_recovery state, enum gs_recovery_event event) {
    for (const struct row *row = table; row < table + sizeof table / sizeof *table; row++) {
        if ((row->events >> event & 1) != 0 && is_among(state, row->from) &&
            (row->with == 0 || (state.marks & row->with) != 0) && (state.marks & row->without) == 0) {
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
