/* Verifies states from a checkpoint that has no manifest (a checksum of its rows), such as one of release 0.3. Each
 * aggregate's state must include as many events as the log has for it. */
#ifndef GS_NODE_RUNTIME_RECOVERY_CENSUS_H
#define GS_NODE_RUNTIME_RECOVERY_CENSUS_H

#include "node/store/store.h"

/* Compares `sum` with the census of a complete log: a checksum of each aggregate's number of events
 * (node/model/manifest.h). Records that the history index covers are read only if the index yields another sum. Calls
 * the heartbeat `beat` for each record read. Returns GS_ECORRUPT if the census differs or a record is damaged, and
 * otherwise 0, GS_ESTORE or GS_EIO. Aggregates that are foreign to `scope` are not counted. */
int gs_census_check(struct gs_store *store, struct gs_shard scope, uint64_t sum, void (*beat)(void *context),
                    void *context);

#endif
