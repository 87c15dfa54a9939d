/* Asks the server of an idle node whether it could commit. The probe writes nothing unless it has to reconnect or
 * the witness is due. */
#include "node/store/postgres/impl.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A role without pg_read_all_stats sees the standbys, but not their state. */
static const char probe_sql[] =
    "SELECT CASE WHEN current_setting('synchronous_standby_names') = '' OR current_setting('synchronous_commit') = "
    "'local' THEN false ELSE NOT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state IS NULL OR sync_state IN "
    "('sync', 'quorum')) END, (SELECT xmin FROM lease)";

/* A server that rejects the query has responded, and counts as available. */
static int ask(struct gs_postgres *postgres) {
    struct gs_pg_link *link = &postgres->link;
    PGresult *result = NULL;
    const int wait_ms = link->wait_ms;
    link->wait_ms = GS_PG_CONNECT_MS; /* a node that stops waits for the probe */
    int error = gs_pg_link_query(link, probe_sql, &result);
    link->wait_ms = wait_ms;
    if (error == 0 && PQntuples(result) == 1 && strcmp(PQgetvalue(result, 0, 0), "t") == 0) {
        (void)snprintf(link->trouble, sizeof link->trouble, "no synchronous standby is connected");
        error = GS_ESTORE;
    } else if (error == 0 && !PQgetisnull(result, 0, 1) &&
               strtoull(PQgetvalue(result, 0, 1), NULL, 10) != postgres->lease_xmin) {
        gs_pg_link_close(link); /* the next connection compares the log with the acknowledged commits */
    }
    PQclear(result);
    return error == GS_ESTORE ? error : 0;
}

int gs_postgres_probe(struct gs_store *store) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    gs_pg_lease_watch(postgres);
    int error = postgres->link.conn != NULL ? ask(postgres) : 0;
    if (error == 0 && postgres->link.conn != NULL) {
        error = gs_pg_witness_renew(postgres);
    }
    if (postgres->link.conn != NULL) {
        postgres->probe_refused = false;
    } else if (!postgres->failed && !postgres->probe_refused) {
        error = gs_pg_connect(postgres, NULL);
        postgres->probe_refused = error != 0 && error != GS_ESTORE;
    }
    error = postgres->final_error != 0 ? postgres->final_error : error;
    return error == GS_ESTORE || postgres->final_error != 0 ? gs_pg_trouble(postgres, error) : 0;
}
