#include "node/store/audit/postgres_convert.h"

#include "node/store/audit/postgres_compact.h"

#include <stdio.h>
#include <stdlib.h>

#define MICROSECONDS(time)                                                      \
    "(extract(epoch FROM date_trunc('second', " time ")))::bigint * 1000000 + " \
    "extract(microseconds FROM " time ")::bigint % 1000000"
#define NEXT_ROWS                                                                                                 \
    "(SELECT * FROM audit_log_plain WHERE number > (SELECT converted FROM audit_position) ORDER BY number LIMIT " \
    "50000)"

static const char next_rows[] = "SELECT number, " MICROSECONDS("time") ", " MICROSECONDS(
    "last") ", kind, subject, "
            "address, action, target, status, code, request_id, count, minute FROM " NEXT_ROWS
            " AS next ORDER BY number";

/* Without these, every step would store each text again. */
static const char known_names[] =
    "SELECT n.is_path::int, n.name, n.address, n.number, (extract(epoch FROM date_trunc('day', due, 'UTC')))::bigint "
    "FROM (SELECT DISTINCT texts.* FROM " NEXT_ROWS " AS next, LATERAL (VALUES (false, subject), (true, target)) "
    "AS texts (is_path, name)) AS t, LATERAL (SELECT * FROM audit_names WHERE is_path = t.is_path AND name = t.name "
    "ORDER BY number DESC LIMIT 1) AS n";

static uint64_t number_at(const PGresult *rows, int row, int column) {
    return (uint64_t)strtoll(PQgetvalue(rows, row, column), NULL, 10);
}

int gs_audit_postgres_is_converting(struct gs_pg_link *link, bool *ret) {
    PGresult *result = NULL;
    const int error =
        gs_pg_link_query(link, "SELECT WHERE to_regclass('global_state.audit_log_plain') IS NOT NULL", &result);
    if (error == 0) {
        *ret = PQntuples(result) > 0;
    }
    PQclear(result);
    return error;
}

static int recall_names(struct gs_pg_link *link, struct gs_audit_writer *writer) {
    PGresult *names = NULL;
    int error = gs_pg_link_query(link, known_names, &names);
    for (int i = 0; error == 0 && i < PQntuples(names); i++) {
        gs_audit_writer_recall(writer, number_at(names, i, 0) != 0, gs_pg_bytes(names, i, 1), gs_pg_bytes(names, i, 2),
                               number_at(names, i, 3), number_at(names, i, 4) * 1000);
    }
    PQclear(names);
    return error;
}

/* The row borrows its texts from `rows`. */
static int read_row(const PGresult *rows, int i, struct gs_audit_row *ret_row) {
    const int kind = gs_audit_kind_parse(gs_pg_bytes(rows, i, 3));
    const uint64_t time_us = number_at(rows, i, 1);
    const uint64_t last_us = number_at(rows, i, 2);
    *ret_row = (struct gs_audit_row){.number = number_at(rows, i, 0),
                                     .last_ms = last_us / 1000,
                                     .time_us = (uint16_t)(time_us % 1000),
                                     .last_us = (uint16_t)(last_us % 1000),
                                     .count = number_at(rows, i, 11),
                                     .summed = !PQgetisnull(rows, i, 12),
                                     .kept = {.time_ms = time_us / 1000,
                                              .kind = (enum gs_audit_kind)kind,
                                              .subject = gs_pg_bytes(rows, i, 4),
                                              .address = gs_pg_bytes(rows, i, 5),
                                              .action = gs_pg_bytes(rows, i, 6),
                                              .target = gs_pg_bytes(rows, i, 7),
                                              .status = (int)number_at(rows, i, 8),
                                              .code = gs_pg_bytes(rows, i, 9),
                                              .request_id = gs_pg_bytes(rows, i, 10)}};
    if (kind < 0 || time_us > INT64_MAX || last_us > INT64_MAX) {
        return GS_ECORRUPT;
    }
    return 0;
}

static int move_rows(struct gs_pg_link *link, const PGresult *rows) {
    struct gs_audit_writer writer = {0};
    struct gs_arena arena = {0};
    struct gs_audit_row *first = NULL;
    int error = 0;
    for (int i = PQntuples(rows) - 1; i >= 0 && error == 0; i--) {
        struct gs_audit_row *row = gs_arena_alloc(&arena, sizeof *row);
        error = read_row(rows, i, row);
        if (error != 0) {
            (void)snprintf(link->trouble, sizeof link->trouble,
                           "entry %s of audit_log_plain has an invalid kind or time", PQgetvalue(rows, i, 0));
        } else {
            row->next = first;
            first = row;
        }
    }
    char sql[96];
    (void)snprintf(sql, sizeof sql, "UPDATE audit_position SET converted = %s",
                   PQgetvalue(rows, PQntuples(rows) - 1, 0));
    error = error != 0 ? error : recall_names(link, &writer);
    error = error != 0 ? error : gs_audit_writer_write(&writer, link, first, 0);
    error = error != 0 ? error : gs_pg_link_command(link, sql);
    gs_audit_writer_forget(&writer);
    gs_arena_close(&arena);
    return error;
}

int gs_audit_postgres_convert_step(struct gs_pg_link *link, uint64_t *ret_done, uint64_t *ret_total, bool *ret_more) {
    PGresult *rows = NULL;
    PGresult *progress = NULL;
    *ret_done = *ret_total = 0;
    int error = gs_audit_postgres_is_converting(link, ret_more);
    if (error != 0 || !*ret_more) {
        return error;
    }
    error = gs_pg_link_command(link, "BEGIN; SET LOCAL jit = off; SET LOCAL plan_cache_mode = force_custom_plan; "
                                     "SELECT FROM audit_position FOR UPDATE");
    error = error != 0 ? error : gs_pg_link_query(link, next_rows, &rows);
    *ret_more = error != 0 || PQntuples(rows) > 0;
    error = error == 0 && *ret_more ? move_rows(link, rows) : error;
    error = error != 0 ? error
                       : gs_pg_link_query(link,
                                          "SELECT converted - low + 1, high - low + 1 FROM audit_position, "
                                          "(SELECT min(number) AS low, max(number) AS high FROM audit_log_plain) "
                                          "AS numbers",
                                          &progress);
    error = error != 0 ? error : gs_pg_link_command(link, *ret_more ? "COMMIT" : "DROP TABLE audit_log_plain; COMMIT");
    if (error == 0) {
        *ret_done = number_at(progress, 0, 0);
        *ret_total = number_at(progress, 0, 1);
    } else if (link->conn != NULL) {
        (void)gs_pg_link_command(link, "ROLLBACK"); /* the error that counts is the first */
    }
    PQclear(rows);
    PQclear(progress);
    return error;
}
