/* Everything that one replica core remembers.
 *
 * Two kinds of state: *applied* is what memory holds; *stored* is what the store has confirmed. Applied runs ahead of
 * stored by the open group and the commit in flight; only stored things are shown, sent or answered. */
#ifndef GS_NODE_CORE_REPLICA_H
#define GS_NODE_CORE_REPLICA_H

#include "gossip/message.h"
#include "node/base/order.h"
#include "node/base/rng.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/confirm.h"
#include "node/core/cold/cold.h"
#include "node/core/compare/compare.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/forks/fork.h"
#include "node/core/home/home.h"
#include "node/core/identity/instances.h"
#include "node/core/index/indexes.h"
#include "node/core/jobs/jobs.h"
#include "node/core/log/group.h"
#include "node/core/log/lag.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"
#include "node/core/receive/causal.h"
#include "node/core/receive/held.h"
#include "node/core/rules/rules.h"
#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/cells.h"
#include "node/core/state/compact.h"
#include "node/core/state/document.h"
#include "node/core/state/expiry.h"
#include "node/core/state/idempotency.h"
#include "node/core/state/ledger.h"
#include "node/core/volatile/volatile.h"
#include "node/core/waits/waits.h"

struct gs_core {
    struct gs_core_config config;
    struct gs_rng rng;
    struct gs_core_stats stats;
    uint64_t now_ms;
    uint64_t mono_ms;
    gs_hlc clock;
    struct gs_clocks clocks;
    bool recovering;
    bool waiting_for_peers; /* before the first write after a start */
    bool names_changed;     /* a region's plain name has passed to another origin, or fields have got or lost a second
                               name: views show the old ones */
    bool declared;          /* the log says what this node reads: forms.h */
    bool is_witnessed;      /* the log ends where this machine has numbered last (numbered.h) */
    bool begin_anew;        /* the wait for peers ends with a new incarnation */
    bool has_noted_self;    /* our own incarnation, as this disk remembers it, not as the log tells it */
    gs_incarnation noted_self;
    gs_instance noted_machine;
    bool note_self;                /* the note of it must be written */
    gs_incarnation latest_told;    /* the latest of our incarnations that a peer has told of */
    struct gs_statement statement; /* of this run */
    uint64_t counter_mono_ms;      /* when we last answered a rival */
    struct gs_instance_seen instances[INSTANCES_MAX];
    uint32_t instance_count;
    struct gs_held *held; /* owned; oldest first */
    size_t held_bytes;
    bool look_at_releases; /* the log may have a new one */
    uint64_t rights_moves; /* deltas applied that may give an origin rights */
    bool reading_fork;     /* our side of fork_read's fork is being read from the log */
    gs_origin fork_read;
    struct gs_fork_read fork_log_read;
    struct gs_fork_search fork_search;
    struct gs_decision *decisions; /* owned */
    uint32_t decision_count, decision_capacity;
    uint64_t stuck_mono_ms; /* when stuck queues are looked for next */
    struct gs_cut cut;      /* that the store is to make; seq and origin are set when must_cut is */
    bool must_cut;
    uint64_t left_behind_mono_ms; /* since when others have been out of reach (left_behind.c); 0: they are not */
    uint64_t gone_mono_ms;        /* since when a member reports that events missing here are gone; 0: none does */
    bool is_stale;                /* that is confirmed: the region takes no writes (left_behind.h) */
    struct gs_rejoin rejoin;
    bool must_set_aside;
    struct gs_import import;
    struct gs_update later;            /* notes that leave with this step's update */
    bool halted;                       /* a rival that began earlier lives */
    const struct gs_invariant *broken; /* once it is, nothing leaves this core any more */
    bool store_away;                   /* nothing is known to get stored: see away.c */
    bool must_reload;                  /* memory holds what must not be stored: see gs_core_reincarnate */
    uint64_t start_deadline_mono_ms;

    struct gs_origin_state **origins; /* sorted by origin; owned */
    uint32_t origin_count, origin_capacity;
    struct gs_origin_state *self;
    struct gs_vector applied;
    struct gs_vector stored;
    struct gs_vector young; /* stored, as of the last exchange; */
    struct gs_vector aged;  /* as of the one before it: what was pushed by then has arrived, or is lost */

    struct gs_closings closings;
    struct gs_unconfirmed unconfirmed;
    struct gs_keepers keepers;
    struct gs_homes homes;
    struct gs_spend_note *spend_notes; /* spend.c: aggregates that were deleted and may have rights of ours; owned */
    bool spend_again;                  /* all are to be looked at: somebody else's may be ours now */
    bool retired;                      /* this node's key has been ended for good: it takes no writes */

