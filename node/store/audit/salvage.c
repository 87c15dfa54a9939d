#include "node/store/audit/salvage.h"

#include "node/store/sqlite/impl.h"

#include <stdlib.h>

enum { KEYS = 256, STEP_RANGES = 64, FAILURES_MAX = 1 << 14 };

static const struct { const char *name, *key; } tables[] = {{"audit_log", "number"}, {"audit_packs", "first"}};

static int take_key(void *key, int count, char **values, char **names) {
    (void)count, (void)names;
    *(int64_t *)key = values[0] != nullptr ? strtoll(values[0], nullptr, 10) : -1;
    return 0;
}

/* A missing table is SQLITE_ERROR. */
static bool is_damage(int result) {
    return result == SQLITE_CORRUPT || result == SQLITE_NOTADB || result == SQLITE_ERROR ||
           result == SQLITE_CONSTRAINT || result == SQLITE_MISMATCH;
}

/* Skips a range of keys that has a damaged page. */
static int copy_range(sqlite3 *db, struct gs_audit_salvage *salvage) {
    const char *name = tables[salvage->table].name;
    const char *key = tables[salvage->table].key;
    char sql[256];
    int64_t next = salvage->from;
    sqlite3_snprintf(sizeof sql, sql, "SELECT min(%s) FROM old.%s WHERE %s >= %lld", key, name, key, (long long)next);
    const int found = sqlite3_exec(db, sql, take_key, &next, nullptr);
    if (found != SQLITE_OK && !is_damage(found)) {
        return found;
    }
    salvage->failures = found != SQLITE_OK ? salvage->failures + 1 : 0;
    if (next < salvage->from || next > INT64_MAX - KEYS || salvage->failures == FAILURES_MAX) {
        *salvage = (struct gs_audit_salvage){.table = salvage->table + 1};
        return SQLITE_OK;
    }
    sqlite3_snprintf(sizeof sql, sql,
                     "INSERT OR IGNORE INTO main.%s SELECT * FROM old.%s WHERE %s BETWEEN %lld AND %lld", name, name,
                     key, (long long)next, (long long)next + KEYS - 1);
    const int copied = sqlite3_exec(db, sql, nullptr, nullptr, nullptr);
    if (copied == SQLITE_OK || is_damage(copied)) {
        salvage->from = next + KEYS;
        return SQLITE_OK;
    }
    return copied;
}

int gs_audit_salvage_step(const char *from, const char *to, struct gs_audit_salvage *salvage) {
    sqlite3 *db = nullptr;
    char *attach = sqlite3_mprintf("PRAGMA synchronous = NORMAL; ATTACH %Q AS old", from);
    int result = sqlite3_open_v2(to, &db, SQLITE_OPEN_READWRITE, gs_sqlite_buffering_vfs());
    result = result == SQLITE_OK ? sqlite3_exec(db, attach, nullptr, nullptr, nullptr) : result;
    for (int i = 0; result == SQLITE_OK && i < STEP_RANGES && salvage->table < 2; i++) {
        result = copy_range(db, salvage);
    }
    if (result == SQLITE_OK || is_damage(result)) { /* the block index lacks these entries */
        salvage->table = result == SQLITE_OK ? salvage->table : 2;
        result = sqlite3_exec(db,
                              "UPDATE main.audit_covered SET last = max((SELECT coalesce(max(number), 0) FROM "
                              "main.audit_log), (SELECT coalesce(max(first), 0) FROM main.audit_packs)) | 1023; "
                              "UPDATE main.audit_covered SET covered = last + 1",
                              nullptr, nullptr, nullptr);
    }
    sqlite3_free(attach);
    (void)sqlite3_close(db); /* it has no statements */
    return result != SQLITE_OK ? GS_EIO : salvage->table < 2;
}
