/* The background job that removes the values of erased aggregates from the store and from Redis.
 *
 * The job begins with an aggregate when a stored checkpoint has its erased state, and the core no longer holds the
 * older values (node/core/state/erasure.h). It takes up to 32 aggregates through these stages together:
 *
 *   1. It deletes their older states and their rows in the reporting tables. Those states could not be verified against
 *      a log without the values, so they are deleted first.
 *   2. It empties their entries in the journal of the conflict ledger.
 *   3. It replaces the records that hold their values (node/history/removal.h), also in the notes of dropped fork
 *      branches and in logs that were set aside.
 *   4. It makes the engine overwrite the remaining copies (gs_store_methods.scrub).
 *   5. It overwrites their entries in Redis. While Redis is unavailable, other aggregates pass through stages 1 to 4.
 *   6. It marks their erased states as removed, which completes the erasure in this region.
 *
 * For an aggregate of another shard, its gs.erasure record takes the place of the erased state.
 *
 * Reads run on the thread pool. Writes run on the store thread in short transactions between commits. Every stage can
 * be repeated, and the core reports all erased aggregates at each start, so the job resumes after a crash. The queue
 * holds each erased aggregate at most once. All functions are called on the loop. */
#ifndef GS_NODE_RUNTIME_JOBS_REMOVER_H
#define GS_NODE_RUNTIME_JOBS_REMOVER_H

#include "node/base/shard.h"
#include "node/base/system/background_pool.h"
#include "node/cache/redis.h"
#include "node/history/pool.h"
#include "node/store/thread/store_thread.h"

struct gs_remover;

/* All pointers are borrowed until the remover is freed. */
struct gs_remover_config {
    struct gs_background_pool *pool;
    struct gs_history_pool *history;
    const char *database_url;
    const struct gs_key_pair *keys;
    const gs_cluster *cluster;
    struct gs_shard shard;
    struct gs_redis *redis; /* NULL if no Redis cache is configured */
    /* True if no row of a reporting table is waiting to be written, and no erased current state to be deleted. */
    bool (*writers_are_idle)(void *context);
    void *context;
};

struct gs_remover *gs_remover_new(const struct gs_remover_config *config);

/* Queues aggregates, named "type/id", whose erased state is in a stored checkpoint of `store`. */
void gs_remover_add(struct gs_remover *remover, struct gs_store_thread *store, const struct gs_slice *names,
                    uint32_t count);

/* Drops all work, because the store thread is about to be stopped. That thread must have ended before the next call of
 * gs_remover_add. NULL is allowed. */
void gs_remover_detach(struct gs_remover *remover);

/* Frees the remover. Call it after gs_remover_detach, and after the jobs of `pool`, the store thread and the connection
 * to Redis have ended. NULL is allowed. */
void gs_remover_free(struct gs_remover *remover);

#endif
