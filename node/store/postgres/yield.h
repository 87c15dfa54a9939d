/* Keeps other programs' locks from delaying commits. Background work on the connection that commits runs as *steps*,
 * which fail instead of waiting for such a lock, whether it is on a table or on a row. The jobs repeat them later. */
#ifndef GS_NODE_STORE_POSTGRES_YIELD_H
#define GS_NODE_STORE_POSTGRES_YIELD_H

#include "node/store/postgres/link.h"

/* Runs a step, which must leave no transaction open, and change nothing if it fails:
 *
 *     for (int attempt = 0; gs_pg_step_is_due(link, attempt, &error); attempt++) {
 *         error = step();
 *     }
 *
 * Nothing runs unless `*error` is 0 at first. If only the node's own connections or autovacuum were in the way, a
 * second attempt waits briefly for them. Otherwise the link's error text names the other session. */
bool gs_pg_step_is_due(struct gs_pg_link *link, int attempt, int *error);
/* gs_pg_link_run as a step. */
int gs_pg_run_step(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                   PGresult **ret_result);

/* Looks for another session that has or awaits a lock in the schema, and meets the SQL `condition` on pg_locks and
 * pg_stat_activity. Returns 0, the link's error, or GS_EBUSY and an error text that begins with `waiter` and names it.
 */
int gs_pg_find_blocker(struct gs_pg_link *link, const char *waiter, const char *condition);
/* Call it outside of a transaction. If a lock has failed the last statement, and another program has or awaits one that
 * can block writes, this names that session in the link's error text, and returns true. */
bool gs_pg_explain_lock(struct gs_pg_link *link);

#endif
