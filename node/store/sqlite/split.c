#include "node/store/sqlite/split.h"

#include "node/store/split_row.h"
#include "node/store/sqlite/impl.h"

int gs_sqlite_query_split(sqlite3 *db, struct gs_split_state *ret_state) {
    sqlite3_stmt *statement = NULL;
    int error = 0;
    int result = sqlite3_table_column_metadata(db, NULL, "split", NULL, NULL, NULL, NULL, NULL, NULL);
    result = result == SQLITE_ERROR ? SQLITE_DONE : result; /* the table does not exist */
    result = result == SQLITE_OK ? sqlite3_prepare_v2(db, GS_SPLIT_ROW_QUERY, -1, &statement, NULL) : result;
    result = result == SQLITE_OK ? sqlite3_step(statement) : result;
    if (result == SQLITE_ROW) {
        const char *columns[GS_SPLIT_ROW_COLUMNS];
        for (int i = 0; i < GS_SPLIT_ROW_COLUMNS; i++) {
            columns[i] = (const char *)sqlite3_column_text(statement, i);
        }
        error = gs_split_row_parse(columns, ret_state);
    } else if (result == SQLITE_DONE) {
        *ret_state = (struct gs_split_state){.stage = GS_SPLIT_NONE};
    } else {
        error = gs_sqlite_error(result);
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

static int read_part(struct gs_store *store, uint64_t number, struct gs_split_part *part) {
    sqlite3 *db = gs_sqlite_of(store)->db;
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(db, "SELECT path, bytes FROM split_files WHERE part = ?1", -1, &statement, NULL);
    result = result == SQLITE_OK ? sqlite3_bind_int64(statement, 1, (int64_t)number) : result;
    int error = gs_sqlite_fetch(statement, result);
    if (error == 0) {
        error = gs_split_row_load_part((const char *)sqlite3_column_text(statement, 0), gs_sqlite_bytes(statement, 1),
                                       part);
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

static int read_state(struct gs_store *store, struct gs_split_state *ret_state) {
    return gs_sqlite_query_split(gs_sqlite_of(store)->db, ret_state);
}

static int write_state(struct gs_store *store, const struct gs_split_state *state) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    char sql[GS_SPLIT_ROW_SQL_SIZE];
    const int error = sqlite->failed ? GS_EIO : gs_split_row_format(state, "1", sql);
    if (error != 0) {
        return error;
    }
    const int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    return gs_sqlite_end_write(sqlite, result == SQLITE_OK ? sqlite3_exec(sqlite->db, sql, NULL, NULL, NULL) : result);
}

static int add_part(struct gs_store *store, uint64_t number, const struct gs_split_part *part) {
    static const char sql[] = "INSERT INTO split_files VALUES (?1, ?2, coalesce(?3, x''))";
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    sqlite3_stmt *statement = NULL;
    const int error = sqlite->failed ? GS_EIO : gs_sqlite_checkpoint_if_due(sqlite);
    if (error != 0) {
        return error;
    }
    int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    result = result == SQLITE_OK ? sqlite3_prepare_v2(sqlite->db, sql, -1, &statement, NULL) : result;
    result = result == SQLITE_OK ? sqlite3_bind_int64(statement, 1, (int64_t)number) : result;
    result = result == SQLITE_OK ? sqlite3_bind_text(statement, 2, part->path, -1, SQLITE_STATIC) : result;
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob64(statement, 3, part->bytes.bytes, part->bytes.length, SQLITE_STATIC);
    }
    return gs_sqlite_end_write(sqlite, gs_sqlite_execute_once(statement, result));
}

const struct gs_split_methods gs_sqlite_split = {
    .read = read_state,
    .write = write_state,
    .read_part = read_part,
    .add_part = add_part,
};
