/* Dumps the schema with a version of pg_dump that suits the server, and records what the dump leaves out. */
#include "node/store/postgres/dump.h"

#include "node/base/system/file.h"
#include "node/store/engines.h"
#include "node/store/postgres/client_programs.h"
#include "node/store/postgres/link.h"
#include "node/store/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WARNINGS_FILE "%s.warnings"

enum { OLDEST_READER = 12, NEWEST_READER = 99 }; /* major versions of pg_restore */

/* The message and the SQL of each warning. An object is `inside` if it is in the schema, or is a part of one that is.
 */
static const char outside_query[] =
    "WITH RECURSIVE inside (classid, objid) AS (SELECT classid, objid FROM pg_depend WHERE refclassid = "
    "'pg_namespace'::regclass AND refobjid = to_regnamespace('global_state') AND (classid, objid) NOT IN (SELECT "
    "classid, objid FROM pg_depend WHERE deptype = 'e') UNION SELECT d.classid, d.objid FROM inside i JOIN pg_depend d "
    "ON (refclassid, refobjid) = (i.classid, i.objid) AND deptype IN ('a', 'i')), "
    "needs AS (SELECT classid, objid, objsubid, refclassid, refobjid FROM pg_depend WHERE (refobjid >= 16384 OR "
    "refclassid = 'pg_collation'::regclass) AND refobjid <> to_regnamespace('global_state') UNION SELECT classid, "
    "objid, objsubid, refclassid, refobjid FROM pg_shdepend WHERE deptype = 'r' AND dbid = (SELECT oid FROM "
    "pg_database WHERE datname = current_database())) "
    "SELECT format('%s depends on %s, which is not in the backup', pg_describe_object(classid, objid, objsubid), "
    "pg_describe_object(refclassid, refobjid, 0)), '' FROM needs JOIN inside USING (classid, objid) "
    "WHERE (refclassid, refobjid) NOT IN (TABLE inside) AND classid::regclass::text !~ '^pg_(publication|default_acl)' "
    "UNION SELECT format('%s depends on tablespace %I, which is not in the backup', c.oid::regclass, spcname), '' FROM "
    "pg_class c JOIN pg_tablespace t ON t.oid = reltablespace WHERE relnamespace = to_regnamespace('global_state') "
    "UNION SELECT format('the backup omits the statistics object %I', stxname), pg_get_statisticsobjdef(s.oid) || ';' "
    "FROM pg_statistic_ext s JOIN pg_class c ON c.oid = stxrelid WHERE relnamespace = to_regnamespace('global_state') "
    "AND stxnamespace <> relnamespace "
    "UNION SELECT format('the backup omits the publication %I', pubname), format('CREATE PUBLICATION %I FOR %s WITH "
    "(publish = %L, publish_via_partition_root = %s);', pubname, CASE WHEN puballtables THEN 'ALL TABLES' ELSE 'TABLE "
    "' || string_agg(concat(format('%I.%I', schemaname, tablename), (SELECT ' (' || string_agg(quote_ident(name), ', "
    "') || ')' FROM jsonb_array_elements_text(nullif(to_jsonb(t)->'attnames', 'null')) AS name), ' WHERE (' || "
    "(to_jsonb(t)->>'rowfilter') || ')'), ', ') END, concat_ws(', ', CASE WHEN pubinsert THEN 'insert' END, CASE WHEN "
    "pubupdate THEN 'update' END, CASE WHEN pubdelete THEN 'delete' END, CASE WHEN pubtruncate THEN 'truncate' END), "
    "pubviaroot::text) FROM pg_publication JOIN pg_publication_tables t USING (pubname) GROUP BY pubname, "
    "puballtables, pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot HAVING bool_or(schemaname = "
    "'global_state') ORDER BY 1";

/* The newest client whose SQL a server is known to accept. PostgreSQL promises this only for the server's own version.
 * Clients from 17 on set transaction_timeout, which earlier servers reject. */
static int newest_client(int server) {
    return server <= 16 ? 16 : server <= 18 ? 18 : server;
}

