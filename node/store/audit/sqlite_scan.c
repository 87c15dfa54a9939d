/* Reads a whole SQLite audit log without changing its file, by merging the rows of audit_log with the packs. */
#include "node/store/audit/pack.h"
#include "node/store/sqlite/values.h"

#include <errno.h>
#include <limits.h>
#include <sqlite3.h>
#include <stdio.h>
#include <unistd.h>

#define ROWS                                                                                                      \
    "SELECT number, time, last, kind, subject, address, action, target, status, code, request_id, count, minute " \
    "FROM audit_log ORDER BY number"
#define PACKS "SELECT entries FROM audit_packs ORDER BY first"

struct reading {
    sqlite3 *db;
    struct gs_audit_scan *scan;
    sqlite3_stmt *rows;
    int row_result; /* of the last step of `rows` */
};

static int error_of(int result) {
    if (result == SQLITE_OK || result == SQLITE_ROW || result == SQLITE_DONE) {
        return 0;
    }
    return result == SQLITE_CORRUPT || result == SQLITE_NOTADB ? GS_ECORRUPT : GS_EIO;
}

static uint64_t number_at(sqlite3_stmt *row, int column) {
    return (uint64_t)sqlite3_column_int64(row, column);
}

static int begin_query(sqlite3 *db, const char *sql, sqlite3_stmt **ret_rows) {
    const int result = sqlite3_prepare_v2(db, sql, -1, ret_rows, NULL);
    return result == SQLITE_OK ? sqlite3_step(*ret_rows) : result;
}

static int query_number(sqlite3 *db, const char *sql, uint64_t *ret_number) {
    return error_of(gs_sqlite_query_number(db, sql, (int64_t *)ret_number));
}

static int visit_rows_before(struct reading *reading, uint64_t number) {
    sqlite3_stmt *rows = reading->rows;
    for (; reading->row_result == SQLITE_ROW && number_at(rows, 0) < number; reading->row_result = sqlite3_step(rows)) {
        if (number_at(rows, 3) >= GS_AUDIT_KINDS) {
            return GS_ECORRUPT;
        }
        const struct gs_audit_row row = {
            .number = number_at(rows, 0),
            .last_ms = number_at(rows, 2),
            .count = number_at(rows, 11),
            .summed = sqlite3_column_type(rows, 12) != SQLITE_NULL,
            .kept = {.time_ms = number_at(rows, 1),
                     .kind = (enum gs_audit_kind)number_at(rows, 3),
                     .subject = gs_sqlite_bytes(rows, 4),
                     .address = gs_sqlite_bytes(rows, 5),
                     .action = gs_sqlite_bytes(rows, 6),
                     .target = gs_sqlite_bytes(rows, 7),
                     .status = sqlite3_column_int(rows, 8),
                     .code = gs_sqlite_bytes(rows, 9),
                     .request_id = gs_sqlite_bytes(rows, 10)},
        };
        const int error = reading->scan->visit(reading->scan, &row);
        if (error != 0) {
            return error;
        }
    }
    return error_of(reading->row_result);
}

static int visit_packed(struct reading *reading, const struct gs_audit_packed *packed) {
    const struct gs_audit_row row = {
        .number = packed->number, .last_ms = packed->entry.time_ms, .count = packed->count, .kept = packed->entry};
    const int error = visit_rows_before(reading, packed->number);
    return error != 0 ? error : reading->scan->visit(reading->scan, &row);
}

static int raise_last_number(struct reading *reading, const struct gs_audit_packed *packed) {
    if (packed->number > reading->scan->last_number) {
        reading->scan->last_number = packed->number;
    }
    return 0;
}

static int read_packs(struct reading *reading, const char *sql,
                      int (*visit)(struct reading *, const struct gs_audit_packed *)) {
    sqlite3_stmt *packs = NULL;
    int error = 0;
    int result = begin_query(reading->db, sql, &packs);
    for (; error == 0 && result == SQLITE_ROW; result = sqlite3_step(packs)) {
        struct gs_audit_pack_cursor cursor = {0};
        for (struct gs_slice rest = gs_sqlite_bytes(packs, 0); error == 0 && rest.length > 0;) {
            struct gs_audit_packed packed;
            error = gs_audit_pack_read(&cursor, &rest, &packed);
            error = error != 0 ? error : visit(reading, &packed);
        }
    }
    (void)sqlite3_finalize(packs); /* repeats the error of the step */
    return error != 0 ? error : error_of(result);
}

/* Releases 0.1 and 0.2 wrote no packs. */
static int read_all(struct reading *reading) {
    uint64_t has_packs = 0;
    reading->row_result = begin_query(reading->db, ROWS, &reading->rows);
    int error = query_number(reading->db, "SELECT max(number) FROM audit_log", &reading->scan->last_number);
    if (error == 0) {
        error = query_number(reading->db, "SELECT 1 FROM sqlite_schema WHERE name = 'audit_packs'", &has_packs);
    }
    if (error == 0 && has_packs) {
        error = read_packs(reading, PACKS " DESC LIMIT 1", raise_last_number);
        error = error != 0 ? error : read_packs(reading, PACKS, visit_packed);
    }
    return error != 0 ? error : visit_rows_before(reading, UINT64_MAX);
}

int gs_audit_sqlite_scan(const char *url, const char *directory, struct gs_audit_scan *scan) {
    struct reading reading = {.scan = scan};
    char path[PATH_MAX];
    (void)url;
    if (directory == NULL || snprintf(path, sizeof path, "%s/audit.db", directory) >= (int)sizeof path) {
        return GS_EIO;
    }
    if (access(path, F_OK) != 0) {
        return errno == ENOENT ? 0 : GS_EIO;
    }
    int error = error_of(sqlite3_open_v2(path, &reading.db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL));
    error = error != 0 ? error : read_all(&reading);
    (void)sqlite3_finalize(reading.rows); /* repeats the error of the step */
    (void)sqlite3_close(reading.db);      /* without statements it cannot be busy */
    return error;
}
