/* The state of the calls in progress. Other folders use the functions in call.h. */
#ifndef GS_NODE_CORE_ACTIONS_PRIVATE_H
#define GS_NODE_CORE_ACTIONS_PRIVATE_H

#include "node/base/table.h"

struct gs_calls {
    struct gs_table by_key; /* the first unanswered call with each idempotency key; the commands own the entries */
    uint32_t open_count;    /* the unanswered calls */
    uint64_t step_cost;     /* the cost of the runs in the core's current step */
    uint64_t earlier_check_steps; /* gs_check_total_steps before the first of those runs */
};

#endif
