/* Compares the settings with the cluster id that a store's log signs (node/model/shard_cluster.h). With another id,
 * every record and checkpoint would fail its checks, so this comes before anything that repairs or changes the store.
 *
 * The checks return 0, or GS_ECLUSTER with a `problem`. They accept an empty log, and one that they cannot read. */
#ifndef GS_NODE_RUNTIME_RECOVERY_STORE_CLUSTER_H
#define GS_NODE_RUNTIME_RECOVERY_STORE_CLUSTER_H

#include "node/store/store.h"

/* gs_log_read_cluster for an open store. */
int gs_store_cluster_read(struct gs_store *store, gs_cluster *ret_cluster);

/* Checks that the store at `url` belongs to any shard of the cluster `name`, without locking or migrating the store.
 * `setting` says where the name is from. */
int gs_store_cluster_look(const char *url, const char *setting, const char *name, struct gs_problem *problem);
/* The same for an open store and GS_CLUSTER. The log must also have the `expected` shard's id. */
int gs_store_cluster_check(struct gs_store *store, const char *name, const gs_cluster *expected,
                           struct gs_problem *problem);

/* Applies the rule of node/base/stray.h to `name`, the value of GS_CLUSTER or NULL. A cluster cannot be renamed, so a
 * name with which the store at `url` was created stays as it is. Returns 0, GS_EINVAL, or GS_ESTORE. */
int gs_store_cluster_adopt(const char *url, char *name, struct gs_problem *problem);

#endif
