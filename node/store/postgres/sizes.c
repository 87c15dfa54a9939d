/* Measures the tables on a connection of its own. */
#include "node/store/sizes.h"

#include "node/store/engines.h"
#include "node/store/postgres/impl.h"

#include <stdlib.h>

enum { LOCK_MS = 200 };

/* The function reads file sizes, and releases each table's lock at once. */
static const char sizes_query[] =
    "SELECT coalesce(pg_partition_root(oid), oid)::regclass, coalesce(sum(pg_total_relation_size(oid)), 0) FROM "
    "pg_class WHERE relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'm') GROUP BY 1 ORDER BY 2 DESC";

int gs_postgres_measure(const char *url, struct gs_sizes *sizes) {
    struct gs_pg_link link = {.wait_ms = GS_PG_CONNECT_MS, .fails_fast = true, .is_derived = true};
    PGresult *result = NULL;
    int error = gs_pg_session_open(&link, url, "globalstate sizes");
    error = error != 0 ? error : gs_pg_link_limit_locks(&link, LOCK_MS);
    error = error != 0 ? error : gs_pg_link_query(&link, sizes_query, &result);
    for (int i = 0; error == 0 && i < PQntuples(result); i++) {
        gs_sizes_add(sizes, PQgetvalue(result, i, 0), false, strtoull(PQgetvalue(result, i, 1), NULL, 10));
    }
    PQclear(result);
    gs_pg_link_close(&link);
    return error;
}
