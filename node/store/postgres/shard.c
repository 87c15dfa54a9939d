#include "node/store/postgres/shard.h"

#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <stdlib.h>

enum { FIRST_VERSION = 10 /* of the schema that has the table */ };

int gs_pg_query_shard(struct gs_pg_link *link, uint64_t schema_version, struct gs_shard *ret_shard) {
    PGresult *result = NULL;
    if (schema_version == 0) {
        return GS_ENOTFOUND;
    }
    /* A log in an older schema was written by a program that has no shards. The query repeats the comparison with
     * FIRST_VERSION, because another process may have migrated a new database and written to it in the meantime. */
    const char *sql = schema_version >= FIRST_VERSION
                          ? "SELECT shard_index, shard_count FROM shard"
                          : "SELECT 0, 0 FROM delta_log "
                            "WHERE (SELECT max(version) FROM schema_migrations) < 10 LIMIT 1";
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0 && PQntuples(result) == 0) {
        error = GS_ENOTFOUND;
    } else if (error == 0) {
        *ret_shard = (struct gs_shard){.index = (uint32_t)strtoul(PQgetvalue(result, 0, 0), NULL, 10),
                                       .count = (uint32_t)strtoul(PQgetvalue(result, 0, 1), NULL, 10)};
    }
    PQclear(result);
    return error;
}

int gs_postgres_read_shard(struct gs_store *store, struct gs_shard *ret_shard) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    int error = gs_pg_connect(postgres, NULL);
    error = error != 0 ? error : gs_pg_query_shard(&postgres->link, FIRST_VERSION, ret_shard);
    return error == 0 || error == GS_ENOTFOUND ? error : gs_pg_trouble(postgres, error);
}

int gs_postgres_write_shard(struct gs_store *store, struct gs_shard shard) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    char sql[128];
    (void)snprintf(sql, sizeof sql,
                   "INSERT INTO shard (shard_index, shard_count) VALUES (%u, %u) ON CONFLICT DO NOTHING", shard.index,
                   shard.count);
    int error = gs_pg_connect(postgres, NULL);
    if (error == 0 && gs_pg_link_command(&postgres->link, sql) != 0) {
        error = GS_ESTORE;
    }
    return error == 0 ? 0 : gs_pg_trouble(postgres, error);
}
