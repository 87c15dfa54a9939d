#include "node/store/index/kept_hash.h"
#include "node/store/sqlite/impl.h"

int gs_sqlite_read_base(sqlite3 *db, struct gs_base *ret_base) {
    sqlite3_stmt *statement = NULL;
    int result =
        sqlite3_prepare_v2(db, "SELECT position, hash, base FROM log_base WHERE number = 1", -1, &statement, NULL);
    result = gs_sqlite_advance(statement, result);
    int error = result == SQLITE_DONE ? 0 : gs_sqlite_error(result);
    if (result == SQLITE_ROW) {
        error = gs_base_row_load((uint64_t)sqlite3_column_int64(statement, 0), gs_sqlite_bytes(statement, 1),
                                 gs_sqlite_bytes(statement, 2), ret_base);
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

int gs_sqlite_write_base(struct gs_sqlite *sqlite, const struct gs_base *base) {
    sqlite3_stmt *statement = NULL;
    struct gs_buffer bytes = {0};
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    gs_base_write(base, &bytes);
    gs_base_row_hash(base->position, gs_slice_make(bytes.bytes, bytes.length), hash);
    int result =
        sqlite3_prepare_v2(sqlite->db, "INSERT OR REPLACE INTO log_base VALUES (1, ?1, ?2, ?3)", -1, &statement, NULL);
    if (result == SQLITE_OK) {
        result = sqlite3_bind_int64(statement, 1, (int64_t)base->position);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob(statement, 2, hash, sizeof hash, SQLITE_STATIC);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob64(statement, 3, bytes.bytes, bytes.length, SQLITE_STATIC);
    }
    result = gs_sqlite_execute_once(statement, result);
    gs_buffer_close(&bytes);
    return result;
}

/* Writes the parts; `ret_result` is SQLite's, the return value that of `next`. */
static int write_parts(struct gs_sqlite *sqlite, uint64_t position, gs_store_part_fn next, void *context,
                       int *ret_result) {
    const struct gs_keep *keep = NULL;
    bool complete = false;
    int error = next(context, &keep);
    for (; error == 0 && *ret_result == SQLITE_OK && keep != NULL; error = next(context, &keep)) {
        *ret_result = gs_sqlite_write_keep(sqlite, keep, true);
        complete = keep->core.length > 0 ? keep->low == position && keep->position == position : complete;
    }
    return error == 0 && *ret_result == SQLITE_OK && !complete ? GS_EINVAL : error;
}

static int write_all(struct gs_sqlite *sqlite, const struct gs_base *base, gs_store_part_fn next, void *context) {
    int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    if (result == SQLITE_OK) {
        result =
            sqlite3_exec(sqlite->db,
                         "DELETE FROM checkpoints; DELETE FROM kept_entries; DELETE FROM aggregate_states; DELETE FROM "
                         "aggregates",
                         NULL, NULL, NULL);
    }
    int error = result == SQLITE_OK ? write_parts(sqlite, base->position, next, context, &result) : 0;
    if (result == SQLITE_OK && error == 0) {
        result = gs_sqlite_write_base(sqlite, base);
    }
    if (result != SQLITE_OK || error != 0) {
        int undone = gs_sqlite_undo(sqlite, result != SQLITE_OK ? result : SQLITE_FULL, false);
        return undone == GS_EIO || error == 0 ? undone : error;
    }
    return gs_sqlite_end_write(sqlite, result);
}

int gs_sqlite_install(struct gs_store *store, const struct gs_base *base, gs_store_part_fn next, void *context) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    struct gs_base copy = {0};
    struct gs_vector heads = {0};
    if (sqlite->failed) {
        return GS_EIO;
    }
    if (sqlite->next_position != 1 || base->position == 0) {
        return GS_EINVAL;
    }
    gs_base_copy(&copy, base);
    gs_vector_copy(&heads, &base->heads);
    int error = write_all(sqlite, base, next, context);
    if (error != 0) {
        gs_base_close(&copy);
        gs_vector_close(&heads);
        return error;
    }
    store->log_base = copy;
    sqlite->chain.heads = heads;
    sqlite->next_position = base->position + 1;
    sqlite->indexed = sqlite->listed = sqlite->merged = base->position;
    sqlite->indexed_known = true;
    store->stored = store->projected = base->position;
    return 0;
}
