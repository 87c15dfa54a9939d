/* Asks a node for the consequences of canceling the events that `globalstate rollback` has found. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_TRACE_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_TRACE_H

#include "node/cli/rollback/rollback_group.h"

/* Adds the consequences in `shards->current` to the report of `run`. If the rollback follows them, it also appends the
 * dependent events that are new to the report, and not kept, to the shard's `dependents`, and holds back the events
 * that a bounded counter blocks. Returns an exit status, and prints the reason if it is not 0. A rollback that does not
 * follow only reports a failure. */
int gs_rollback_trace(const struct gs_shards *shards, struct gs_found_events *found, struct gs_rollback_run *run);

#endif
