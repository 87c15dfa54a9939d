/* Copies the tables of a SQLite store that cannot be derived from its log. Both engines encode and hash these rows in
 * the same way, so the copy only expands SQLite's compressed log records. Readers detect damage as they would in the
 * original. */
#include "node/store/engines.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"
#include "node/store/sqlite/impl.h"

#include <stdio.h>
#include <string.h>

enum { COPY_BYTES = 1024 * 1024, SQL_MAX = 512 };

struct table {
    const char *name, *columns; /* in PostgreSQL */
    const char *types;          /* for each column: 1, 4 or 8 for a number of that size, or b for bytes and text */
    int since, before;          /* the versions of the SQLite schema that this entry applies to; 0: no limit */
    const char *query;          /* in SQLite; NULL if it has the same table and columns */
};

#define LOG_COLUMNS "position, origin, first_seq, last_seq, checksum, record"
#define LOG_TYPES "8b88bb8"
#define STATE_COLUMNS "type, id, version, position, updated, hash, state"

/* Pieces precede states, whose trigger requires them. */
static const struct table tables[] = {
    {"log_base", "position, hash, base", "8bb", 0, 0, NULL},
    {"delta_log", LOG_COLUMNS ", epoch", LOG_TYPES, 0, 0,
     "SELECT " LOG_COLUMNS ", 0 FROM delta_log WHERE position <= " GS_SQLITE_BASE_POSITION},
    {"checkpoints", "low, position, hash, core", "88bb", 0, 0, NULL},
    {"kept_entries", "journal, last, first, hash, entries", "888bb", 0, 0, NULL},
    {"state_pieces", "hash, bytes", "bb", 7, 0, NULL},
    {"state_piece_uses", "type, id, version, hash, held", "bb8b1", 7, 0, NULL},
    {"aggregate_states", STATE_COLUMNS, "bb888bb", 0, 6, NULL},
    {"aggregate_states", STATE_COLUMNS ", marks", "bb888bbb", 6, 9, NULL},
    {"aggregate_states", STATE_COLUMNS ", marks, removed", "bb888bbb1", 9, 11, NULL},
    {"aggregate_states", STATE_COLUMNS ", marks, removed, body", "bb888bbb1b", 11, 0,
     "SELECT " STATE_COLUMNS ", marks, removed, (SELECT bytes FROM state_bodies WHERE number = body) "
     "FROM aggregate_states"},
    {"shard", "shard_index, shard_count", "44", 10, 0, NULL},
    {"split",
     "only_row, stage, seal_name, seal_count, seal_position, name, position, root_index, root_count, "
     "predecessor_index, predecessor_count, predecessor_name",
     "44b48b84444b", 12, 0, NULL},
    {"split_files", "part, path, bytes", "8bb", 12, 0, NULL},
    {"notes", "name, checksum, bytes", "bbb", 13, 0, NULL},
};

struct copy {
    sqlite3 *db;
    const char *file;
    int64_t version;
    struct gs_postgres *postgres;
    uint64_t done, total; /* rows */
    const struct gs_copy_progress *progress;
    struct gs_problem *problem;
};

static void report(const struct copy *copy) {
    copy->progress->report(copy->progress->context, "copying the checkpoint", "rows", copy->done, copy->total);
}

static int query_number(const struct copy *copy, const char *sql, int64_t *ret_number) {
    const int result = gs_sqlite_query_number(copy->db, sql, ret_number);
    return result == SQLITE_OK ? 0 : gs_sqlite_problem(copy->problem, copy->db, copy->file, result);
}

static int count_rows(struct copy *copy, const struct table *table, const char *query) {
    char sql[2 * SQL_MAX];
    int64_t count = 0;
    (void)table;
    (void)snprintf(sql, sizeof sql, "SELECT count(*) FROM (%s)", query);
    const int error = query_number(copy, sql, &count);
    copy->total += (uint64_t)count;
    return error;
}

/* Puts a row of the log with its original record. A damaged row returns GS_ECORRUPT, and puts nothing. */
static int put_log_row(sqlite3_stmt *statement, struct gs_buffer *rows) {
    struct gs_buffer room = {0};
    struct gs_log_row row;
    const int error = gs_sqlite_row_load(statement, &room, &row);
    if (error == 0) {
        uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
        gs_log_row_checksum(&row, checksum);
        gs_pg_copy_row(rows, sizeof LOG_TYPES - 1);
        gs_pg_put_int8(rows, row.position);
        gs_pg_put_bytes(rows, gs_slice_make(row.origin.bytes, sizeof row.origin.bytes));
        gs_pg_put_int8(rows, row.first_seq);
        gs_pg_put_int8(rows, row.last_seq);
        gs_pg_put_bytes(rows, gs_slice_make(checksum, sizeof checksum));
        gs_pg_put_bytes(rows, row.record);
        gs_pg_put_int8(rows, 0);
    }
    gs_buffer_close(&room);
    return error;
}

