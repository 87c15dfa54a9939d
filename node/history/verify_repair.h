/* Repairs what a verification finds in derived data: it rebuilds the history index from the log, and removes damaged
 * marks from the checkpointed states, for which the next start computes new ones. */
#ifndef GS_NODE_HISTORY_VERIFY_REPAIR_H
#define GS_NODE_HISTORY_VERIFY_REPAIR_H

#include "node/store/engine.h"
#include "node/store/store.h"

/* The log and the checkpoint must be intact, and the store must have no open reader. If the repair is interrupted, it
 * can be repeated, and a node completes the index. Returns 0 or an error of the store. */
int gs_verify_repair(const struct gs_store_engine *engine, struct gs_store *store);

#endif
