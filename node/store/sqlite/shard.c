/* The table `shard`: the shard that the store belongs to. */
#include "node/store/sqlite/impl.h"

#include <stdio.h>

int gs_sqlite_read_shard(struct gs_store *store, struct gs_shard *ret_shard) {
    sqlite3_stmt *statement = NULL;
    int result =
        sqlite3_prepare_v2(gs_sqlite_of(store)->db, "SELECT shard_index, shard_count FROM shard", -1, &statement, NULL);
    const int error = gs_sqlite_fetch(statement, result);
    if (error == 0) {
        *ret_shard = (struct gs_shard){.index = (uint32_t)sqlite3_column_int(statement, 0),
                                       .count = (uint32_t)sqlite3_column_int(statement, 1)};
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

int gs_sqlite_write_shard(struct gs_store *store, struct gs_shard shard) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    char sql[80];
    if (sqlite->failed) {
        return GS_EIO;
    }
    (void)snprintf(sql, sizeof sql, "INSERT OR IGNORE INTO shard VALUES (1, %u, %u)", shard.index, shard.count);
    int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    result = result == SQLITE_OK ? sqlite3_exec(sqlite->db, sql, NULL, NULL, NULL) : result;
    return gs_sqlite_end_write(sqlite, result);
}
