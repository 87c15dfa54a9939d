/* Passes values to and from the prepared statements of any SQLite database. An `int` result is a code of SQLite. */
#ifndef GS_NODE_STORE_SQLITE_VALUES_H
#define GS_NODE_STORE_SQLITE_VALUES_H

#include <globalstate/memory.h>

#include <sqlite3.h>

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

/* Binds the numbers and steps once. The caller resets the statement. */
static inline int gs_sqlite_step(sqlite3_stmt *statement, const int64_t *numbers, int count) {
    int result = SQLITE_OK;
    for (int i = 0; i < count && result == SQLITE_OK; i++) {
        result = sqlite3_bind_int64(statement, i + 1, numbers[i]);
    }
    return result == SQLITE_OK ? sqlite3_step(statement) : result;
}

/* The bytes of a column, which are valid until the statement moves. */
static inline struct gs_slice gs_sqlite_bytes(sqlite3_stmt *row, int column) {
    const void *bytes = sqlite3_column_blob(row, column);
    return gs_slice_make(bytes, (size_t)sqlite3_column_bytes(row, column));
}

static inline void gs_sqlite_release(sqlite3_stmt *statement) {
    (void)sqlite3_reset(statement);          /* repeats the error of the step */
    (void)sqlite3_clear_bindings(statement); /* always SQLITE_OK; the bound bytes end here */
}

#endif
