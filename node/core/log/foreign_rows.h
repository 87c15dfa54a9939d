/* Decides when a successor's shell may delete the stored rows of foreign aggregates (node/model/ownership.h). */
#ifndef GS_NODE_CORE_LOG_FOREIGN_ROWS_H
#define GS_NODE_CORE_LOG_FOREIGN_ROWS_H

#include "node/base/shard.h"

struct gs_core;

/* True if the store may have had foreign rows when this core was recovered. `*ret_own` receives the core's shard. */
bool gs_foreign_rows_exist(const struct gs_core *core, struct gs_shard *ret_own);

/* True if the stored checkpoint does not cover foreign rows, all origins from before the split are closed, and every
 * member has applied them. It is also false while a later origin is being closed. */
bool gs_foreign_rows_may_be_deleted(const struct gs_core *core);

#endif
