/* The state of the modules in closing/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_CLOSING_PRIVATE_H
#define GS_NODE_CORE_CLOSING_PRIVATE_H

#include "gossip/ask_message.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/suspension.h"

/* The state of the module dismissal.h. */
struct gs_dismissal {
    bool is_received; /* a member has reported that this node's key has ended */
    bool is_final;    /* the members have no events of the key beyond `finals` */
    struct gs_vector finals;
    struct gs_vector listed; /* the log has been searched for lost events up to here */
    uint64_t read_mono_ms;   /* the earliest time for the next read of the log */
    struct gs_arena arena;   /* owns `events` and their records, which have `bytes` */
    struct gs_dismissed_event *events;
    uint32_t count, capacity;
    size_t bytes;
};

/* The state of the module lease.h. */
struct gs_peer_lease {
    uint64_t declared_ms;         /* this node's period in the log; 0 if there is none, or fewer than three members */
    struct gs_lease_word granted; /* the latest grant, or zeros */
    uint64_t started_mono_ms;     /* an earlier process may have granted leases until then */
    uint64_t ask_mono_ms;         /* the time of the next request */
    uint64_t refused;
    bool is_lifted;
};

/* The state of the module isolation.h. */
struct gs_isolation {
    bool is_watching; /* the setting applied at the last tick */
    uint64_t left_ms; /* until the region is isolated, as of `counted_mono_ms` */
    uint64_t counted_mono_ms;
};

/* The state of takeover.c, which walks through all aggregates for the rights of closed origins. */
struct gs_takeover {
    bool is_due; /* another walk must begin */
    bool is_walking;
    bool is_slow;            /* the walk is in its second pass */
    bool has_skipped;        /* the latest walk has left rights that were lent, or that it could not read or take */
    bool is_noted;           /* the store has GS_NOTE_TAKEOVER */
    size_t bucket;           /* the next one of core->cells.table */
    uint64_t resume_mono_ms; /* the walk pauses until this time */
    uint64_t cost_ms;        /* the estimated cost of the walk's events and loads so far */
    uint32_t ahead;          /* how many states the walk loads when it next lacks one */
    uint32_t reviewed_count; /* `closed_count` at the last review */
    gs_origin by;            /* the walks cover the closings that this origin has written up to `seq` */
    uint64_t seq;
};

/* Tracks the closing (permanent ending) of origins. It lists the proposals to close an origin, the closed origins and
 * the retired regions, each in the order in which their events were applied. */
struct gs_closings {
    struct gs_proposal *proposals; /* the proposals to close an origin; owned */
    uint32_t proposal_count, proposal_capacity;
    struct gs_closed *closed; /* the origins that are closed; owned */
    uint32_t closed_count, closed_capacity;
    struct gs_retired *retired; /* the retired regions; owned */
    uint32_t retired_count, retired_capacity;
    struct gs_suspension *suspensions; /* all that were ever proposed; owned */
    uint32_t suspension_count, suspension_capacity, open_suspension_count, held_suspension_count;
    uint64_t suspension_mono_ms; /* when this node next checks whether a step of a suspension is due */
    uint64_t held_commit;        /* the open commit when this core last applied a hold against its own key */
    gs_origin waived_by;         /* the incarnation that an operator has allowed to vote (earlier_votes.h), or zeros */
    struct gs_peer_lease lease;
    struct gs_isolation isolation;
    struct gs_failure failure;
    uint64_t notice_mono_ms; /* when this node repeats the notice of its failure, or 0 if it has none */
    bool has_failed_probe;
    uint32_t folded_count; /* the number of closed origins that responses omit from version vectors */
    uint64_t fold_mono_ms; /* when `folded_count` was last updated */
    /* The time at which this node found that no other member has its last events of an origin that is being closed
     * (gs_proof_is_orphaned), or 0. */
    uint64_t orphan_mono_ms;
    uint64_t rival_mono_ms; /* when a peer last reported another process with this node's key, or 0 */
    bool self_ended;        /* this node's origin is being closed, and writes nothing more */
    bool key_ended;         /* this node's key was rotated or retired, and a node with another key closes its origins */
    struct gs_takeover takeover;
    struct gs_dismissal dismissal;
};

/* This region's incarnations that ended because a member did not respond at startup or the database restarted. An
 * operator may confirm that this disk has all their events. A metadata file preserves the list across restarts. */
struct gs_unconfirmed {
    struct gs_unconfirmed_origin {
        gs_origin origin;
        uint64_t seq;      /* the incarnation's last event on this disk when it ended */
        bool is_confirmed; /* an operator has confirmed the disk as complete since this process started */
    } origins[GS_UNCONFIRMED_MAX];
    uint32_t count;
};

#endif
