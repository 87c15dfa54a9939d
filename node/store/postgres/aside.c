/* This code exists only for old data: it reads the copies of the log that releases up to 0.8 have set aside, and
 * runs during each erasure to remove the erased data from them. They have only the log. */
#include "node/store/engines.h"
#include "node/store/postgres/impl.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define COPY "delta_log_aside_%" PRIu64

/* Sets `*ms` to the time of the first copy that was made then or later. GS_ENOTFOUND. */
static int find_copy(struct gs_pg_link *link, uint64_t *ms) {
    char sql[320];
    PGresult *result = NULL;
    (void)snprintf(
        sql, sizeof sql,
        "SELECT min(ms) FROM (SELECT substring(tablename FROM '^delta_log_aside_([1-9][0-9]{0,17})$')::bigint "
        "AS ms FROM pg_tables WHERE schemaname = 'global_state') AS copies WHERE ms >= %" PRIu64,
        *ms);
    int error = gs_pg_link_query(link, sql, &result);
    error = error == 0 && PQgetisnull(result, 0, 0) ? GS_ENOTFOUND : error;
    *ms = error == 0 ? strtoull(PQgetvalue(result, 0, 0), NULL, 10) : *ms;
    PQclear(result);
    return error;
}

static int prepare(struct gs_pg_link *link, uint64_t ms) {
    char sql[512];
    (void)snprintf(sql, sizeof sql, "CREATE INDEX IF NOT EXISTS aside_%" PRIu64 "_by_position ON " COPY " (position)",
                   ms, ms);
    int error = gs_pg_link_command(link, sql);
    /* A published copy needs a key for the updates. Others get none, because adding it waits for every reader. */
    (void)snprintf(sql, sizeof sql,
                   "DO $$ BEGIN IF EXISTS (SELECT FROM pg_publication_tables WHERE schemaname = 'global_state' AND "
                   "tablename = '" COPY "') AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = '" COPY "'::regclass "
                   "AND indisprimary) THEN ALTER TABLE " COPY " ADD PRIMARY KEY (position); END IF; END $$",
                   ms, ms, ms);
    error = error != 0 ? error : gs_pg_link_command(link, sql);
    (void)snprintf(sql, sizeof sql,
                   "SELECT position, origin, first_seq, last_seq, checksum, bytea(record) "
                   "FROM (SELECT *, sum(octet_length(record)) OVER (ORDER BY position) - octet_length(record) "
                   "AS before FROM (SELECT position, origin, first_seq, last_seq, checksum, record FROM " COPY
                   " WHERE position > $1::bigint ORDER BY position LIMIT %d) AS next) AS fitting WHERE before < %d "
                   "ORDER BY position",
                   ms, GS_ASIDE_ROWS_AT_ONCE, GS_ASIDE_BYTES_AT_ONCE);
    error = error != 0 ? error : gs_pg_link_prepare(link, "next", sql);
    (void)snprintf(sql, sizeof sql,
                   "UPDATE " COPY " SET checksum = $2::bytea, record = $3::bytea WHERE position = $1::bigint", ms);
    return error != 0 ? error : gs_pg_link_prepare(link, "replace", sql);
}

/* A corrupt row is skipped. */
static int strip_row(struct gs_pg_link *link, const PGresult *rows, int index, const struct gs_aside_removal *removal) {
    struct gs_log_row row;
    struct gs_buffer stripped = {0};
    int error = gs_pg_row_load(rows, index, &row);
    error = error != 0 ? error : removal->strip(removal->context, row.record, &stripped);
    const bool changed = error == 0 && stripped.length > 0;
    error = 0; /* a damaged row is skipped */
    if (changed) {
        struct gs_pg_parameters parameters = {.count = 0};
        uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
        row.record = gs_slice_make(stripped.bytes, stripped.length);
        gs_log_row_checksum(&row, checksum);
        gs_pg_add_number(&parameters, row.position);
        gs_pg_add_bytes(&parameters, checksum, sizeof checksum);
        gs_pg_add_bytes(&parameters, stripped.bytes, stripped.length);
        error = gs_pg_link_run(link, "replace", &parameters, NULL);
    }
    gs_buffer_close(&stripped);
    return error;
}

static int strip_some(struct gs_pg_link *link, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor) {
    PGresult *rows = NULL;
    int error = prepare(link, cursor->made_ms);
    error = error != 0 ? error : gs_pg_link_command(link, "BEGIN");
    error = error != 0 ? error : gs_pg_run_numbers(link, "next", &cursor->position, 1, &rows);
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        cursor->position = gs_pg_number(rows, i, 0);
        error = strip_row(link, rows, i, removal);
    }
    if (error == 0 && PQntuples(rows) == 0) {
        *cursor = (struct gs_aside_cursor){.made_ms = cursor->made_ms + 1};
    }
    PQclear(rows);
    return error != 0 ? error : gs_pg_link_command(link, "COMMIT");
}

int gs_postgres_strip_asides(const char *url, const struct gs_aside_removal *removal, struct gs_aside_cursor *cursor,
                             struct gs_problem *problem) {
    struct gs_pg_link link = {.is_derived = true};
    struct gs_aside_cursor next = *cursor;
    int error = gs_pg_session_open(&link, url, "globalstate removal");
    error = error != 0 ? error : find_copy(&link, &next.made_ms);
    next.position = next.made_ms == cursor->made_ms ? next.position : 0;
    error = error != 0 ? error : strip_some(&link, removal, &next);
    gs_pg_link_close(&link);
    *cursor = error == 0 ? next : *cursor;
    return error == GS_ESTORE || error == GS_EIO ? gs_problem_set(problem, error, NULL, "%s", link.trouble) : error;
}
