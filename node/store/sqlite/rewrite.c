#include "node/store/sqlite/impl.h"

#include <string.h>

static int load_row(struct gs_sqlite *sqlite, uint64_t position, struct gs_slice record, struct gs_log_row *ret_row) {
    sqlite3_stmt *row = sqlite->statements[GS_SQLITE_ROW];
    struct gs_buffer room = {0};
    int error = gs_sqlite_fetch(row, sqlite3_bind_int64(row, 1, (int64_t)position));
    if (error == 0) {
        error = gs_sqlite_row_load(row, &room, ret_row);
    }
    if (error == 0 && !gs_record_is_stripped_from(ret_row->record, record)) {
        error = GS_EINVAL;
    }
    gs_buffer_close(&room);
    (void)sqlite3_reset(row); /* repeats the error of the step */
    return error;
}

int gs_sqlite_update_row(sqlite3 *db, const struct gs_log_row *row) {
    sqlite3_stmt *statement = NULL;
    uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
    gs_log_row_checksum(row, checksum);
    int result = sqlite3_prepare_v2(db, "UPDATE delta_log SET checksum = ?2, record = ?3 WHERE position = ?1", -1,
                                    &statement, NULL);
    if (result == SQLITE_OK) {
        result = sqlite3_bind_int64(statement, 1, (int64_t)row->position);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob(statement, 2, checksum, sizeof checksum, SQLITE_STATIC);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob64(statement, 3, row->record.bytes, row->record.length, SQLITE_STATIC);
    }
    return gs_sqlite_execute_once(statement, result);
}

int gs_sqlite_replace(struct gs_sqlite *sqlite, uint64_t position, struct gs_slice record, int *ret_result) {
    struct gs_log_row row;
    int error = load_row(sqlite, position, record, &row);
    if (error == 0) {
        row.record = record;
        struct gs_buffer room = {0};
        row = gs_sqlite_row_compress(&row, &room);
        *ret_result = gs_sqlite_update_row(sqlite->db, &row);
        gs_buffer_close(&room);
    }
    return error;
}

int gs_sqlite_rewrite(struct gs_store *store, uint64_t position, struct gs_slice record) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    int result = SQLITE_OK;
    int error = sqlite->failed ? GS_EIO : gs_sqlite_replace(sqlite, position, record, &result);
    return error != 0 || result == SQLITE_OK ? error : gs_sqlite_undo(sqlite, result, true);
}

/* The WAL has the pages as they were: it is emptied. A reader that stands before its end keeps it, and short ones are
 * waited for. Cached pages still have the bytes that page_gap.c zeros in the file, so the cache is dropped. */
int gs_sqlite_scrub(struct gs_store *store) {
    enum { READERS_MS = 10 };
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    if (sqlite->failed) {
        return GS_EIO;
    }
    (void)sqlite3_busy_timeout(sqlite->db, READERS_MS);
    int result = sqlite3_wal_checkpoint_v2(sqlite->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL);
    (void)sqlite3_busy_timeout(sqlite->db, 0);
    if ((result & 0xff) == SQLITE_BUSY) {
        return GS_EBUSY;
    }
    if (result != SQLITE_OK) {
        return gs_sqlite_undo(sqlite, result, false);
    }
    sqlite->wal_pages = 0;
    (void)sqlite3_db_release_memory(sqlite->db); /* always SQLITE_OK */
    return 0;
}
