#include "node/base/system/file.h"
#include "node/store/cache_budget.h"
#include "node/store/engines.h"
#include "node/store/failpoint.h"
#include "node/store/lock_file.h"
#include "node/store/reread.h"
#include "node/store/sqlite/impl.h"
#include "node/store/sqlite/notes.h"
#include "node/store/sqlite/split.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PAGE_CACHE_BYTES = 8 * 1024 * 1024 };

/* SQLite's memory statistics take a process-wide lock for every allocation. They can be turned off only before its
 * first use, which may be by the audit log or the search index. */
__attribute__((constructor)) static void configure_library(void) {
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); /* a failure only costs time */
    gs_reread_install();
}

struct gs_sqlite *gs_sqlite_of(struct gs_store *store) {
    return (struct gs_sqlite *)store;
}

static void sqlite_close(struct gs_store *store) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    if (sqlite->indexed_known) {
        gs_sqlite_merge_all(sqlite);
    }
    gs_pending_release(sqlite->pending);
    gs_row_cache_clear(&sqlite->rows);
    gs_sqlite_finalize_all(sqlite->statements, GS_SQLITE_STATEMENT_COUNT);
    /* Without statements it cannot be busy; what its last checkpoint does not manage is still in the WAL. */
    (void)sqlite3_close(sqlite->db);
    gs_lock_file_release(sqlite->lock_fd);
    gs_chain_close(&sqlite->chain);
    gs_base_close(&store->log_base);
    free(sqlite);
}

static const struct gs_store_methods sqlite_methods = {
    .name = "sqlite",
    .append = gs_sqlite_append,
    .notes = &gs_sqlite_notes,
    .replay = gs_sqlite_replay,
    .read_lacking = gs_sqlite_read_lacking,
    .read_event = gs_sqlite_read_event,
    .project = gs_sqlite_project,
    .forget_index = gs_sqlite_forget_index,
    .open_history = gs_sqlite_open_history,
    .replay_after = gs_sqlite_replay_after,
    .keep = gs_sqlite_keep,
    .add_pieces = gs_sqlite_add_pieces,
    .sweep_pieces = gs_sqlite_sweep_pieces,
    .visit_kept = gs_sqlite_visit_kept,
    .forget_kept = gs_sqlite_forget_kept,
    .state_sweep = &gs_sqlite_state_sweep,
    .read_census = gs_sqlite_read_census,
    .install = gs_sqlite_install,
    .truncate = gs_sqlite_truncate,
    .cut = gs_sqlite_cut,
    .rewind = gs_sqlite_rewind,
    .clear = gs_sqlite_clear,
    .rewrite = gs_sqlite_rewrite,
    .scrub = gs_sqlite_scrub,
    .removal = &gs_sqlite_removal,
    .inspect = gs_sqlite_inspect,
    .heal = gs_sqlite_heal,
    .watch = gs_sqlite_watch_idle,
    .read_shard = gs_sqlite_read_shard,
    .write_shard = gs_sqlite_write_shard,
    .split = &gs_sqlite_split,
    .close = sqlite_close,
};

/* One name for each file, so that two names do not lead to two locks; and never one of SQLite's special names
 * (":memory:", "file:…"). */
static int resolve_path(const char *path, char ret_path[PATH_MAX], struct gs_problem *problem) {
    char resolved[PATH_MAX];
    if (realpath(path, resolved) != NULL) {
        memcpy(ret_path, resolved, sizeof resolved);
        return 0;
    }
    if (errno != ENOENT) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: %s", path, strerror(errno));
    }
    int length = snprintf(ret_path, PATH_MAX, "%s%s", path[0] == '/' ? "" : "./", path);
    if (length < 0 || length >= PATH_MAX) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path is longer than %d bytes", PATH_MAX - 1);
    }
    return 0;
}

/* Runs a pragma and checks that it answers `expected`. SQLITE_OK or an SQLite error. */
static int pragma(sqlite3 *db, const char *sql, const char *expected) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);
    result = gs_sqlite_advance(statement, result);
    if (result == SQLITE_ROW) {
        const char *answer = (const char *)sqlite3_column_text(statement, 0);
        result = expected == NULL || (answer != NULL && strcmp(answer, expected) == 0) ? SQLITE_OK : SQLITE_ERROR;
    } else if (result == SQLITE_DONE) {
        result = expected == NULL ? SQLITE_OK : SQLITE_ERROR;
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return result;
}

/* What is safe to set before it is known whose database it is. */
static int configure(sqlite3 *db) {
    int result = sqlite3_extended_result_codes(db, 1);
    if (result == SQLITE_OK) {
        result = sqlite3_busy_timeout(db, 0);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    }
    static const char *const pragmas[] = {
        "PRAGMA foreign_keys = OFF",   "PRAGMA trusted_schema = OFF",
        "PRAGMA cell_size_check = ON", /* notices more damage */
        "PRAGMA mmap_size = 0",        /* an error of the disk is a result, not SIGBUS */
        "PRAGMA secure_delete = ON",   /* deleted rows may be those of a player who is erased later */
        "PRAGMA synchronous = FULL",
    };
    for (size_t i = 0; i < sizeof pragmas / sizeof pragmas[0] && result == SQLITE_OK; i++) {
        result = pragma(db, pragmas[i], NULL);
    }
    char text[64]; /* The cache holds the inner pages. The operating system caches the leaves. */
    (void)snprintf(text, sizeof text, "PRAGMA cache_size = -%zu", gs_cache_budget_share(PAGE_CACHE_BYTES) / 1024);
    return result == SQLITE_OK ? pragma(db, text, NULL) : result;
}

