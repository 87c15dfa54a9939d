/* Brings back states that the core has let go of (node/core/cold/cold.h): from Redis, if there is one, else from the
 * region's store, on a thread of its own, so that no write waits behind a read.
 *
 * What was kept is checked by its hash wherever it comes from. If the store has lost it, or holds it damaged, the state
 * is made again from the log. Of a store that says nothing for two seconds nobody waits for an answer any more: until
 * it has answered again, GS_ESTORE comes at once. */
#ifndef GS_NODE_SERVE_LOADER_H
#define GS_NODE_SERVE_LOADER_H

#include "node/cache/redis.h"
#include "node/core/core.h"
#include "node/store/store.h"

#include <uv.h>

struct gs_loader;

/* On the loop: answers to some of what was asked for. `items` are borrowed for the call. */
typedef void (*gs_loader_fn)(void *context, const struct gs_core_loaded *items, uint32_t count);

/* Borrows everything; NULL when out of memory. */
struct gs_loader *gs_loader_new(uv_loop_t *loop, gs_loader_fn loaded, void *context);
/* Where to ask first, and what to fill. Takes it; once. */
void gs_loader_set_redis(struct gs_loader *loader, struct gs_redis *redis);
/* NULL: there is none. */
struct gs_redis *gs_loader_redis(const struct gs_loader *loader);

/* The store that states are read from: one that was opened. GS_ENOMEM, GS_EIO, GS_ECORRUPT. */
int gs_loader_attach(struct gs_loader *loader, struct gs_store *store);
/* Another core takes over: what was asked for is not answered any more. */
void gs_loader_forget(struct gs_loader *loader);
/* It is going to be closed: what was asked for is forgotten. Waits for nothing. */
void gs_loader_detach(struct gs_loader *loader);

/* Copies the load. It is answered, unless the store is detached before. */
void gs_loader_put(struct gs_loader *loader, const struct gs_core_load *load);
/* The same at once: a gs_core_fetch_fn whose context is the loader. Blocks. */
int gs_loader_fetch(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state, bool *ret_is_rebuilt);

/* States that were kept, and may be asked for: Redis gets them now, as their bytes are at hand. */
void gs_loader_kept(struct gs_loader *loader, const struct gs_keep *keep);

struct gs_loader_stats {
    uint64_t from_redis, from_store; /* states; those of the store include … */
    uint64_t rebuilt;                /* … states that were made from the log */
    uint64_t failed;
    uint64_t waiting; /* now */
    bool is_silent;   /* the store is, and loads fail at once */
};
/* Any thread. */
void gs_loader_get_stats(struct gs_loader *loader, struct gs_loader_stats *ret_stats);

/* Ends the thread; then `closed` is called on the loop, and the loader is gone. Detached before. NULL: at once. */
void gs_loader_close(struct gs_loader *loader, void (*closed)(void *context), void *context);

#endif
