/* Runs the search for consequences within the node's memory budget. */
#ifndef GS_NODE_SERVICE_HISTORY_CONSEQUENCE_SEARCH_H
#define GS_NODE_SERVICE_HISTORY_CONSEQUENCE_SEARCH_H

#include "node/history/pool.h"
#include "node/history/rollback/rollback_consequences.h"

/* For a disk step. With the `pool` that has lent the reader, the search is background work, and renews the reader's
 * transaction. A caller that needs the same transaction afterward passes NULL. Errors are those of gs_consequences_find
 * and gs_history_borrow. */
int gs_consequence_search(struct gs_history_pool *pool, const struct gs_past *past, struct gs_consequences_goal goal,
                          struct gs_consequences *found, struct gs_problem *problem);

#endif
