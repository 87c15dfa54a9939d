/* The single allocation that holds a core and the private state of all its modules.
 *
 * Only the files that run the step, directly in node/core, and tests may include this header. */
#ifndef GS_NODE_CORE_STORAGE_H
#define GS_NODE_CORE_STORAGE_H

#include "node/core/actions/private.h"
#include "node/core/closing/private.h"
#include "node/core/cold/private.h"
#include "node/core/compare/private.h"
#include "node/core/digest/private.h"
#include "node/core/drain/private.h"
#include "node/core/forks/private.h"
#include "node/core/forks/removed_events.h"
#include "node/core/home/private.h"
#include "node/core/identity/private.h"
#include "node/core/index/private.h"
#include "node/core/jobs/private.h"
#include "node/core/log/private.h"
#include "node/core/lost/private.h"
#include "node/core/merge/private.h"
#include "node/core/peers/private.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"
#include "node/core/rules/private.h"
#include "node/core/snapshot/private.h"
#include "node/core/state/private.h"
#include "node/core/timers/private.h"
#include "node/core/turns/private.h"
#include "node/core/volatile/private.h"
#include "node/core/waits/private.h"
#include "node/core/write/private.h"

struct gs_core_storage {
    struct gs_core core; /* first, so that freeing the core frees everything */
    struct gs_start start;
    struct gs_catch_up catch_up;
    struct gs_absent absent;
    struct gs_own_incarnation incarnation;
    struct gs_instances instances;
    struct gs_closings closings;
    struct gs_unconfirmed unconfirmed;
    struct gs_drains drains;
    struct gs_idempotency_keys idempotency;
    struct gs_ledger ledger;
    struct gs_expiries expiries;
    struct gs_timers timers;
    struct gs_erasures erasures;
    struct gs_compaction compaction;
    struct gs_cold cold;
    struct gs_rulebook rules;
    struct gs_indexes indexes;
    struct gs_digest digest;
    struct gs_homes homes;
    struct gs_follow follow;
    struct gs_volatile volatiles;
    struct gs_calls calls;
    struct gs_backend backend;
    struct gs_spend spend;
    struct gs_waits waits;
    struct gs_turns turns;
    struct gs_validation validation;
    struct gs_quarantine quarantine;
    struct gs_ack ack;
    struct gs_keeping keep;
    struct gs_base_state base;
    struct gs_truncating truncation;
    struct gs_lag lag;
    struct gs_sync sync;
    struct gs_members members;
    struct gs_clocks clocks;
    struct gs_forms forms;
    struct gs_keepers keepers;
    struct gs_forks forks;
    struct gs_decisions decisions;
    struct gs_import import;
    struct gs_merge merge;
    struct gs_lost_marks lost_marks;
    struct gs_lost_copies lost_copies;
    struct gs_bootstrap bootstrap;
    struct gs_left_behind left_behind;
    struct gs_compares compares;
    struct gs_jobs jobs;
    struct gs_damage_wait damage;
};

/* Returns a core whose modules have zeroed state. The caller passes it to free(). */
struct gs_core *gs_core_allocate(void);

#endif
