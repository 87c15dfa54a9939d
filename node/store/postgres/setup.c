/* Finds what does not prevent a start, but would fail later, or lose writes in a rare failure. */
#include "node/store/engines.h"
#include "node/store/facts.h"
#include "node/store/postgres/dump.h"
#include "node/store/postgres/impl.h"
#include "node/store/postgres/shard.h"

#include <stdio.h>
#include <string.h>

/* Each row is a warning. A relation is the node's own if it has the log's owner, or is part of the events or the audit
 * log. The query reads only the catalog, so no lock delays it. */
static const char findings[] =
    "WITH relations AS (SELECT oid, oid::regclass AS name, relkind, relpersistence, relowner::regrole AS owner, "
    "log_owner, relkind <> 'S' AND (relowner = log_owner OR relname ~ "
    "'^(event_(store|rows|data)|audit_(log|entries))[0-9_]*$') AS is_own FROM pg_class, (SELECT relowner::regrole FROM "
    "pg_class WHERE oid = 'delta_log'::regclass) AS log (log_owner) WHERE relnamespace = 'global_state'::regnamespace "
    "AND relkind IN ('r', 'p', 'S')) "

    "SELECT format('the role %I lacks the rights of %s, the owner of %s, so new partitions, upgrades or backups will "
    "fail; run %s', current_user, owner, min(name::text), CASE owner WHEN log_owner THEN format('GRANT %s TO %I', "
    "owner, current_user) ELSE format('ALTER TABLE ... OWNER TO %s for each such table', log_owner) END) FROM "
    "relations WHERE is_own AND NOT pg_has_role(owner, 'USAGE') GROUP BY owner, log_owner "

    "UNION ALL SELECT format('the role %1$I cannot create tables, so new partitions and upgrades will fail; run GRANT "
    "CREATE ON SCHEMA global_state TO %1$I', current_user) WHERE NOT has_schema_privilege('global_state', 'CREATE') "

    "UNION ALL SELECT format('the role %1$I lacks %2$s on %3$s, so %4$s will fail; run GRANT %2$s ON ALL %5$s IN "
    "SCHEMA global_state TO %1$I', current_user, privilege, min(name::text), CASE privilege WHEN 'SELECT' THEN "
    "'backups' ELSE 'writes or background jobs' END, kind) FROM relations, "
    "unnest('{SELECT,INSERT,UPDATE,DELETE,TRUNCATE}'::text[]) AS privilege, LATERAL (SELECT CASE relkind WHEN 'S' THEN "
    "'SEQUENCES' ELSE 'TABLES' END) AS kinds (kind) WHERE (privilege = 'SELECT' OR is_own AND NOT name::text ~ "
    "'[0-9]$') AND NOT has_table_privilege(oid, privilege) GROUP BY privilege, kind "

    "UNION ALL SELECT format('row security on %s applies to the role %I, so backups will fail; give the role "
    "BYPASSRLS', min(name::text), current_user) FROM relations WHERE row_security_active(oid) HAVING count(*) > 0 "

    "UNION ALL SELECT 'a publication of all tables gets no readable events from the compact layout; change data "
    "capture needs a database that was created with GS_SQL_LAYOUT=plain' WHERE to_regclass('event_data') IS NOT NULL "
    "AND EXISTS (SELECT FROM pg_publication WHERE puballtables UNION ALL SELECT FROM pg_depend WHERE classid = "
    "to_regclass('pg_publication_namespace') AND refobjid = 'global_state'::regnamespace) "

    "UNION ALL SELECT format('a crash of the server empties the unlogged table %1$s; run ALTER TABLE global_state.%1$s "
    "SET LOGGED', name) FROM relations WHERE is_own AND relpersistence = 'u' AND name::text <> 'log_subjects' ";

