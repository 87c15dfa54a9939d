/* A set of up to 16,384 batches that are in this node's log, which saves old_deps.h most log reads. A new entry
 * replaces an old one. Entries stay valid, because the core is reloaded when a branch is removed from the log. */
#ifndef GS_NODE_CORE_FORKS_BATCH_CACHE_H
#define GS_NODE_CORE_FORKS_BATCH_CACHE_H

#include "gossip/batch.h"

struct gs_core;

/* Does nothing in a cluster of one region. */
void gs_batch_cache_add(struct gs_core *core, const struct gs_head *applied);
bool gs_batch_cache_has(const struct gs_core *core, const struct gs_head *batch);
/* Frees all entries. The cache remains usable. */
void gs_batch_cache_close(struct gs_core *core);

#endif
