#include "node/store/sqlite/notes.h"

#include "node/store/engines.h"
#include "node/store/sqlite/impl.h"

enum { BUSY_MS = 5000 }; /* a node locks its database briefly when it starts or stops */

static int write_note(sqlite3 *db, const struct gs_note_change *change) {
    const struct gs_slice bytes = gs_slice_make(change->bytes.bytes, change->bytes.length);
    const char *sql =
        bytes.length > 0 ? "INSERT OR REPLACE INTO notes VALUES (?1, ?2, ?3)" : "DELETE FROM notes WHERE name = ?1";
    uint8_t checksum[GS_NOTES_CHECKSUM_SIZE];
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);
    result = result == SQLITE_OK ? sqlite3_bind_text(statement, 1, change->name, -1, SQLITE_STATIC) : result;
    if (result == SQLITE_OK && bytes.length > 0) {
        gs_notes_checksum(change->name, bytes, checksum);
        result = sqlite3_bind_blob(statement, 2, checksum, sizeof checksum, SQLITE_STATIC);
        result =
            result == SQLITE_OK ? sqlite3_bind_blob64(statement, 3, bytes.bytes, bytes.length, SQLITE_STATIC) : result;
    }
    result = result == SQLITE_OK ? sqlite3_step(statement) : result;
    result = result != SQLITE_DONE && gs_sqlite_is_full(result) ? SQLITE_FULL : result;
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

int gs_sqlite_write_notes(sqlite3 *db, const struct gs_note_list *notes) {
    int result = SQLITE_OK;
    for (const struct gs_note_change *at = notes->first; at != NULL && result == SQLITE_OK; at = at->next) {
        result = write_note(db, at);
    }
    return result;
}

static int select_note(sqlite3 *db, const char *from, const char *before, struct gs_note_row *row) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(
        db, "SELECT name, checksum, bytes FROM notes WHERE name >= ?1 AND (?2 = '' OR name < ?2) ORDER BY name LIMIT 1",
        -1, &statement, NULL);
    result = result == SQLITE_OK ? sqlite3_bind_text(statement, 1, from, -1, SQLITE_STATIC) : result;
    result = result == SQLITE_OK ? sqlite3_bind_text(statement, 2, before, -1, SQLITE_STATIC) : result;
    int error = gs_sqlite_fetch(statement, result);
    if (error == 0) {
        error = gs_note_row_set(row, gs_sqlite_bytes(statement, 0), gs_sqlite_bytes(statement, 1),
                                gs_sqlite_bytes(statement, 2));
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

static int read_note(struct gs_store *store, const char *from, const char *before, struct gs_note_row *row) {
    return select_note(gs_sqlite_of(store)->db, from, before, row);
}

const struct gs_note_methods gs_sqlite_notes = {.commit = gs_sqlite_commit, .read = read_note};

static int describe(int error, const char *path, struct gs_problem *problem) {
    return error == 0 || error == GS_ENOTFOUND
               ? error
               : gs_problem_set(problem, error, NULL, "cannot read the table notes of %s: %s", path,
                                gs_error_message(error));
}

static int look_note(void *db, const char *from, const char *before, struct gs_note_row *row,
                     struct gs_problem *problem) {
    return describe(select_note(db, from, before, row), sqlite3_db_filename(db, "main"), problem);
}

int gs_sqlite_look_notes(const char *path, const struct gs_note_walk *walk, struct gs_problem *problem) {
    sqlite3 *db = NULL;
    int result = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    result = result == SQLITE_OK ? sqlite3_busy_timeout(db, BUSY_MS) : result;
    result = result == SQLITE_OK ? sqlite3_exec(db, "SELECT 1 FROM sqlite_schema LIMIT 1", NULL, NULL, NULL) : result;
    int error = result == SQLITE_OK ? 0 : describe(gs_sqlite_error(result), path, problem);
    if (result == SQLITE_OK &&
        sqlite3_table_column_metadata(db, NULL, "notes", NULL, NULL, NULL, NULL, NULL, NULL) == SQLITE_OK) {
        error = gs_note_walk_run(walk, look_note, db, problem);
    }
    (void)sqlite3_close(db); /* without statements it cannot be busy */
    return error;
}
