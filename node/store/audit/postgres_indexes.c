#include "node/store/audit/postgres_indexes.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/base/system/job_health.h"
#include "node/store/postgres/impl.h"

/* A build that fails for lack of disk space must not fill the disk again and again. */
enum { PAUSE_MIN_MS = GS_JOB_PATIENCE_MS, PAUSE_MAX_MS = 3600000 };

/* The server may still be building an index for a connection that was lost. */
static const char next_command[] =
    "SELECT CASE WHEN EXISTS (SELECT FROM pg_stat_progress_create_index WHERE datname = current_database() AND "
    "relid = 'audit_log'::regclass) THEN 'SELECT pg_sleep(1)' "
    "WHEN to_regclass(name) IS NULL THEN format('CREATE INDEX CONCURRENTLY %I ON audit_log %s', name, definition) "
    "ELSE format('DROP INDEX CONCURRENTLY %I', name) END FROM missing_audit_indexes() LIMIT 1";

/* The command waits for older transactions, however long they last. No read or write queues behind it. */
static int begin(struct gs_pg_link *link, const char *url, const char *command) {
    int error = gs_pg_session_open(link, url, "globalstate audit index");
    error =
        error != 0 ? error : gs_pg_link_command(link, "SET lock_timeout = 0; SET max_parallel_maintenance_workers = 0");
    if (error == 0 && PQsendQuery(link->conn, command) == 0) {
        error = gs_pg_link_lose(link, "the connection was lost");
    }
    return error != 0 ? error : gs_pg_link_flush(link);
}

static bool is_running(struct gs_pg_link *link) {
    return PQconsumeInput(link->conn) != 0 && PQisBusy(link->conn);
}

bool gs_audit_indexer_tend(struct gs_audit_indexer *indexer, struct gs_pg_link *connected, const char *url) {
    struct gs_pg_link *link = &indexer->link;
    PGresult *next = NULL;
    int error = 0;
    GS_ASSERT(connected->conn != NULL && !connected->is_compact);
    if (link->conn != NULL) {
        if (is_running(link)) {
            return true;
        }
        error = gs_pg_link_drain(link);
        gs_pg_link_close(link);
    } else if (gs_mono_ms() < indexer->due_ms || gs_pg_link_query(connected, next_command, &next) == GS_ESTORE) {
        return false;
    } else if (next == NULL) {
        link = connected;
        error = GS_EIO;
    } else if (PQntuples(next) > 0) {
        error = begin(link, url, PQgetvalue(next, 0, 0));
    } else {
        gs_job_health_report(GS_JOB_ID_AUDIT_INDEX, 0, NULL);
        *indexer = (struct gs_audit_indexer){.due_ms = gs_mono_ms() + PAUSE_MAX_MS};
    }
    PQclear(next);
    if (error != 0) {
        gs_job_health_report(GS_JOB_ID_AUDIT_INDEX, error, link->trouble);
        gs_pg_link_close(&indexer->link);
        indexer->pause_ms = indexer->pause_ms < PAUSE_MAX_MS / 4 ? indexer->pause_ms * 4 + PAUSE_MIN_MS : PAUSE_MAX_MS;
        indexer->due_ms = gs_mono_ms() + indexer->pause_ms;
    }
    return gs_mono_ms() >= indexer->due_ms;
}