static void put_row(sqlite3_stmt *row, const char *types, struct gs_buffer *rows) {
    gs_pg_copy_row(rows, (uint16_t)strlen(types));
    for (int i = 0; types[i] != '\0'; i++) {
        if (sqlite3_column_type(row, i) == SQLITE_NULL) {
            gs_pg_put_null(rows);
        } else if (types[i] == 'b') {
            gs_pg_put_bytes(rows, gs_sqlite_bytes(row, i));
        } else {
            const int size = types[i] - '0';
            gs_pg_put(rows, (uint64_t)size, 4);
            gs_pg_put(rows, (uint64_t)sqlite3_column_int64(row, i), size);
        }
    }
}

static int send_rows(const struct copy *copy, const struct table *table, struct gs_buffer *rows) {
    char sql[SQL_MAX];
    (void)snprintf(sql, sizeof sql, "COPY %s (%s) FROM STDIN (FORMAT binary)", table->name, table->columns);
    const int error = gs_pg_copy(&copy->postgres->link, sql, rows);
    rows->length = 0;
    if (error == 0) {
        report(copy);
    }
    return gs_pg_problem(copy->postgres, error, copy->problem);
}

static int copy_rows(struct copy *copy, const struct table *table, const char *query) {
    sqlite3_stmt *row = NULL;
    struct gs_buffer rows = {0};
    int error = 0;
    int result = sqlite3_prepare_v2(copy->db, query, -1, &row, NULL);
    for (result = result == SQLITE_OK ? sqlite3_step(row) : result; error == 0 && result == SQLITE_ROW;
         result = sqlite3_step(row)) {
        const int log_error = strcmp(table->name, "delta_log") == 0 ? put_log_row(row, &rows) : GS_ENOTFOUND;
        if (log_error != 0) {
            put_row(row, table->types, &rows);
        }
        copy->done++;
        error = rows.length >= COPY_BYTES ? send_rows(copy, table, &rows) : 0;
    }
    if (error == 0) {
        error = result == SQLITE_DONE ? send_rows(copy, table, &rows)
                                      : gs_sqlite_problem(copy->problem, copy->db, copy->file, result);
    }
    (void)sqlite3_finalize(row); /* repeats the error of the step */
    gs_buffer_close(&rows);
    return error;
}

static int visit_tables(struct copy *copy, int (*visit)(struct copy *, const struct table *, const char *query)) {
    int error = 0;
    for (size_t i = 0; error == 0 && i < sizeof tables / sizeof tables[0]; i++) {
        const struct table *table = &tables[i];
        char query[SQL_MAX];
        if (copy->version >= table->since && (table->before == 0 || copy->version < table->before)) {
            (void)snprintf(query, sizeof query, "SELECT %s FROM %s", table->columns, table->name);
            error = visit(copy, table, table->query != NULL ? table->query : query);
        }
    }
    return error;
}

/* Appends continue at the copied base. */
static int reload_log(struct gs_postgres *postgres) {
    uint64_t last = 0;
    const int error = gs_pg_log_state(postgres, &last, &postgres->chain.heads);
    postgres->next_position = last + 1;
    postgres->base.stored = last;
    return error;
}

static int copy_tables(struct gs_store *store, const char *file, const struct gs_copy_progress *progress,
                       struct gs_problem *problem) {
    struct copy copy = {.file = file, .postgres = gs_postgres_of(store), .progress = progress, .problem = problem};
    copy.postgres->pieces = GS_PG_PIECES_UNKNOWN;
    const int result = sqlite3_open_v2(file, &copy.db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    int error = result == SQLITE_OK ? gs_sqlite_check_schema(copy.db, file, problem)
                                    : gs_sqlite_problem(problem, copy.db, file, result);
    error = error != 0 ? error : query_number(&copy, "SELECT max(version) FROM schema_migrations", &copy.version);
    error = error != 0 ? error : visit_tables(&copy, count_rows);
    if (error == 0) {
        report(&copy);
        error = visit_tables(&copy, copy_rows);
    }
    (void)sqlite3_close(copy.db); /* without statements it cannot be busy */
    return error != 0 ? error : gs_pg_problem(copy.postgres, reload_log(copy.postgres), problem);
}

const struct gs_conversion_methods gs_postgres_conversion = {.source = "sqlite", .copy_tables = copy_tables};
