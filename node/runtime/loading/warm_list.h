/* Warms the cache after startup. The node saves the names of its most read aggregates periodically and at shutdown.
 * After the next startup, it loads those aggregates in the background while it serves requests. */
#ifndef GS_NODE_SERVE_WARM_LIST_H
#define GS_NODE_SERVE_WARM_LIST_H

#include "node/base/system/background_pool.h"
#include "node/runtime/gateway/gateway.h"

enum { GS_WARM_LIST_MAX = 20000 /* the most aggregate names that are saved */ };

/* Starts the cache warmer. `notes_directory`, the folder of the node's metadata files (node/store/notes.h), is borrowed
 * until `pool` has stopped. */
void gs_warm_list_start(struct gs_background_pool *pool, struct gs_gateway *gateway, const char *notes_directory);

#endif