static int enable_wal(struct gs_sqlite *sqlite, const char *path, struct gs_problem *problem) {
    int result = pragma(sqlite->db, "PRAGMA journal_mode = WAL", "wal");
    if (result == SQLITE_ERROR) {
        return gs_problem_set(problem, GS_EIO, NULL, "%s: the file system does not support SQLite's write-ahead log",
                              path);
    }
    char text[64];
    (void)snprintf(text, sizeof text, "PRAGMA journal_size_limit = %d", GS_SQLITE_WAL_BYTES_KEPT);
    if (result == SQLITE_OK) {
        result = pragma(sqlite->db, text, NULL);
    }
    if (result == SQLITE_OK) {
        result = pragma(sqlite->db, "PRAGMA synchronous", "2");
    }
    (void)sqlite3_wal_hook(sqlite->db, gs_sqlite_wal_grew, sqlite); /* ends automatic checkpoints */
    return result == SQLITE_OK ? 0 : gs_sqlite_problem(problem, sqlite->db, path, result);
}

static int open_schema(struct gs_sqlite *sqlite, const char *path, bool is_restoring, struct gs_problem *problem) {
    if (is_restoring && gs_sqlite_check_finished(sqlite->db, path, NULL) == 0) {
        return gs_problem_set(problem, GS_EBUSY, NULL, "another restore has replaced %s", path);
    }
    int error = is_restoring ? 0 : gs_sqlite_check_schema(sqlite->db, path, problem);
    if (error == 0) {
        error = enable_wal(sqlite, path, problem);
    }
    if (error == 0) {
        error = gs_sqlite_migrate(sqlite->db, path, problem);
    }
    if (error == 0) {
        GS_FAILPOINT("settle.before");
        int result = gs_sqlite_settle(sqlite);
        GS_FAILPOINT("settle.after");
        error = result == SQLITE_OK ? 0 : gs_sqlite_problem(problem, sqlite->db, path, result);
    }
    if (error == 0 && gs_sqlite_know_files(sqlite) != 0) {
        error = gs_problem_set(problem, GS_EIO, NULL,
                               "%s or its -wal file was deleted while the store was being opened", path);
    }
    return error == 0 ? gs_file_sync_parent(path, problem) : error;
}

static int open_database(struct gs_sqlite *sqlite, const char *path, bool is_restoring, struct gs_problem *problem) {
    int error = gs_lock_file_acquire(path, &sqlite->lock_fd, problem);
    if (error != 0) {
        return error;
    }
    int result = sqlite3_open_v2(path, &sqlite->db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                                 gs_sqlite_buffering_vfs());
    if (result == SQLITE_OK) {
        result = configure(sqlite->db);
    }
    if (result != SQLITE_OK) {
        return gs_sqlite_problem(problem, sqlite->db, path, result);
    }
    error = open_schema(sqlite, path, is_restoring, problem);
    if (error != 0) {
        return error;
    }
    result = gs_sqlite_prepare(sqlite);
    if (result != SQLITE_OK) {
        return gs_sqlite_problem(problem, sqlite->db, path, result);
    }
    error = gs_sqlite_load_heads(sqlite);
    const char *trouble = sqlite->base.trouble;
    return error == 0 ? 0
                      : gs_problem_set(problem, error, NULL, "%s: %s", path,
                                       trouble[0] != '\0' ? trouble : gs_error_message(error));
}

static int open_store(const char *path, bool is_restoring, struct gs_store **ret_store, struct gs_problem *problem) {
    if (*path == '\0') {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path is missing: a SQLite store URL is sqlite:PATH");
    }
    char resolved[PATH_MAX];
    int error = resolve_path(path, resolved, problem);
    if (error != 0) {
        return error;
    }
    struct gs_sqlite *sqlite = calloc(1, sizeof *sqlite);
    sqlite->base.methods = &sqlite_methods;
    sqlite->lock_fd = -1;
    sqlite->pending = gs_pending_new();
    error = open_database(sqlite, resolved, is_restoring, problem);
    if (error != 0) {
        sqlite_close(&sqlite->base);
        return error;
    }
    gs_sqlite_restore_index(sqlite);
    *ret_store = &sqlite->base;
    return 0;
}

int gs_sqlite_open(const char *path, struct gs_store **ret_store, struct gs_problem *problem) {
    return open_store(path, false, ret_store, problem);
}

int gs_sqlite_open_unfinished(const char *path, struct gs_store **ret_store, struct gs_problem *problem) {
    return open_store(path, true, ret_store, problem);
}
