/* Marks a database as unfinished while a backup is converted into it (node/store/conversion.h). The mark is an empty
 * table, which is created before all others. */
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <string.h>

#define MARK "global_state.unfinished_restore"
#define IS_MARKED "to_regclass('" MARK "') IS NOT NULL"
#define SCHEMA "to_regnamespace('global_state')"

/* An existing schema is reused, because the role may lack the privilege to create one. */
static const char reset_schema[] =
    "DO $$ DECLARE name text; BEGIN IF " SCHEMA " IS NULL THEN CREATE SCHEMA global_state; END IF; "
    "IF " IS_MARKED " THEN "
    "EXECUTE (SELECT 'DROP TABLE ' || string_agg(oid::regclass::text, ', ') || ' CASCADE' FROM pg_class "
    "WHERE relnamespace = " SCHEMA " AND relkind IN ('r', 'p')); "
    "FOR name IN SELECT oid::regprocedure::text FROM pg_proc WHERE pronamespace = " SCHEMA
    " LOOP EXECUTE 'DROP FUNCTION ' || name; END LOOP; END IF; "
    "CREATE TABLE " MARK " (); " GS_PG_CREATE_MIGRATIONS "; END $$";

/* Returns `refusal` if `sql` selects a row. */
static int refuse_if(struct gs_pg_link *link, const char *sql, int refusal, const char *reason) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0 && PQntuples(result) > 0) {
        (void)snprintf(link->trouble, sizeof link->trouble, "%s", reason);
        error = refusal;
    }
    PQclear(result);
    return error;
}

int gs_pg_check_finished(struct gs_pg_link *link) {
    return refuse_if(link, "SELECT WHERE " IS_MARKED, GS_EINVAL,
                     "a restore into this database has not finished; wait for it, or run the same globalstate restore "
                     "again");
}

int gs_pg_begin_conversion(struct gs_postgres *postgres) {
    struct gs_pg_link *link = &postgres->link;
    if (postgres->epoch > 0) { /* another restore may have emptied the database while the lock was free */
        (void)snprintf(link->trouble, sizeof link->trouble, "the connection was lost");
        return GS_ESTORE;
    }
    const int error = refuse_if(link, "SELECT FROM pg_class WHERE relnamespace = " SCHEMA " AND NOT " IS_MARKED,
                                GS_EBUSY, GS_POSTGRES_OCCUPIED);
    return error != 0 ? error : gs_pg_link_command(link, reset_schema);
}

/* Without statistics, the node's first queries would be planned for empty tables. */
static int finish(struct gs_store *store, struct gs_problem *problem) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    postgres->link.wait_ms = -1; /* tables of any size */
    const int error = gs_pg_link_command(
        &postgres->link,
        "ANALYZE delta_log, aggregates, event_rows, event_versions, aggregate_states, audit_log; DROP TABLE " MARK);
    postgres->link.wait_ms = 0;
    return gs_pg_problem(postgres, error, problem);
}

const struct gs_conversion_methods gs_postgres_conversion = {
    .source = "sqlite",
    .begin = gs_postgres_open_unfinished,
    .copy_tables = gs_postgres_copy_sqlite,
    .finish = finish,
};
