/* Passes values to and from the prepared statements of any SQLite database. An `int` result is a code of SQLite. */
#ifndef GS_NODE_STORE_SQLITE_VALUES_H
#define GS_NODE_STORE_SQLITE_VALUES_H

#include <globalstate/memory.h>

#include <sqlite3.h>
#include <string.h>

/* The integers of SQLite are signed. */
static inline int64_t gs_sqlite_clamp(uint64_t number) {
    return number > INT64_MAX ? INT64_MAX : (int64_t)number;
}

/* Binds the first two parameters. The names are borrowed until gs_sqlite_release. */
static inline int gs_sqlite_bind_names(sqlite3_stmt *statement, struct gs_slice type, struct gs_slice id) {
    int result = sqlite3_bind_text(statement, 1, (const char *)type.bytes, (int)type.length, SQLITE_STATIC);
    return result != SQLITE_OK ? result
                               : sqlite3_bind_text(statement, 2, (const char *)id.bytes, (int)id.length, SQLITE_STATIC);
}

/* The same, and binds the third parameter too. */
static inline int gs_sqlite_bind_key(sqlite3_stmt *statement, struct gs_slice type, struct gs_slice id,
                                     uint64_t number) {
    const int result = gs_sqlite_bind_names(statement, type, id);
    return result == SQLITE_OK ? sqlite3_bind_int64(statement, 3, (int64_t)number) : result;
}

/* Steps once, unless `bound`, the result of preparing and binding, is an error. The caller resets the statement. */
static inline int gs_sqlite_advance(sqlite3_stmt *statement, int bound) {
    return bound == SQLITE_OK ? sqlite3_step(statement) : bound;
}

/* Binds the numbers and steps once. The caller resets the statement. */
static inline int gs_sqlite_step(sqlite3_stmt *statement, const int64_t *numbers, int count) {
    int result = SQLITE_OK;
    for (int i = 0; i < count && result == SQLITE_OK; i++) {
        result = sqlite3_bind_int64(statement, i + 1, numbers[i]);
    }
    return gs_sqlite_advance(statement, result);
}

/* The bytes of a column, which are valid until the statement moves. */
static inline struct gs_slice gs_sqlite_bytes(sqlite3_stmt *row, int column) {
    const void *bytes = sqlite3_column_blob(row, column);
    return gs_slice_make(bytes, (size_t)sqlite3_column_bytes(row, column));
}

/* The same for a text, whose bytes are not NULL even if it is empty. */
static inline struct gs_slice gs_sqlite_text(sqlite3_stmt *row, int column) {
    const void *text = sqlite3_column_text(row, column);
    return gs_slice_make(text, (size_t)sqlite3_column_bytes(row, column));
}

/* Copies a column if it has exactly `size` > 0 bytes. */
static inline bool gs_sqlite_copy(sqlite3_stmt *row, int column, size_t size, void *ret_bytes) {
    const struct gs_slice value = gs_sqlite_bytes(row, column);
    if (value.bytes == NULL || value.length != size) {
        return false;
    }
    memcpy(ret_bytes, value.bytes, size);
    return true;
}

static inline void gs_sqlite_release(sqlite3_stmt *statement) {
    (void)sqlite3_reset(statement);          /* repeats the error of the step */
    (void)sqlite3_clear_bindings(statement); /* always SQLITE_OK; the bound bytes end here */
}

/* Runs a statement that has no rows, like gs_sqlite_advance, and releases it. */
static inline int gs_sqlite_execute(sqlite3_stmt *statement, int bound) {
    const int result = gs_sqlite_advance(statement, bound);
    gs_sqlite_release(statement);
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

/* The same, but finalizes the statement. */
static inline int gs_sqlite_execute_once(sqlite3_stmt *statement, int bound) {
    const int result = gs_sqlite_advance(statement, bound);
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

/* Reads the first column of the first row. Returns SQLITE_DONE if there is no row. */
static inline int gs_sqlite_query_number(sqlite3 *db, const char *sql, int64_t *ret_number) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);
    result = gs_sqlite_advance(statement, result);
    if (result == SQLITE_ROW) {
        *ret_number = sqlite3_column_int64(statement, 0);
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return result == SQLITE_ROW ? SQLITE_OK : result;
}

/* Prepares statements for repeated use. The caller finalizes them, also after an error. */
static inline int gs_sqlite_prepare_all(sqlite3 *db, const char *const *texts, sqlite3_stmt **statements, int count) {
    int result = SQLITE_OK;
    for (int i = 0; i < count && result == SQLITE_OK; i++) {
        result = sqlite3_prepare_v3(db, texts[i], -1, SQLITE_PREPARE_PERSISTENT, &statements[i], NULL);
    }
    return result;
}

static inline void gs_sqlite_finalize_all(sqlite3_stmt **statements, int count) {
    for (int i = 0; i < count; i++) {
        (void)sqlite3_finalize(statements[i]); /* repeats the error of the last step */
        statements[i] = NULL;
    }
}

#endif