static const char settings_findings[] =
    "SELECT format('%s is %s, so %s; set it to %s', setting, value, risk, remedy) FROM (VALUES "
    "('synchronous_commit', 'local', 'commits do not wait for the synchronous standby, and a failover can lose "
    "acknowledged writes', 'on'), "
    "('synchronous_commit', 'remote_write', 'a failover after a power failure can lose acknowledged writes', 'on'), "
    "('full_page_writes', 'off', 'a power failure can corrupt the database unless its file system writes pages "
    "atomically', 'on'), "
    "('data_sync_retry', 'on', 'a disk error can silently lose acknowledged writes', 'off'), "
    "('session_replication_role', 'replica', 'the triggers that delete erased and expired data do not run', 'origin')"
    ") AS risks (setting, value, risk, remedy) WHERE current_setting(setting) = value AND "
    "(setting <> 'synchronous_commit' OR current_setting('synchronous_standby_names') <> '')";

/* A database without a store has the schema only if an administrator has created it. */
static const char rights_query[] =
    "SELECT CASE WHEN to_regnamespace('global_state') IS NULL THEN "
    "has_database_privilege(current_database(), 'CREATE') ELSE has_schema_privilege('global_state', 'CREATE') END, "
    "format('the role %1$I cannot create the tables; run GRANT CREATE ON %2$s TO %1$I', current_user, CASE WHEN "
    "to_regnamespace('global_state') IS NULL THEN format('DATABASE %I', current_database()) ELSE 'SCHEMA global_state' "
    "END)";

/* SQL cannot read a disk's free space. This query writes a temporary file of 4 MB, which needs no privilege. */
static const char room_query[] =
    "SET work_mem = '64kB'; SELECT count(*) FROM unnest(array_fill(repeat('x', 1000), ARRAY[4000]))";
#define DISK_FULL "53100"

static void warn_of_rows(struct gs_pg_link *link, const char *sql, void (*warn)(const char *text)) {
    PGresult *result = NULL;
    if (gs_pg_link_query(link, sql, &result) == GS_EIO) {
        warn(link->trouble);
    }
    for (int i = 0; i < PQntuples(result); i++) {
        warn(PQgetvalue(result, i, 0));
    }
    PQclear(result);
}

void gs_postgres_check_setup(struct gs_store *store, void (*warn)(const char *text)) {
    warn_of_rows(&gs_postgres_of(store)->link, findings, warn);
    warn_of_rows(&gs_postgres_of(store)->link, settings_findings, warn);
}

static int check_rights(struct gs_pg_link *link) {
    PGresult *rights = NULL;
    int error = gs_pg_link_query(link, rights_query, &rights);
    if (error == 0 && PQgetvalue(rights, 0, 0)[0] != 't') {
        (void)snprintf(link->trouble, sizeof link->trouble, "%s", PQgetvalue(rights, 0, 1));
        error = GS_EINVAL;
    }
    PQclear(rights);
    return error;
}

int gs_postgres_check(const char *url, void (*warn)(const char *text), struct gs_store_facts *facts,
                      struct gs_problem *problem) {
    static const char name[] = "globalstate doctor";
    struct gs_pg_link link = {.conn = NULL};
    long version = 0;
    int error = gs_pg_link_open(&link, url, name);
    if (error == 0) {
        char program[PATH_MAX];
        (void)gs_pg_dump_find_writer(PQserverVersion(link.conn) / 10000, program, &facts->backup);
        warn_of_rows(&link, settings_findings, warn);
    }
    error = error != 0 ? error : gs_pg_session_is_own(&link, url, name);
    error = error != 0 ? error : gs_pg_session_check(&link);
    error = error != 0 ? error : gs_pg_check_usable(&link, &version);
    error = error != 0 || version > 0 ? error : check_rights(&link);
    if (error == 0 && version > 0) {
        facts->exists = true;
        facts->has_shard = gs_pg_query_shard(&link, (uint64_t)version, &facts->shard) == 0;
        gs_pg_witness_look(&link, &facts->witness);
        warn_of_rows(&link, findings, warn);
    }
    if (error == 0 && gs_pg_link_command(&link, room_query) != 0 && strcmp(link.sqlstate, DISK_FULL) == 0) {
        error = GS_ESTORE;
    }
    gs_pg_link_close(&link);
    return error == 0 ? 0 : gs_problem_set(problem, error, NULL, "PostgreSQL: %s", link.trouble);
}
