/* Loads states that the core has evicted (node/core/cold/cold.h), from Redis if it is configured, and otherwise from
 * the region's store. It has its own thread, so that no write waits behind a read. Up to four further threads decode
 * and pack the states, so that the core only installs them.
 *
 * Every loaded state is verified by its hash. A state that is missing or damaged in the store is rebuilt from the log.
 * If the store does not respond for two seconds, loads fail at once with GS_ESTORE until it responds again. */
#ifndef GS_NODE_SERVE_LOADER_H
#define GS_NODE_SERVE_LOADER_H

#include "node/cache/redis.h"
#include "node/core/core.h"
#include "node/store/store.h"

#include <uv.h>

struct gs_loader;

/* Receives the results of some requested loads, on the loop. `items` is borrowed for the call. */
typedef void (*gs_loader_fn)(void *context, const struct gs_core_loaded *items, uint32_t count);

/* Creates a loader of evicted aggregate states, which borrows all arguments. */
struct gs_loader *gs_loader_new(uv_loop_t *loop, gs_loader_fn loaded, void *context);
/* Takes ownership of the Redis cache, which the loader fills and queries first. Call it at most once. */
void gs_loader_set_redis(struct gs_loader *loader, struct gs_redis *redis);
/* Returns NULL if the loader has no Redis cache. */
struct gs_redis *gs_loader_redis(const struct gs_loader *loader);

/* Sets the open store from which states are read. Returns 0, GS_EIO or GS_ECORRUPT. */
int gs_loader_attach(struct gs_loader *loader, struct gs_store *store);
/* Discards pending loads without reporting results, because the core is being replaced. */
void gs_loader_forget(struct gs_loader *loader);
/* Discards pending loads, because the store is about to be closed. Does not wait. */
void gs_loader_detach(struct gs_loader *loader);

/* Queues copies of the requests to load the states of aggregates. The loader's callback receives the results, unless
 * the store is detached first. */
void gs_loader_put(struct gs_loader *loader, const struct gs_core_load *loads, uint32_t count);
/* Loads a state synchronously. This is a gs_core_fetch_fn whose context is the loader. */
int gs_loader_fetch(void *context, const struct gs_core_load *load, struct gs_buffer *ret_state, bool *ret_is_rebuilt);

/* Copies newly checkpointed states to Redis while their bytes are in memory, because they may be loaded later. */
void gs_loader_kept(struct gs_loader *loader, const struct gs_keep *keep);

struct gs_loader_stats {
    uint64_t from_redis, from_store; /* the number of states loaded from each source */
    uint64_t rebuilt;                /* the states rebuilt from the log, which `from_store` includes */
    uint64_t failed;
    uint64_t waiting; /* the number of pending loads */
    bool is_silent;   /* the store is unresponsive, so loads fail at once */
};
/* Any thread may call this function. */
void gs_loader_get_stats(struct gs_loader *loader, struct gs_loader_stats *ret_stats);

/* Ends the thread, frees the loader, and calls `closed` on the loop. Detach the store first. If `loader` is NULL, calls
 * `closed` at once. */
void gs_loader_close(struct gs_loader *loader, void (*closed)(void *context), void *context);

#endif
