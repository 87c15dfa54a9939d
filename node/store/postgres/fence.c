/* Opens connections, and admits those of a fenced process only while the process holds the lease. */
#include "node/store/postgres/fence.h"

#include "node/store/postgres/link.h"

#include <stdio.h>

struct gs_pg_fence gs_pg_fence;

static const char not_the_holder[] = "this process does not hold the lease";

/* The session is already visible to other sessions. So either a successor's claim precedes this query, which then
 * fails, or the successor's eviction finds the session and terminates it. */
static int check_holder(struct gs_pg_link *link, uint64_t id) {
    char sql[96];
    PGresult *result = NULL;
    (void)snprintf(sql, sizeof sql, "SELECT FROM global_state.active_lease WHERE holder = %llu",
                   (unsigned long long)id);
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0 && PQntuples(result) != 1) {
        error = gs_pg_link_lose(link, not_the_holder);
    }
    PQclear(result);
    if (error != 0) {
        gs_pg_link_close(link);
    }
    return error == 0 ? 0 : GS_ESTORE;
}

int gs_pg_link_open(struct gs_pg_link *link, const char *url, const char *name) {
    const uint64_t id = gs_pg_fence.id;
    char marked[GS_PG_NAME_MAX];
    if (id == 0) {
        return gs_pg_link_connect(link, url, name, GS_PG_ANY_ADDRESS);
    }
    gs_pg_link_close(link);
    link->generation = &gs_pg_fence.generation;
    link->opened_generation = gs_pg_fence.generation;
    if (!gs_pg_fence.is_open) {
        return gs_pg_link_lose(link, not_the_holder);
    }
    (void)snprintf(marked, sizeof marked, "%.40s" GS_PG_FENCE_MARK "%llu", name, (unsigned long long)id);
    int error = gs_pg_link_connect(link, url, marked, gs_pg_fence.address);
    return error != 0 ? error : check_holder(link, id);
}
