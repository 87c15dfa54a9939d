#include "node/store/postgres/yield.h"

#include "node/store/postgres/impl.h"

#include <stdio.h>

enum { OWN_LOCK_MS = 1000 /* for a transaction of the projector */ };

/* Autovacuum has no role. The locks of a prepared transaction have no session, and appear as those of session 0. */
int gs_pg_find_blocker(struct gs_pg_link *link, const char *waiter, const char *condition) {
    char sql[1024];
    PGresult *result = NULL;
    (void)snprintf(sql, sizeof sql,
                   "SELECT coalesce(pid, 0), application_name, relname FROM pg_locks LEFT JOIN pg_stat_activity USING "
                   "(pid) JOIN pg_class c ON c.oid = relation WHERE relnamespace = to_regnamespace('global_state') AND "
                   "database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND (pid IS NULL OR "
                   "usesysid IS NOT NULL AND pid <> pg_backend_pid() AND %s) "
                   "ORDER BY mode ~ '^(Row|AccessShare|ShareUpdate)', xact_start, relkind = 'i', relname LIMIT 1",
                   condition);
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0 && PQntuples(result) == 1) {
        (void)snprintf(link->trouble, sizeof link->trouble,
                       "%s must wait for the locks of session %s (application \"%s\") on %s", waiter,
                       PQgetvalue(result, 0, 0), PQgetvalue(result, 0, 1), PQgetvalue(result, 0, 2));
        error = GS_EBUSY;
    }
    PQclear(result);
    return error;
}

/* A session that has locked a row also has a lock on its table that is stronger than that of a query. A vacuum or a
 * concurrent index build blocks no write. */
bool gs_pg_explain_lock(struct gs_pg_link *link) {
    return gs_pg_link_is_blocked(link) &&
           gs_pg_find_blocker(link, "the node",
                              "mode !~ '^(AccessShare|ShareUpdate)' AND application_name !~ '^globalstate '") ==
               GS_EBUSY;
}

bool gs_pg_step_is_due(struct gs_pg_link *link, int attempt, int *error) {
    if (attempt == 0 && *error != 0) {
        return false;
    }
    const bool was_blocked = attempt > 0 && *error != 0 && gs_pg_link_is_blocked(link);
    const bool is_repeated = was_blocked && !gs_pg_explain_lock(link) && attempt == 1;
    if (attempt == 0 || is_repeated) {
        link->sqlstate[0] = '\0';
        *error = gs_pg_link_limit_locks(link, is_repeated ? OWN_LOCK_MS : GS_PG_NO_WAIT_MS);
        return *error == 0;
    }
    if (gs_pg_link_limit_locks(link, GS_PG_LOCK_MS) != 0) {
        gs_pg_link_close(link); /* a commit must be able to wait */
    }
    return false;
}

int gs_pg_run_step(struct gs_pg_link *link, const char *name, const struct gs_pg_parameters *parameters,
                   PGresult **ret_result) {
    int error = 0;
    for (int attempt = 0; gs_pg_step_is_due(link, attempt, &error); attempt++) {
        error = gs_pg_link_run(link, name, parameters, ret_result);
    }
    return error;
}
