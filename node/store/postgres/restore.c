/* Marks a database as unfinished while it receives a backup (node/store/restore.h). */
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"

#include <stdio.h>

#define MARK "global_state." GS_RESTORE_MARK
#define IS_MARKED "to_regclass('" MARK "') IS NOT NULL"
#define SCHEMA "to_regnamespace('global_state')"

/* The schema itself stays, because the role may lack the privilege to create one. Tables come first, because they
 * own sequences. A pg_restore outlives a restore that is killed. */
#define EMPTY_IF_MARKED                                                                                                \
    "IF " IS_MARKED " THEN PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = session_user AND "  \
    "datname = current_database() AND application_name = '" GS_PG_RESTORER "'; "                                       \
    "EXECUTE (SELECT string_agg(format('DROP %s IF EXISTS %s CASCADE', type, identity), '; ' "                         \
    "ORDER BY type <> 'table') FROM pg_depend, "                                                                       \
    "pg_identify_object(classid, objid, 0) WHERE refclassid = 'pg_namespace'::regclass AND refobjid = " SCHEMA         \
    " AND type IN ('table', 'view', 'materialized view', 'sequence', 'function', 'procedure', 'type', "                \
    "'aggregate', 'operator', 'collation', 'foreign table', 'text search configuration', 'text search dictionary')); " \
    "END IF; "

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
    return refuse_if(link, "SELECT WHERE " IS_MARKED, GS_EINVAL, GS_RESTORE_UNFINISHED);
}

static int check_finished(const char *url, struct gs_problem *problem) {
    struct gs_pg_link link = {0};
    int error = gs_pg_link_open(&link, url, "globalstate backup");
    error = error != 0 ? error : gs_pg_check_finished(&link);
    gs_pg_link_close(&link);
    return error == 0 ? 0 : gs_problem_set(problem, error, NULL, "PostgreSQL: %s", link.trouble);
}

static int check_empty(const char *url, struct gs_problem *problem) {
    static const char sql[] =
        "SELECT FROM pg_namespace n WHERE nspname !~ '^(pg_|information_schema$)' AND (nspname NOT "
        "IN ('public', 'global_state') OR EXISTS (SELECT FROM pg_class WHERE relnamespace = n.oid))";
    struct gs_pg_link link = {};
    int error = gs_pg_link_open(&link, url, "globalstate staging");
    error =
        error != 0 ? error : refuse_if(&link, sql, GS_EBUSY, "it is not empty; make one with createdb -T template0");
    gs_pg_link_close(&link);
    return error == 0 ? 0 : gs_problem_set(problem, error, nullptr, "the scratch database: %s", link.trouble);
}

static int start_over(struct gs_pg_link *link) {
    return gs_pg_link_command_long(link, "DO $$ BEGIN IF " SCHEMA
                                         " IS NULL THEN CREATE SCHEMA global_state; END IF; " EMPTY_IF_MARKED
                                         "CREATE TABLE " MARK " (); END $$");
}

int gs_pg_begin_restore(struct gs_postgres *postgres) {
    struct gs_pg_link *link = &postgres->link;
    if (postgres->epoch > 0) { /* another restore may have emptied the database while the lock was free */
        (void)snprintf(link->trouble, sizeof link->trouble, "the connection was lost");
        return GS_ESTORE;
    }
    int error = refuse_if(link, "SELECT FROM pg_class WHERE relnamespace = " SCHEMA " AND NOT " IS_MARKED, GS_EBUSY,
                          GS_POSTGRES_OCCUPIED);
    error = error != 0 ? error : start_over(link);
    if (error != 0 || postgres->dump == NULL) {
        return error != 0 ? error : gs_pg_link_command(link, GS_PG_CREATE_MIGRATIONS);
    }
    const int server = PQserverVersion(link->conn) / 10000;
    error = gs_pg_dump_restore_begin(&postgres->dump_restore, postgres->url, server, postgres->dump);
    (void)snprintf(link->trouble, sizeof link->trouble, "%.*s", GS_PG_TROUBLE_MAX - 1,
                   postgres->dump_restore.problem.detail);
    return error;
}

/* Without statistics, the node's first queries would be planned for empty tables. They come first, because an added
 * statistics object can make ANALYZE fail. */
static int add(struct gs_store *store, struct gs_buffer *warnings, struct gs_problem *problem) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_dump_restore *restore = &postgres->dump_restore;
    int error = gs_pg_problem(postgres, gs_pg_layout_analyze(&postgres->link), problem);
    if (error == 0 && restore->count > 0 && (error = gs_pg_dump_restore_additions(restore, postgres->url)) != 0) {
        return gs_problem_set(problem, error, nullptr, "%s", restore->problem.detail);
    }
    gs_buffer_append(warnings, restore->warnings.bytes, restore->warnings.length);
    return error;
}

static int finish(struct gs_store *store, struct gs_problem *problem) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    return gs_pg_problem(postgres, gs_pg_link_command_long(&postgres->link, "DROP TABLE " MARK), problem);
}

static void discard(const char *url) {
    struct gs_postgres postgres = {.epoch = 0};
    if (gs_pg_link_open(&postgres.link, url, "globalstate discard") == 0 && gs_pg_lease_lock(&postgres) == 0) {
        (void)gs_pg_link_command_long(&postgres.link, "DO $$ BEGIN " EMPTY_IF_MARKED "END $$");
    }
    gs_pg_link_close(&postgres.link);
}

const struct gs_restore_methods gs_postgres_restore = {.check_finished = check_finished,
                                                       .check_empty = check_empty,
                                                       .begin = gs_postgres_open_unfinished,
                                                       .add = add,
                                                       .finish = finish,
                                                       .predict = gs_pg_dump_restore_predict,
                                                       .discard = discard};
