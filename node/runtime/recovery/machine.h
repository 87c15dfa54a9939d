/* The state machine that decides how a node starts, recovers and stops (architecture.md, "Recovery"). It is pure:
 * the loop reports each event, carries out the resulting action, and asks the questions at the end of this file. */
#ifndef GS_NODE_RUNTIME_RECOVERY_MACHINE_H
#define GS_NODE_RUNTIME_RECOVERY_MACHINE_H

#include <stdbool.h>

enum gs_recovery_phase {
    GS_PHASE_STARTING,
    GS_PHASE_STANDBY,    /* the process waits for the lease */
    GS_PHASE_WAITING,    /* the timer for the next attempt runs */
    GS_PHASE_OPENING,    /* another thread opens the store */
    GS_PHASE_RECOVERING, /* the loop builds a core from the store, and does nothing else */
    GS_PHASE_SERVING,    /* a core runs */
    GS_PHASE_SWITCHING,  /* the core that was built from a snapshot begins with the loop's next turn */
    GS_PHASE_HEALING,    /* the healer fetches the damaged records that prevent a recovery */
    GS_PHASE_EVACUATING, /* the peers receive the log, so that their snapshot includes it */
    GS_PHASE_GRAFTING,   /* that snapshot becomes the checkpoint */
    GS_PHASE_CLOSING,    /* the store's thread is ending */
    GS_PHASE_FAILING,    /* the node has failed, and its core still completes commands */
    GS_PHASE_ABORTING,   /* the node has failed, and a thread is opening or closing the store */
    GS_PHASE_FAILED,     /* the node has failed, and has no core */
    GS_PHASE_STOPPING,   /* the node stops, and a thread is still opening or closing the store */
    GS_PHASE_STOPPED,
    GS_PHASES
};

/* What lasts across phases. */
enum gs_recovery_mark {
    /* Work for the next recovery. */
    GS_MARK_CUT = 1 << 0,       /* remove the records that a fork resolution or a suspension discards */
    GS_MARK_SET_ASIDE = 1 << 1, /* continue with an empty store */
    GS_MARK_REINDEX = 1 << 2,   /* discard the history index */
    GS_MARK_REREAD = 1 << 3,    /* read or rebuild all states, because the last core could not load one */
    GS_MARK_REDO = 1 << 4,      /* apply all redo lists at once, because a core could not apply one later */
    /* The repair of a truncated log's checkpoint. At most one of the last three is set. */
    GS_MARK_NEEDS_SNAPSHOT = 1 << 5,
    GS_MARK_FETCH = 1 << 6,   /* an empty core fetches the snapshot, and must neither write nor read the store */
    GS_MARK_GRAFT = 1 << 7,   /* the snapshot is staged */
    GS_MARK_GRAFTED = 1 << 8, /* if the next recovery fails too, the log is emptied */
    /* These end with the current core or store thread. */
    GS_MARK_INSTALLED = 1 << 9,      /* the store begins with a snapshot */
    GS_MARK_OUTAGE = 1 << 10,        /* the store's thread retries a commit, or hangs */
    GS_MARK_SCAN_AWAITED = 1 << 11,  /* the core has asked for the log to be repaired */
    GS_MARK_SCAN_REJECTED = 1 << 12, /* the core has yet to receive the healer's rejection */
};

/* All zeros is the initial state. Only gs_recovery_step writes it. */
struct gs_recovery {
    enum gs_recovery_phase phase;
    unsigned marks;
};

