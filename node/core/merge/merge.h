/* Merges the events that a returning region has removed from its log (gossip/CLOSING.md, "Merging the removed events").
 *
 * A new origin signs them again, with their original timestamps and dependencies. Every region, including this one,
 * applies these batches like any that a partition has delayed. An event that cannot be merged is replaced with an
 * acknowledgment, and is listed.
 *
 * These batches must be the origin's first, so an *attempt* blocks all other events of this node. An attempt that
 * cannot reach its peers ends, and a later one begins another incarnation. The saved records belong to fork_import.h.
 */
#ifndef GS_NODE_CORE_MERGE_MERGE_H
#define GS_NODE_CORE_MERGE_MERGE_H

#include <stdbool.h>
#include <stdint.h>

struct gs_core;
struct gs_update;

/* Call it when saved records are loaded that no merge has listed. */
void gs_merge_request(struct gs_core *core);
/* True until every removed event is merged or listed. Until then, the past is neither stable nor final here. */
bool gs_merge_is_pending(const struct gs_core *core);
/* True during an attempt. */
bool gs_merge_blocks(const struct gs_core *core);

/* Returns 0 or a failure of the core. */
int gs_merge_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_merge_deadline(const struct gs_core *core);
void gs_merge_close(struct gs_core *core);

#endif
