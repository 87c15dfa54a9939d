#include "node/store/postgres/impl.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int refuse(struct gs_pg_link *link, const char *format, ...) __attribute__((format(printf, 2, 3)));

static int refuse(struct gs_pg_link *link, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(link->trouble, sizeof link->trouble, format, arguments);
    va_end(arguments);
    return GS_EINVAL;
}

/* Everything that decides whether an answered COMMIT is on a disk, in one row of text. */
static const char settings_query[] =
    "SELECT current_setting('synchronous_commit'), current_setting('fsync'), current_setting('server_encoding'), "
    "pg_is_in_recovery()::text, current_setting('transaction_read_only'), current_setting('server_version')";

enum { SYNCHRONOUS_COMMIT, FSYNC, ENCODING, IN_RECOVERY, READ_ONLY, VERSION };

static int check_settings(struct gs_pg_link *link, const PGresult *settings) {
    if (PQserverVersion(link->conn) < GS_PG_VERSION_MIN) {
        return refuse(link, "the server is PostgreSQL %s; version 13 or newer is needed",
                      PQgetvalue(settings, 0, VERSION));
    }
    if (strcmp(PQgetvalue(settings, 0, SYNCHRONOUS_COMMIT), "off") == 0) {
        return refuse(link, "synchronous_commit is %s: an acknowledged write could be lost; set it to on",
                      PQgetvalue(settings, 0, SYNCHRONOUS_COMMIT));
    }
    if (strcmp(PQgetvalue(settings, 0, FSYNC), "on") != 0) {
        return refuse(link, "fsync is %s: an acknowledged write would not survive a power failure; set it to on",
                      PQgetvalue(settings, 0, FSYNC));
    }
    if (strcmp(PQgetvalue(settings, 0, ENCODING), "UTF8") != 0) {
        return refuse(link, "the database's encoding is %s, not UTF8", PQgetvalue(settings, 0, ENCODING));
    }
    bool read_only = strcmp(PQgetvalue(settings, 0, IN_RECOVERY), "true") == 0 ||
                     strcmp(PQgetvalue(settings, 0, READ_ONLY), "on") == 0;
    return read_only ? refuse(link, "the server is read-only") : 0;
}

/* Pins what was checked against a later reload of the server's configuration, and bounds how long a session of a node
 * that has vanished keeps its lock: keepalives notice it when it is idle, the user timeout when it was sending. Whoever
 * waits for a lock gives up before this side does, and stays connected. Every statement names its table by the search
 * path, and a transaction that has waited for a lock must see what its holder has committed. The remaining
 * settings change the meaning of SQL text, or would hide the warning of an unreplicated commit. */
static int pin_settings(struct gs_pg_link *link, const char *synchronous_commit) {
    char sql[900];
    (void)snprintf(sql, sizeof sql,
                   "SET synchronous_commit = '%s'; SET search_path = global_state, pg_catalog; SET timezone = 'UTC'; "
                   "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SET lock_timeout = %d; "
                   "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3; "
                   "SET tcp_user_timeout = 20000; SET default_transaction_isolation = 'read committed'; "
                   "SET standard_conforming_strings = on; SET quote_all_identifiers = off; SET array_nulls = on; "
                   "SET transform_null_equals = off; SET datestyle = 'ISO, MDY'; SET intervalstyle = postgres; "
                   "SET bytea_output = hex; SET exit_on_error = off; SET client_min_messages = warning",
                   synchronous_commit, GS_PG_LOCK_MS);
    int error = gs_pg_link_command(link, sql);
    /* Since PostgreSQL 14, and not on every system: a statement ends when nobody is there any more to hear of it. */
    return error != 0 ? error
                      : gs_pg_link_command(link, "DO $$ BEGIN SET client_connection_check_interval = 5000; "
                                                 "EXCEPTION WHEN OTHERS THEN NULL; END $$");
}

int gs_pg_session_check(struct gs_pg_link *link) {
    PGresult *settings = NULL;
    char synchronous_commit[32];
    int error = gs_pg_link_query(link, settings_query, &settings);
    if (error != 0) {
        return error;
    }
    error = check_settings(link, settings);
    (void)snprintf(synchronous_commit, sizeof synchronous_commit, "%s", PQgetvalue(settings, 0, SYNCHRONOUS_COMMIT));
    PQclear(settings);
    return error != 0 ? error : pin_settings(link, synchronous_commit);
}

int gs_pg_session_open(struct gs_pg_link *link, const char *url, const char *name) {
    const int error = gs_pg_link_open(link, url, name);
    return error != 0 ? error : gs_pg_session_check(link);
}

static int read_pid(struct gs_pg_link *link, const char *sql, int *ret_pid) {
    PGresult *result = NULL;
    int error = gs_pg_link_query(link, sql, &result);
    if (error == 0) {
        *ret_pid = PQntuples(result) == 1 ? (int)strtol(PQgetvalue(result, 0, 0), NULL, 10) : 0;
        PQclear(result);
    }
    return error;
}

/* A server tells its process id at the connection; a pooler tells another one. Such a pooler may still keep one session
 * for as long as the connection lives: then a second connection, in the middle of a transaction, has another one, and
 * ours is the same afterwards. */
int gs_pg_session_is_own(struct gs_pg_link *link, const char *url, const char *name) {
    struct gs_pg_link other = {.wait_ms = GS_PG_CONNECT_MS};
    int before = 0;
    int between = 0;
    int after = 0;
    int error = read_pid(link, "SELECT pg_backend_pid()", &before);
    if (error != 0 || before == PQbackendPID(link->conn)) {
        return error;
    }
    bool shared = gs_pg_link_open(&other, url, name) == 0 &&
                  read_pid(&other, "BEGIN; SELECT pg_backend_pid()", &between) != GS_ESTORE && between == before;
    error = read_pid(link, "SELECT pg_backend_pid()", &after);
    gs_pg_link_close(&other);
    return error == 0 && (shared || after != before)
               ? refuse(link, "a connection pooler assigns each transaction a different session (PgBouncer: "
                              "pool_mode=transaction), which loses acknowledged writes; connect directly to the server "
                              "or set pool_mode=session")
               : error;
}
