/* Marks a database as unfinished while it receives a backup (node/store/restore.h). A file gets the mark under a
 * temporary name, so the store's own name never stands for a restored file without it. */
#include "node/base/system/file.h"
#include "node/store/engines.h"
#include "node/store/lock_file.h"
#include "node/store/sqlite/impl.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { BUSY_MS = 5000 };

static bool is_absent(const char *path) {
    return access(path, F_OK) != 0 && errno == ENOENT;
}

static int check_finished(const char *path, struct gs_problem *problem) {
    sqlite3 *db = NULL;
    if (is_absent(path)) {
        return 0;
    }
    int result = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    result = result == SQLITE_OK ? sqlite3_busy_timeout(db, BUSY_MS) : result;
    const int error = result == SQLITE_OK ? gs_sqlite_check_finished(db, path, problem)
                                          : gs_sqlite_problem(problem, db, path, result);
    (void)sqlite3_close(db); /* without statements it cannot be busy */
    return error;
}

/* A file that cannot be read may be the only copy of something. */
static int check_free(const char *path, struct gs_problem *problem) {
    struct gs_problem cause = {0};
    if (is_absent(path) || (check_finished(path, &cause) != 0 && strstr(cause.detail, GS_RESTORE_UNFINISHED) != NULL)) {
        return 0;
    }
    return gs_problem_set(problem, GS_EBUSY, NULL, "%s already exists; stop the node and move its data directory aside",
                          path);
}

static int remove_beside(const char *path, const char *suffix, struct gs_problem *problem) {
    char name[PATH_MAX + sizeof ".lock"];
    (void)snprintf(name, sizeof name, "%s%s", path, suffix);
    if (unlink(name) == 0) {
        return gs_file_sync_parent(name, problem);
    }
    return errno == ENOENT ? 0 : gs_problem_set(problem, GS_EIO, NULL, "cannot remove %s: %s", name, strerror(errno));
}

static int add_mark(const char *path, struct gs_problem *problem) {
    sqlite3 *db = NULL;
    int result = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, gs_sqlite_buffering_vfs());
    int error = result == SQLITE_OK ? gs_sqlite_check_schema(db, path, problem) : 0;
    if (result == SQLITE_OK && error == 0) {
        result = sqlite3_exec(db,
                              "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; "
                              "CREATE TABLE " GS_RESTORE_MARK " (unused)",
                              NULL, NULL, NULL);
    }
    error = result == SQLITE_OK ? error : gs_sqlite_problem(problem, db, path, result);
    (void)sqlite3_close(db); /* without statements it cannot be busy */
    return error;
}

/* Replaces the file with a marked copy of `dump`, or with a database that has only the mark. SQLite would apply the
 * journal of the old file to the new one. */
static int install(const char *path, const char *dump, struct gs_problem *problem) {
    char part[PATH_MAX + sizeof ".part"];
    (void)snprintf(part, sizeof part, "%s.part", path);
    int error =
        dump != NULL ? gs_file_copy(dump, part, problem) : gs_file_write(part, 0600, (struct gs_slice){0}, problem);
    error = error != 0 ? error : add_mark(part, problem);
    error = error != 0 ? error : remove_beside(path, "-journal", problem);
    error = error != 0 ? error : remove_beside(path, "-wal", problem);
    error = error != 0 ? error : remove_beside(path, "-shm", problem);
    if (error != 0) {
        (void)unlink(part);
    }
    return error != 0 ? error : gs_file_commit(part, path, problem);
}

/* The first step makes nodes reject the location during the long copy. */
static int begin(const char *path, const char *dump, struct gs_store **ret_store, struct gs_problem *problem) {
    int lock = -1;
    int error = check_free(path, problem);
    error = error != 0 ? error : gs_lock_file_acquire(path, &lock, problem);
    error = error != 0 ? error : check_free(path, problem);
    error = error != 0 ? error : install(path, NULL, problem);
    error = error != 0 || dump == NULL ? error : install(path, dump, problem);
    gs_lock_file_release(lock);
    return error != 0 ? error : gs_sqlite_open_unfinished(path, ret_store, problem);
}

static int finish(struct gs_store *store, struct gs_problem *problem) {
    sqlite3 *db = gs_sqlite_of(store)->db;
    const int result = sqlite3_exec(db, "DROP TABLE " GS_RESTORE_MARK, NULL, NULL, NULL);
    return result == SQLITE_OK ? 0 : gs_sqlite_problem(problem, db, sqlite3_db_filename(db, NULL), result);
}

static void discard(const char *path) {
    static const char *const suffixes[] = {"-wal", "-shm", "", ".lock"};
    int lock = -1;
    if (gs_lock_file_acquire(path, &lock, NULL) == 0 && check_free(path, NULL) == 0) {
        for (size_t i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
            (void)remove_beside(path, suffixes[i], NULL);
        }
    }
    gs_lock_file_release(lock);
}

const struct gs_restore_methods gs_sqlite_restore = {
    .check_finished = check_finished, .begin = begin, .finish = finish, .discard = discard};
