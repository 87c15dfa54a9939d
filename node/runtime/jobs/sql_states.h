/* The job that keeps the table of current states (node/store/state_table.h) equal to what the API returns.
 *
 * The core reports the name of each changed aggregate. The job reads that aggregate through the gateway, as a client
 * does, and writes or deletes its row. The name then *rests* for an interval, so that further changes share one write.
 *
 * The job stores no progress. When it may have missed changes (a new core, a new schema, a lost connection or too many
 * names), a *scan* compares the table's stamps with the core's, without loading any state. If no type is listed, the
 * job ends when a scan has emptied the table.
 *
 * A state that the server rejects is stored as NULL. The job then counts as failing, and retries such rows slowly.
 *
 * All functions are called on the loop, and accept a NULL job. */
#ifndef GS_NODE_RUNTIME_JOBS_SQL_STATES_H
#define GS_NODE_RUNTIME_JOBS_SQL_STATES_H

#include "node/base/system/background_pool.h"
#include "node/runtime/gateway/gateway.h"

struct gs_sql_states;

/* All pointers are borrowed until the job is freed. */
struct gs_sql_states_config {
    struct gs_background_pool *pool;
    struct gs_gateway *gateway;
    struct gs_core *const *core; /* the node's current core; the job pauses while that is NULL */
    const char *database_url;
    const char *types; /* node/runtime/config/type_list.h; NULL: none */
    uint64_t interval_ms;
};

/* Starts the job, unless the storage engine has no such table. */
void gs_sql_states_start(const struct gs_sql_states_config *config, struct gs_sql_states **ret_job);
/* Call it after the jobs of the pool have ended. */
void gs_sql_states_free(struct gs_sql_states *job);

/* Follows the node's core, which has just started. */
void gs_sql_states_attach(struct gs_sql_states *job);
/* Deletes the rows of these erased aggregates before all other work, whatever their types. */
void gs_sql_states_erase(struct gs_sql_states *job, const struct gs_slice *names, uint32_t count);
/* True until those deletions are durable. */
bool gs_sql_states_is_erasing(const struct gs_sql_states *job);

#endif
