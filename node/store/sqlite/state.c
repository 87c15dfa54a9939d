/* Kept states: a row's hash covers all of its columns, so that one that was damaged, or put into another's place, is
 * noticed and never served. */
#include "node/store/index/kept_hash.h"
#include "node/store/index/patch.h"
#include "node/store/index/state_row.h"
#include "node/store/sqlite/impl.h"

#include <string.h>

/* The statement is prepared here, because a store that is opened without migration may have no bodies. */
static int apply_patch(sqlite3 *db, struct gs_slice type, struct gs_slice id, struct gs_slice patch,
                       struct gs_kept_state *state) {
    sqlite3_stmt *find = NULL;
    int result = sqlite3_prepare_v2(db, GS_SQLITE_BODY, -1, &find, NULL);
    result = result == SQLITE_OK ? gs_sqlite_bind_key(find, type, id, state->version) : result;
    result = result == SQLITE_OK ? sqlite3_step(find) : result;
    int error = result == SQLITE_DONE ? GS_ECORRUPT : gs_sqlite_error(result);
    if (result == SQLITE_ROW) {
        error = gs_state_row_read(gs_sqlite_bytes(find, 0), patch, &state->state);
    }
    (void)sqlite3_finalize(find); /* repeats the error of the step */
    return error;
}

int gs_sqlite_state_load(sqlite3_stmt *statement, struct gs_slice type, struct gs_slice id,
                         struct gs_kept_state *ret_state) {
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    const void *stored = sqlite3_column_blob(statement, 3);
    if (stored == NULL || sqlite3_column_bytes(statement, 3) != sizeof hash || type.length > GS_ID_BYTES_MAX ||
        id.length > GS_ID_BYTES_MAX) {
        return GS_ECORRUPT;
    }
    ret_state->version = (uint64_t)sqlite3_column_int64(statement, 0);
    ret_state->position = (uint64_t)sqlite3_column_int64(statement, 1);
    ret_state->updated = (uint64_t)sqlite3_column_int64(statement, 2);
    ret_state->state.length = 0;
    gs_buffer_append(&ret_state->state, sqlite3_column_blob(statement, 4), (size_t)sqlite3_column_bytes(statement, 4));
    struct gs_slice row = gs_slice_make(sqlite3_column_blob(statement, 4), ret_state->state.length);
    int error = gs_is_patch(row) ? apply_patch(sqlite3_db_handle(statement), type, id, row, ret_state) : 0;
    if (error != 0) {
        return error;
    }
    gs_kept_state_hash(type, id, ret_state, hash);
    if (memcmp(hash, stored, sizeof hash) != 0) {
        return GS_ECORRUPT;
    }
    if (!gs_pieces_is_list(row)) {
        return 0;
    }
    ret_state->state.length = 0;
    return gs_sqlite_join_pieces(sqlite3_db_handle(statement), row, &ret_state->state);
}