    struct gs_ledger ledger;
    struct gs_table cells;
    struct gs_arena restored_cells; /* where a start has put cells: there may be millions, and they stay */
    struct gs_cold cold;
    struct gs_rulebook rules;
    struct gs_indexes indexes;
    struct gs_expiries expiries;
    struct gs_order listed;  /* the cells whose aggregates exist, by name */
    uint64_t unlisted_group; /* of the newest deletion: a list that lacks it is shown once that is stored */
    struct gs_cell *shown_oldest, *shown_newest; /* cells that keep a view */
    size_t shown_bytes;
    struct gs_volatile volatiles;
    struct gs_aggregate *empty; /* stands for aggregates that were never written */
    uint64_t check_round;
    struct gs_digest digest;
    struct gs_compaction compaction;
    struct gs_compares compares;
    struct gs_jobs jobs;
    struct gs_members members;
    struct gs_bootstrap bootstrap;
    uint64_t pull_not_before_mono_ms; /* a sync job's rate cap */
    uint32_t heal_waiting;            /* rebuilds that wait for the log to be healed */
    uint64_t heal_deadline_mono_ms;
    bool heal_failed; /* not long ago */
    uint64_t heal_failed_mono_ms;
    struct gs_table idempotency;
    struct gs_idempotency_entry *idempotency_oldest, *idempotency_newest;
    struct gs_idempotency_entry *idempotency_unkept; /* the first that is in no keep; NULL: none */
    uint64_t idempotency_number;                     /* of the newest entry ever */
    struct gs_leaving_requests leaving;

    uint64_t position;            /* of the last record applied, as the log will have it */
    uint64_t checkpoint_position; /* what a start found kept is as of there */
    uint64_t base_position;       /* records up to there may be gone; 0: none is */
    struct gs_vector base;        /* the heads there */
    gs_hlc base_clock;            /* the greatest clock up to there, if this core moved it; 0: not known */
    uint64_t keeping_low;         /* of the attested keep under way; 0: it is not attested */
    uint64_t truncate_low;        /* of the last attested keep that is written */
    uint64_t truncate_mono_ms;    /* the next step not before */
    uint32_t truncate_turn;
    bool truncating; /* a step is under way */
    bool attested;   /* the checkpoint that a start found says what root its states make: */
    gs_hash attested_root;
    uint64_t attested_count;
    uint64_t changes; /* applied to aggregates, ever */
    struct gs_cell *behind_oldest, *behind_newest;
    struct gs_cell *far[GS_KEEP_STATES]; /* that have many events since their kept state */
    uint32_t far_count;
    uint64_t kept_idempotency, kept_ledger; /* numbers of the last entries that are kept */
    bool keeping;                           /* a keep is under way */
    struct gs_keep_undo {                   /* of the keep under way, in case it fails */
        struct gs_cell *cells[GS_KEEP_STATES_MAX];
        uint32_t count;
        uint64_t position; /* before the first event that is in no keep then */
        uint64_t idempotency, ledger;
    } undo;
    uint64_t keep_mono_ms;       /* the next one not before */
    uint64_t keep_large_mono_ms; /* a large aggregate is not in one before */

    struct gs_batch_writer writer; /* own events of the open group */
    struct gs_group open;
    struct gs_group flight;
    bool in_flight;
    uint64_t stored_group;
    uint32_t tails_unchecked;    /* origins */
    struct gs_command **backlog; /* writes that found no room; a ring */
    uint32_t backlog_head, backlog_count, backlog_capacity;
    struct gs_waits waits;

    struct gs_peer_state peers[GS_CORE_PEERS_MAX];
    uint32_t peer_count;
    uint64_t ping_mono_ms; /* next look at the links, if there are any */
    uint64_t sync_mono_ms; /* next exchange with a random peer */
    bool ack_due;          /* something was received that no own batch acknowledges yet */
    uint64_t ack_mono_ms;
    struct {
        uint64_t count; /* of commits, a power of two */
        uint64_t last_seq;
        uint64_t ms;           /* when the first of them was sealed */
        uint64_t bytes_before; /* own log bytes before them */
    } commits[COMMITS_KEPT];   /* own commits of this life, oldest first; see lag.c */
    uint32_t commit_count;
    uint64_t own_bytes;
};

#endif
