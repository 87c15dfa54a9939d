/* Lets a long read keep its reader, but not its transaction (pool.c). SQLite's WAL grows for as long as a transaction
 * lasts, and all commits wait for the checkpoint after it. */
#ifndef GS_NODE_HISTORY_POOL_RENEWAL_H
#define GS_NODE_HISTORY_POOL_RENEWAL_H

#include "node/history/pool.h"

/* Begins a new transaction of a borrowed reader, after the common pause of all jobs if that is due. The first call sets
 * `*is_job`, and the caller must then call gs_history_end_job in the end. Errors are those of gs_history_borrow;
 * GS_ESTORE also means that the store has been replaced. */
int gs_history_renew(struct gs_history_pool *pool, struct gs_history_reader *reader, bool *is_job);
void gs_history_end_job(struct gs_history_pool *pool);

#endif
