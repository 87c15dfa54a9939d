/* The state of the calls in progress, and of revisions. Other folders use the functions in the headers of actions/. */
#ifndef GS_NODE_CORE_ACTIONS_PRIVATE_H
#define GS_NODE_CORE_ACTIONS_PRIVATE_H

#include "node/base/table.h"

#include <globalstate/hlc.h>

struct gs_calls {
    struct gs_table by_key;    /* the first unanswered call with each idempotency key; the commands own the entries */
    struct gs_table holding;   /* by player, the waiting call that holds back writes; the commands own the entries */
    uint64_t hold_count;       /* the calls that have ever been in `holding` */
    struct gs_draw *unwritten; /* NULL, or the owned slots for records that the log could not take (draws.h) */
    size_t paused_bytes;       /* the memory of all scouts */
    uint32_t open_count;       /* the unanswered calls */
    uint64_t step_cost;        /* the cost of the runs in the core's current step */
    uint64_t earlier_check_steps;            /* gs_check_total_steps before the first of those runs */
    const struct gs_call_observer *observer; /* borrowed, or NULL */
    struct {
        bool is_on;
        int64_t seed;
        gs_hlc since;        /* the records of earlier draws are void */
        uint64_t draws, ids; /* the calls that have drawn, and those that have created aggregates */
    } seeding;
};

struct gs_backend {
    struct gs_table tables; /* those that actions have used since the head changed (backend.h); owns its entries */
    uint64_t generation;
    uint64_t swept_ms;
    bool may_have_garbage, may_have_void_schemas;
};

#endif
