/* Warms the cache after startup. The node saves the names of its most read aggregates periodically and at shutdown.
 * After the next startup, it loads those aggregates in the background while it serves requests. */
#ifndef GS_NODE_SERVE_WARM_LIST_H
#define GS_NODE_SERVE_WARM_LIST_H

#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_warm_list;

enum { GS_WARM_LIST_MAX = 20000 /* the most aggregate names that are saved */ };

/* Creates the cache warmer. `notes_directory`, the folder of the node's metadata files (node/store/notes.h), is
 * borrowed. Returns NULL when out of memory. */
struct gs_warm_list *gs_warm_list_new(uv_loop_t *loop, struct gs_gateway *gateway, const char *notes_directory);
/* Saves the names of the most read aggregates, frees the list, and calls `closed` on the event loop. If `list` is NULL,
 * calls `closed` at once. */
void gs_warm_list_close(struct gs_warm_list *list, void (*closed)(void *context), void *context);

#endif
