#include "node/store/postgres/layout.h"

#include "node/store/migration.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <string.h>

int gs_pg_layout_read(struct gs_pg_link *link) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(link, "SELECT WHERE to_regprocedure('global_state.layout()') IS NOT NULL", &result);
    if (error == 0 && PQntuples(result) > 0) {
        PQclear(result);
        result = NULL;
        error = gs_pg_link_query(link, "SELECT WHERE global_state.layout() = 'compact'", &result);
    }
    if (error == 0) {
        link->is_compact = PQntuples(result) > 0;
    }
    PQclear(result);
    return error;
}

static bool has_statement(const struct gs_pg_statement *list, const char *name) {
    while (list->name != NULL && strcmp(list->name, name) != 0) {
        list++;
    }
    return list->name != NULL;
}

int gs_pg_prepare(struct gs_pg_link *link, unsigned role) {
    const struct gs_pg_statement *const lists[] = {gs_pg_plain_statements, gs_pg_compact_log_statements,
                                                   gs_pg_compact_event_statements};
    int error = gs_pg_layout_read(link);
    error = error != 0 ? error : gs_pg_link_limit_locks(link, GS_PG_NO_WAIT_MS);
    const size_t count = link->is_compact ? sizeof lists / sizeof lists[0] : 1;
    for (size_t i = 0; i < count; i++) {
        for (const struct gs_pg_statement *each = lists[i]; error == 0 && each->name != NULL; each++) {
            bool is_used = (each->roles & role) != 0;
            for (size_t later = i + 1; is_used && later < count; later++) {
                is_used = !has_statement(lists[later], each->name);
            }
            error = is_used ? gs_pg_link_declare(link, each->name, each->sql) : 0;
        }
    }
    return error != 0 ? error : gs_pg_link_limit_locks(link, GS_PG_LOCK_MS);
}

/* The node's role has created the log, or at least the function in a later migration. A member of the log's
 * owner passes the new tables on to that owner. */
int gs_pg_layout_check_role(struct gs_pg_link *link) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(
        link,
        "SELECT relowner::regrole FROM pg_class WHERE oid = 'delta_log'::regclass AND NOT pg_has_role(relowner, "
        "current_user, 'USAGE') AND NOT EXISTS (SELECT FROM pg_proc WHERE oid = to_regprocedure('layout()') "
        "AND pg_get_userbyid(proowner) = current_user) AND (current_setting('is_superuser')::boolean OR "
        "NOT pg_has_role(relowner, 'USAGE') OR NOT has_schema_privilege(relowner, 'global_state', 'CREATE'))",
        &result);
    if (error == 0 && PQntuples(result) > 0) {
        (void)snprintf(link->trouble, sizeof link->trouble,
                       "the node could not use the tables that this role would create; connect as the role %s",
                       PQgetvalue(result, 0, 0));
        error = GS_EINVAL;
    }
    PQclear(result);
    return error;
}

int gs_pg_layout_make_compact(struct gs_pg_link *link) {
    int error = 0;
    for (size_t i = 0; error == 0 && i < gs_compact_migration_count; i++) {
        error = gs_pg_link_command(link, gs_compact_migrations[i].sql);
    }
    return error;
}

/* A partitioned table includes its partitions. */
int gs_pg_layout_analyze(struct gs_pg_link *link) {
    return gs_pg_link_command_long(
        link, "DO $$ BEGIN EXECUTE (SELECT 'ANALYZE ' || string_agg(oid::regclass::text, ', ') FROM pg_class WHERE "
              "relnamespace = 'global_state'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition); END $$");
}
