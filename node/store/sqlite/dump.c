#include "node/store/engines.h"
#include "node/store/sqlite/impl.h"

#include <sqlite3.h>
#include <stddef.h>

/* A read transaction holds up no writer (WAL); the log only grows meanwhile. The copy is written through the
 * engine's VFS, so that a restored store has no stray copies of rows (page_gap.c). */
int gs_sqlite_dump(const char *from, const char *to, struct gs_problem *problem) {
    sqlite3 *db = NULL;
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_open_v2(from, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, gs_sqlite_buffering_vfs());
    if (result == SQLITE_OK) {
        result = sqlite3_busy_timeout(db, 5000);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_prepare_v2(db, "VACUUM INTO ?1", -1, &statement, NULL);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_text(statement, 1, to, -1, SQLITE_STATIC);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_step(statement);
        result = result == SQLITE_DONE ? SQLITE_OK : result;
    }
    int error = 0;
    if (result != SQLITE_OK) {
        int kind = result & 0xff;
        error = gs_problem_set(problem, kind == SQLITE_CORRUPT || kind == SQLITE_NOTADB ? GS_ECORRUPT : GS_EIO, NULL,
                               "%s cannot be copied: %s", from, db != NULL ? sqlite3_errmsg(db) : "out of memory");
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    (void)sqlite3_close(db);
    return error;
}