enum gs_recovery_event {
    /* From the node's owner and the lease. */
    GS_ON_START,
    GS_ON_STAND_BY,
    GS_ON_LEASE_VALID,
    GS_ON_FAILURE,
    GS_ON_STOP,
    /* From the retry timer, and the threads that open and close the store. */
    GS_ON_TIMER,
    GS_ON_OPENED, /* also after an error */
    GS_ON_CLOSED,
    GS_ON_CLOSED_UNSTAGED, /* closed, after a snapshot could not be stored */
    /* The steps of a recovery, and its three outcomes. */
    GS_ON_LOG_CUT,
    GS_ON_LOG_SET_ASIDE,
    GS_ON_STORE_ACCEPTED,
    GS_ON_INDEX_DISCARDED,
    GS_ON_REPLAY_BEGUN,
    GS_ON_STATES_MISSING, /* and a peer may have them */
    GS_ON_REPLAYED,
    GS_ON_RECOVERED,
    GS_ON_REPAIR_NEEDED, /* the store's thread runs without a core */
    GS_ON_ATTEMPT_FAILED,
    /* From the core. */
    GS_ON_CUT_DECIDED,
    GS_ON_LEFT_BEHIND,
    GS_ON_STATE_LOST,
    GS_ON_REDO_FAILED,
    GS_ON_FETCH_BYPASSED, /* the empty core has received a peer's log instead of a snapshot */
    GS_ON_SCAN_REQUESTED,
    GS_ON_CORE_ENDED,
    GS_ON_CORE_SUPERSEDED, /* it has ended, and a core has been built from the snapshot that it received */
    /* From the store's thread. */
    GS_ON_STORE_AWAY,
    GS_ON_STORE_BACK,
    GS_ON_SNAPSHOT_STAGED,
    GS_ON_SNAPSHOT_INSTALLED,
    /* From the parts that repair the store. */
    GS_ON_POLL, /* several times a second */
    GS_ON_INDEX_DAMAGED,
    GS_ON_SCAN_REJECTED, /* the healer is idle, although it was asked to begin */
    GS_ON_LOG_INTACT,
    GS_ON_LOG_HEALED,
    GS_ON_LOG_DAMAGED, /* damage remains, or the scan has failed */
    GS_ON_EVACUATED,
    GS_ON_GRAFTED,
    GS_ON_GRAFT_INTERRUPTED, /* by an error that a new attempt may avoid */
    GS_ON_GRAFT_FAILED,
    GS_RECOVERY_EVENTS
};

enum gs_recovery_action {
    GS_DO_NOTHING,
    GS_DO_RETRY_NOW,
    GS_DO_RETRY_LATER,
    GS_DO_OPEN_STORE,
    GS_DO_RECOVER,
    GS_DO_FORGET_DAMAGE,
    GS_DO_HEAL,
    GS_DO_EVACUATE,
    GS_DO_GRAFT,
    GS_DO_RELOAD,       /* free the core, if there is one, and close the store */
    GS_DO_DISCARD_CORE, /* the same, but no recovery follows */
    GS_DO_SWITCH,       /* free the core, keep the store, and start the timer */
    GS_DO_BEGIN_SUCCESSOR,
    GS_DO_BEGIN_OUTAGE,
    GS_DO_END_OUTAGE,
    GS_DO_REPORT_SCAN,   /* to the core */
    GS_DO_REJECT_SCAN,   /* likewise */
    GS_DO_END_CORE,      /* make the core request a reload as soon as no commit is in flight */
    GS_DO_GIVE_UP,       /* fail with the reason why the recovery has failed */
    GS_DO_NOTIFY_OWNER,  /* of the failure */
    GS_DO_AWAIT_THREAD,  /* the stop must wait for the thread that opens or closes the store */
    GS_DO_CONTINUE_STOP, /* that thread has ended */
};

/* Whether `event` can occur in `state`. */
bool gs_recovery_allows(struct gs_recovery state, enum gs_recovery_event event);
/* Advances `*state`, and returns what the caller must do. Asserts gs_recovery_allows. */
enum gs_recovery_action gs_recovery_step(struct gs_recovery *state, enum gs_recovery_event event)
    __attribute__((warn_unused_result));
/* gs_recovery_step for an event that never needs an action, which it asserts. */
void gs_recovery_record(struct gs_recovery *state, enum gs_recovery_event event);

bool gs_recovery_is_in(struct gs_recovery state, enum gs_recovery_phase phase);
bool gs_recovery_has(struct gs_recovery state, enum gs_recovery_mark mark);
bool gs_recovery_has_core(struct gs_recovery state);
/* True if there is a core, and its store has no outage. */
bool gs_recovery_is_store_usable(struct gs_recovery state);
/* True from the end of an evacuation until a recovery has verified the graft, or the repair is abandoned. */
bool gs_recovery_is_replacing_checkpoint(struct gs_recovery state);
/* True after a failure or a stop. The node then begins no work. */
bool gs_recovery_is_ending(struct gs_recovery state);

#endif
