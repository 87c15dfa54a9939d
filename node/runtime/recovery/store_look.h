/* Finds out whether a node would reject a store, without locking or changing it, and even while a node runs on it. It
 * reads no more than one record of each origin, so it does not find damage. */
#ifndef GS_NODE_RUNTIME_RECOVERY_STORE_LOOK_H
#define GS_NODE_RUNTIME_RECOVERY_STORE_LOOK_H

#include "gossip/trust.h"
#include "node/runtime/config/config.h"
#include "node/store/facts.h"

/* These are the messages of the recovery, too. The second one takes the length and the name of a region. */
#define GS_STORE_UNTRUSTED \
    "the trust file is missing the key of this region, or of a region whose batches are in the log"
#define GS_STORE_OF_OTHER_REGION                                                                                      \
    "the database belongs to the region %.*s; correct DATABASE_URL, or empty the table global_state.witness if this " \
    "region is to take it over"

/* Checks the cluster, the shard and the split of an existing store, and the authors of its log unless `trust` is NULL.
 * Returns 0, or an error with a `problem`. */
int gs_store_look_identity(const struct gs_serve_config *config, const struct gs_store_facts *facts,
                           const struct gs_trust *trust, struct gs_problem *problem);

#endif