/* Records the warnings beside the dump at `path`, and reads the server's major version. */
static int describe_database(const char *url, const char *path, int *ret_major, struct gs_problem *problem) {
    struct gs_pg_link link = {0};
    struct gs_buffer warnings = {0};
    PGresult *rows = NULL;
    char file[PATH_MAX];
    int error = gs_pg_link_open(&link, url, "globalstate backup");
    link.wait_ms = -1; /* like pg_dump, it waits for locks */
    error = error != 0 ? error
                       : gs_pg_link_command(&link, "SET search_path = pg_catalog; SET jit = off; "
                                                   "SET statement_timeout = 0; SET lock_timeout = 0");
    error = error != 0 ? error : gs_pg_link_query(&link, outside_query, &rows);
    *ret_major = PQserverVersion(link.conn) / 10000;
    gs_pg_link_close(&link);
    if (error != 0) {
        return gs_problem_set(problem, error, NULL, "%s", link.trouble);
    }
    for (int i = 0; i < PQntuples(rows); i++) {
        gs_restore_warn(&warnings, PQgetvalue(rows, i, 1), "%s", PQgetvalue(rows, i, 0));
    }
    PQclear(rows);
    (void)snprintf(file, sizeof file, WARNINGS_FILE, path);
    error = gs_file_write(file, 0600, gs_slice_make(warnings.bytes, warnings.length), problem);
    gs_buffer_close(&warnings);
    return error;
}

void gs_pg_dump_read_warnings(const char *path, bool with_needs, struct gs_buffer *warnings) {
    char name[PATH_MAX], *message = NULL, *sql = NULL;
    size_t message_size = 0, sql_size = 0;
    (void)snprintf(name, sizeof name, WARNINGS_FILE, path);
    FILE *file = fopen(name, "rbe");
    if (file == NULL) {
        gs_restore_warn(warnings, "",
                        "a restore drops all grants and publications, and this backup is too old to list "
                        "them or the objects that your additions need");
        return;
    }
    while (getdelim(&message, &message_size, '\0', file) > 0 && getdelim(&sql, &sql_size, '\0', file) > 0) {
        if (with_needs || sql[0] != '\0') {
            gs_restore_warn(warnings, sql, "%s", message);
        }
    }
    free(message);
    free(sql);
    (void)fclose(file);
}

int gs_pg_dump_find_writer(int server, char ret_program[PATH_MAX], struct gs_problem *problem) {
    const struct gs_pg_versions versions = {.oldest = server, .preferred = server, .newest = newest_client(server)};
    return gs_pg_program_find("pg_dump", versions, ret_program, problem);
}

int gs_pg_dump_find_reader(const char *path, int target, char ret_program[PATH_MAX], struct gs_problem *problem) {
    struct gs_pg_versions versions = {
        .oldest = OLDEST_READER, .preferred = target, .newest = NEWEST_READER, .dump = path};
    char *const arguments[] = {ret_program, "--list", "--", (char *)path, nullptr};
    char *list = nullptr;
    int error = gs_pg_program_find("pg_restore", versions, ret_program, problem);
    error = error != 0 ? error : gs_pg_program_run(nullptr, arguments, "", &list, problem);
    if (error != 0) {
        return error;
    }
    const int writer = gs_pg_major_version(list, "Dumped by pg_dump version: ");
    target = target != 0 ? target : gs_pg_major_version(list, "Dumped from database version: ");
    free(list);
    versions.preferred = writer;
    versions.newest = newest_client(target);
    if (writer > versions.newest) {
        return gs_problem_set(
            problem, GS_EINVAL, NULL,
            "pg_dump %d wrote this backup, so it cannot be restored into PostgreSQL %d; restore it into "
            "PostgreSQL %d, with the package postgresql-client-%d",
            writer, target, writer, writer);
    }
    return gs_pg_program_find("pg_restore", versions, ret_program, problem);
}

int gs_postgres_check_dump(const char *path, struct gs_problem *problem) {
    char program[PATH_MAX];
    char *const arguments[] = {program, "--file=/dev/null", "--", (char *)path, NULL};
    const int error = gs_pg_dump_find_reader(path, 0, program, problem);
    return error != 0 ? error : gs_pg_program_run(NULL, arguments, "", nullptr, problem);
}

/* The active process's profile is omitted, because it would make the processes of another region or timeline unfit.
 * The current states are omitted, because the node derives them again. Grants are included only to be reported. */
int gs_postgres_dump(const char *url, const char *to, struct gs_problem *problem) {
    char program[PATH_MAX];
    char *const arguments[] = {program,
                               "--format=custom",
                               "--schema=global_state",
                               "--exclude-table-data=global_state.active_profile",
                               "--exclude-table-data=global_state.current_states",
                               "--no-owner",
                               "--no-password",
                               "--file",
                               (char *)to,
                               NULL};
    int server = 0;
    int error = describe_database(url, to, &server, problem);
    error = error != 0 ? error : gs_pg_dump_find_writer(server, program, problem);
    error = error != 0 ? error : gs_pg_program_run(url, arguments, "", nullptr, problem);
    return error != 0 ? error : gs_postgres_check_dump(to, problem);
}
