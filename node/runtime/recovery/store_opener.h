/* Opens a store on another thread, so that an unresponsive database server does not block the loop. */
#ifndef GS_NODE_SERVE_STORE_OPENER_H
#define GS_NODE_SERVE_STORE_OPENER_H

#include "node/store/store.h"

#include <uv.h>

/* Runs on the loop and takes ownership of the store. After an error, `store` is NULL and `problem` has the reason. */
typedef void (*gs_store_opened_fn)(void *context, struct gs_store *store, int error, const struct gs_problem *problem);

/* Opens the store at `url` on another thread. Calls `opened` once, after this function has returned, and borrows the
 * strings until then. Unless `cluster_name` is NULL, a store of another cluster is rejected before it is migrated. */
void gs_store_open_later(uv_loop_t *loop, const char *url, const char *cluster_name, gs_store_opened_fn opened,
                         void *context);

#endif
