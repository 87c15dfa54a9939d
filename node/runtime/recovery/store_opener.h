/* Opens a store away from the loop: a server that says nothing holds up nobody else. */
#ifndef GS_NODE_SERVE_STORE_OPENER_H
#define GS_NODE_SERVE_STORE_OPENER_H

#include "node/store/store.h"

#include <uv.h>

/* Takes the store, NULL after an error, for which `problem` has a line. On the loop. */
typedef void (*gs_store_opened_fn)(void *context, struct gs_store *store, int error, const struct gs_problem *problem);

/* `url` is borrowed until `opened` is called, which happens once, and later. GS_ENOMEM, GS_EIO. */
int gs_store_open_later(uv_loop_t *loop, const char *url, gs_store_opened_fn opened, void *context);

#endif
