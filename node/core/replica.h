/* The state of one replica, for the core and its tests. Every module may read `origins`, `cells`, `log` and `peers`.
 * The struct behind each pointer is defined in the private.h of its folder, and storage.h allocates it.
 *
 * An event is *applied* when memory reflects it, and *stored* when the store has confirmed it. The applied state is
 * ahead of the stored state by the commit that is being stored and the one being collected. Only stored state is
 * returned to clients or sent to peers. */
#ifndef GS_NODE_CORE_REPLICA_H
#define GS_NODE_CORE_REPLICA_H

#include "node/base/rng.h"
#include "node/core/core.h"
#include "node/core/log/group.h"
#include "node/core/mode.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/peer.h"
#include "node/core/state/cells.h"

struct gs_core {
    /* All modules share these fields. */
    struct gs_core_config config;
    uint64_t now_ms, mono_ms; /* the wall clock and the monotonic clock of the current step */
    struct gs_rng rng;
    struct gs_mode mode;
    struct gs_core_stats stats;
    struct gs_update later; /* writes of metadata files, which are added to the core's output at the end of the step */
    /* The number of the latest commit with a `strike` operation, which removes a member from an ended leaderboard
     * season (state/strikes.h). */
    uint64_t strike_commit;

    /* These fields track this node's identity and all origins (identity/, origins/, closing/, drain/). */
    struct gs_start *start;
    struct gs_catch_up *catch_up;
    struct gs_absent *absent;
    struct gs_own_incarnation *incarnation;
    struct gs_instances *instances;
    struct gs_registry origins;
    struct gs_closings *closings;
    struct gs_unconfirmed *unconfirmed;
    struct gs_drains *drains;

    /* These fields hold the aggregates (state/), and the data that other modules derive from them. */
    struct gs_cells cells;
    struct gs_idempotency_keys *idempotency;
    struct gs_ledger *ledger;
    struct gs_expiries *expiries;
    struct gs_timers *timers;
    struct gs_erasures *erasures;
    struct gs_compaction *compaction;
    struct gs_cold *cold;
    struct gs_rulebook *rules;
    struct gs_action_table *action_table; /* actions/definitions.c allocates it with the first action */
    struct gs_backend *backend;
    struct gs_indexes *indexes;
    struct gs_digest *digest;
    struct gs_homes *homes;
    struct gs_follow *follow;
    struct gs_volatile *volatiles;

    /* These fields track clients' commands and peers' batches in progress (write/, waits/, turns/, receive/). */
    struct gs_timing *timing; /* that of the write whose attempt is running, or NULL */
    struct gs_calls *calls;
    struct gs_spend *spend;
    struct gs_waits *waits;
    struct gs_turns *turns;
    struct gs_validation *validation;
    struct gs_quarantine *quarantine;
    struct gs_ack *ack;

    /* These fields track the log's commits, checkpoints and truncation (log/). */
    struct gs_groups log;
    struct gs_keeping *keep;
    struct gs_base_state *base;
    struct gs_truncating *truncation;
    struct gs_lag *lag;

    /* These fields track the other regions and the replication with them (peers/). */
    struct gs_peers peers;
    struct gs_sync *sync;
    struct gs_members *members;
    struct gs_clocks *clocks;
    struct gs_forms *forms;
    struct gs_keepers *keepers;

    /* These fields track the verification and repair of the replica (forks/, merge/, lost/, snapshot/, compare/,
     * jobs/). */
    struct gs_forks *forks;
    struct gs_decisions *decisions;
    struct gs_import *import;
    struct gs_merge *merge;
    struct gs_lost_marks *lost_marks;
    struct gs_lost_copies *lost_copies;
    struct gs_bootstrap *bootstrap;
    struct gs_left_behind *left_behind;
    struct gs_compares *compares;
    struct gs_jobs *jobs;
    struct gs_damage_wait *damage;
};

#endif
