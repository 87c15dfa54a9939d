#include "node/store/engines.h"
#include "node/store/facts.h"
#include "node/store/migration.h"
#include "node/store/sqlite/impl.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* The first column of the first row of `sql`. SQLITE_OK or an SQLite error. */
static int query_int(sqlite3 *db, const char *sql, int64_t *ret_value) {
    const int result = gs_sqlite_query_number(db, sql, ret_value);
    return result == SQLITE_DONE ? SQLITE_ERROR : result;
}

/* The version of the schema, 0 for an empty database, −1 for one that is not ours. SQLITE_OK or an SQLite error. */
static int schema_version(sqlite3 *db, int64_t *ret_version) {
    int64_t tables = 0;
    int64_t ours = 0;
    int result = query_int(db, "SELECT count(*) FROM sqlite_schema", &tables);
    if (result == SQLITE_OK) {
        result = query_int(db, "SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name = 'schema_migrations'",
                           &ours);
    }
    if (result != SQLITE_OK) {
        return result;
    }
    if (ours == 0) {
        *ret_version = tables == 0 ? 0 : -1;
        return SQLITE_OK;
    }
    return query_int(db, "SELECT coalesce(max(version), 0) FROM schema_migrations", ret_version);
}

int gs_sqlite_check_finished(sqlite3 *db, const char *path, struct gs_problem *problem) {
    int64_t marks = 0;
    const int result = query_int(db, "SELECT count(*) FROM sqlite_schema WHERE name = '" GS_RESTORE_MARK "'", &marks);
    if (result != SQLITE_OK) {
        return gs_sqlite_problem(problem, db, path, result);
    }
    return marks == 0 ? 0 : gs_problem_set(problem, GS_EINVAL, NULL, GS_RESTORE_UNFINISHED " (%s)", path);
}

int gs_sqlite_check_schema(sqlite3 *db, const char *path, struct gs_problem *problem) {
    int64_t version = 0;
    const int error = gs_sqlite_check_finished(db, path, problem);
    if (error != 0) {
        return error;
    }
    int result = schema_version(db, &version);
    if (result != SQLITE_OK) {
        return gs_sqlite_problem(problem, db, path, result);
    }
    if (version < 0) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "%s is a database of another program", path);
    }
    if (version > (int64_t)gs_sqlite_migration_count) {
        return gs_problem_set(
            problem, GS_EVERSION, NULL,
            "%s was created by a newer program: its schema version is %lld, and this program supports up to %zu", path,
            (long long)version, gs_sqlite_migration_count);
    }
    return 0;
}

/* A read-only connection would leave the -wal and -shm files behind. */
int gs_sqlite_find(const char *path, bool *ret_is_current, struct gs_problem *problem) {
    sqlite3 *db = NULL;
    int64_t version = 0;
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return GS_ENOTFOUND;
    }
    int result = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, gs_sqlite_buffering_vfs());
    result = result == SQLITE_OK ? schema_version(db, &version) : result;
    int error =
        result == SQLITE_OK ? gs_sqlite_check_schema(db, path, problem) : gs_sqlite_problem(problem, db, path, result);
    (void)sqlite3_close(db); /* without statements it cannot be busy */
    error = error == 0 && version == 0 ? GS_ENOTFOUND : error;
    if (error == 0) {
        *ret_is_current = version == (int64_t)gs_sqlite_migration_count;
    }
    return error;
}

/* The connection is read-only, because any other one would checkpoint the WAL of a crashed node when it closes. */
int gs_sqlite_check(const char *path, void (*warn)(const char *text), struct gs_store_facts *facts,
                    struct gs_problem *problem) {
    enum { BUSY_MS = 5000 };
    sqlite3 *db = NULL;
    int64_t version = 0, index = 0, count = 0;
    (void)warn;
    if (path[0] != '\0' && access(path, F_OK) != 0 && errno == ENOENT) {
        return 0;
    }
    if (access(path, R_OK | W_OK) != 0) {
        return gs_problem_set(problem, GS_EIO, NULL, "sqlite:%s: %s", path, strerror(errno));
    }
    int result = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    result = result == SQLITE_OK ? sqlite3_busy_timeout(db, BUSY_MS) : result;
    result = result == SQLITE_OK ? schema_version(db, &version) : result;
    const int error =
        result == SQLITE_OK ? gs_sqlite_check_schema(db, path, problem) : gs_sqlite_problem(problem, db, path, result);
    facts->exists = version > 0;
    facts->has_shard = error == 0 && query_int(db, "SELECT shard_index FROM shard", &index) == SQLITE_OK &&
                       query_int(db, "SELECT shard_count FROM shard", &count) == SQLITE_OK;
    facts->shard = (struct gs_shard){.index = (uint32_t)index, .count = (uint32_t)count};
    (void)sqlite3_close(db); /* without statements it cannot be busy */
    return error;
}

static int record_migration(sqlite3 *db, const struct gs_migration *migration) {
    sqlite3_stmt *statement = NULL;
    int result =
        sqlite3_prepare_v2(db, "INSERT INTO schema_migrations (version, name) VALUES (?1, ?2)", -1, &statement, NULL);
    if (result == SQLITE_OK) {
        result = sqlite3_bind_int(statement, 1, migration->version);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_text(statement, 2, migration->name, -1, SQLITE_STATIC);
    }
    return gs_sqlite_execute_once(statement, result);
}

/* In one transaction; an open one that is left by a failure ends with the connection. */
static int run_pending(sqlite3 *db, size_t version) {
    int result = sqlite3_exec(db,
                              "BEGIN IMMEDIATE; CREATE TABLE IF NOT EXISTS schema_migrations ("
                              "version INTEGER PRIMARY KEY, name TEXT NOT NULL, "
                              "applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now'))) STRICT",
                              NULL, NULL, NULL);
    for (size_t i = version; result == SQLITE_OK && i < gs_sqlite_migration_count; i++) {
        result = sqlite3_exec(db, gs_sqlite_migrations[i].sql, NULL, NULL, NULL);
        result = result == SQLITE_OK ? record_migration(db, &gs_sqlite_migrations[i]) : result;
    }
    return result == SQLITE_OK ? sqlite3_exec(db, "COMMIT", NULL, NULL, NULL) : result;
}

int gs_sqlite_migrate(sqlite3 *db, const char *path, struct gs_problem *problem) {
    int64_t version = 0;
    int result = schema_version(db, &version);
    if (result == SQLITE_OK && version < (int64_t)gs_sqlite_migration_count) {
        result = run_pending(db, version > 0 ? (size_t)version : 0);
    }
    return result == SQLITE_OK ? 0 : gs_sqlite_problem(problem, db, path, result);
}
