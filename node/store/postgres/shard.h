/* The table `shard`: the shard that the store belongs to. */
#ifndef GS_NODE_STORE_POSTGRES_SHARD_H
#define GS_NODE_STORE_POSTGRES_SHARD_H

#include "node/store/postgres/link.h"
#include "node/store/store.h"

/* These functions read and record which shard the store belongs to, for gs_store_methods. */
int gs_postgres_read_shard(struct gs_store *store, struct gs_shard *ret_shard);
int gs_postgres_write_shard(struct gs_store *store, struct gs_shard shard);

/* Reads which shard the store belongs to, over any connection. `schema_version` is the version of the database's
 * schema, which may be outdated. Returns 0, GS_ENOTFOUND if no shard is recorded yet, or an error of
 * gs_pg_link_query. */
int gs_pg_query_shard(struct gs_pg_link *link, uint64_t schema_version, struct gs_shard *ret_shard);

#endif
