/* The table `shard`: the shard that the store belongs to. */
#ifndef GS_NODE_STORE_POSTGRES_SHARD_H
#define GS_NODE_STORE_POSTGRES_SHARD_H

#include "node/store/postgres/link.h"
#include "node/store/store.h"

/* Methods of the store. */
int gs_postgres_read_shard(struct gs_store *store, struct gs_shard *ret_shard);
int gs_postgres_write_shard(struct gs_store *store, struct gs_shard shard);

/* Reads the shard over any connection, from a schema of this version, which need not be migrated. GS_ENOTFOUND if the
 * store has no shard yet; otherwise as gs_pg_link_query. */
int gs_pg_query_shard(struct gs_pg_link *link, uint64_t schema_version, struct gs_shard *ret_shard);

#endif
