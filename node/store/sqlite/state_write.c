/* Writes the row and the body of a checkpointed state (node/store/index/state_row.h). */
#include "node/store/index/state_row.h"
#include "node/store/sqlite/impl.h"

/* A row of aggregate_states is a B-tree key. SQLite moves the end of a key of more than about 1,000 bytes to overflow
 * pages, and reads all of them whenever a search passes the key. */
enum { INLINE_MAX = 768 };

static int release(sqlite3_stmt *statement, int result) {
    gs_sqlite_release(statement);
    return result == SQLITE_DONE || result == SQLITE_ROW ? SQLITE_OK : result;
}

static int find_versions(struct gs_sqlite *sqlite, const struct gs_keep_state *state,
                         uint64_t stored[GS_STATE_ROW_VERSIONS]) {
    sqlite3_stmt *find = sqlite->statements[GS_SQLITE_STATE_VERSIONS];
    int result = gs_sqlite_bind_key(find, state->type, state->id, state->version);
    for (int i = 0; i < GS_STATE_ROW_VERSIONS && (result == SQLITE_OK || result == SQLITE_ROW); i++) {
        result = sqlite3_step(find);
        stored[i] = result == SQLITE_ROW ? (uint64_t)sqlite3_column_int64(find, 0) : 0;
    }
    return release(find, result);
}

static int drop_row(struct gs_sqlite *sqlite, const struct gs_keep_state *state, uint64_t version) {
    sqlite3_stmt *drop = sqlite->statements[GS_SQLITE_STATE_DROP];
    return gs_sqlite_execute(drop, gs_sqlite_bind_key(drop, state->type, state->id, version));
}

static int make_row(struct gs_sqlite *sqlite, const struct gs_keep_state *state, uint64_t replaced,
                    struct gs_state_row *row) {
    sqlite3_stmt *find = sqlite->statements[GS_SQLITE_BODY_FIND];
    struct gs_slice body = {0};
    int result = SQLITE_OK;
    if (replaced > 0 && gs_state_row_has_body(state, INLINE_MAX)) {
        result = gs_sqlite_bind_key(find, state->type, state->id, replaced);
        result = result == SQLITE_OK ? sqlite3_step(find) : result;
    }
    if (result == SQLITE_ROW) {
        body = gs_sqlite_bytes(find, 0);
    }
    gs_state_row_make(state, INLINE_MAX, body, row);
    return release(find, result);
}

/* `number` is the body of a row that is added (0: none), or the old version of a row that is updated. */
static int put_row(sqlite3_stmt *put, const struct gs_keep_state *state, const struct gs_state_row *row,
                   int64_t number) {
    const void *stored = row->stored.length > 0 ? (const void *)row->stored.bytes : "";
    const int results[] = {
        gs_sqlite_bind_key(put, state->type, state->id, state->version),
        sqlite3_bind_int64(put, 4, (int64_t)state->position),
        sqlite3_bind_int64(put, 5, (int64_t)state->updated),
        sqlite3_bind_blob(put, 6, row->hash, sizeof row->hash, SQLITE_STATIC),
        sqlite3_bind_blob64(put, 7, stored, row->stored.length, SQLITE_STATIC),
        state->marks.known ? sqlite3_bind_blob(put, 8, row->marks, (int)row->marks_size, SQLITE_STATIC) : SQLITE_OK,
        number > 0 ? sqlite3_bind_int64(put, 9, number) : SQLITE_OK,
    };
    int bound = SQLITE_OK;
    for (size_t i = 0; i < sizeof results / sizeof results[0] && bound == SQLITE_OK; i++) {
        bound = results[i];
    }
    return gs_sqlite_execute(put, bound);
}

static int write_row(struct gs_sqlite *sqlite, const struct gs_keep_state *state, uint64_t replaced,
                     const struct gs_state_row *row) {
    if (row->keeps_body) {
        return put_row(sqlite->statements[GS_SQLITE_STATE_UPDATE], state, row, (int64_t)replaced);
    }
    /* The old row is removed first, so that the new row and body reuse its space. */
    int result = replaced > 0 ? drop_row(sqlite, state, replaced) : SQLITE_OK;
    int64_t body = 0;
    if (result == SQLITE_OK && row->new_body.length > 0) {
        sqlite3_stmt *add = sqlite->statements[GS_SQLITE_BODY_ADD];
        result = gs_sqlite_execute(
            add, sqlite3_bind_blob64(add, 1, row->new_body.bytes, row->new_body.length, SQLITE_STATIC));
        body = sqlite3_last_insert_rowid(sqlite->db);
    }
    return result == SQLITE_OK ? put_row(sqlite->statements[GS_SQLITE_STATE_ADD], state, row, body) : result;
}

int gs_sqlite_state_write(struct gs_sqlite *sqlite, const struct gs_keep_state *state, bool is_first) {
    uint64_t stored[GS_STATE_ROW_VERSIONS] = {0};
    struct gs_state_row row = {0};
    int result = is_first ? SQLITE_OK : find_versions(sqlite, state, stored);
    if (result == SQLITE_OK &&
        stored[0] == state->version) { /* REPLACE would not run the trigger that drops its body */
        result = drop_row(sqlite, state, state->version);
    }
    const uint64_t replaced = gs_state_row_replaces(&sqlite->base.log_base, state, stored);
    result = result == SQLITE_OK ? make_row(sqlite, state, replaced, &row) : result;
    result = result == SQLITE_OK ? write_row(sqlite, state, replaced, &row) : result;
    gs_state_row_close(&row);
    return result;
}

int gs_sqlite_marks_write(struct gs_sqlite *sqlite, const struct gs_keep_state *state) {
    sqlite3_stmt *update = sqlite->statements[GS_SQLITE_MARKS_UPDATE];
    uint8_t marks[GS_KEPT_MARKS_MAX];
    const size_t size = state->marks.known ? gs_kept_marks_write(state, marks) : 0;
    int result = gs_sqlite_bind_key(update, state->type, state->id, state->version);
    result =
        result == SQLITE_OK ? sqlite3_bind_blob(update, 4, state->hash, sizeof state->hash, SQLITE_STATIC) : result;
    result = result == SQLITE_OK ? sqlite3_bind_blob(update, 5, marks, (int)size, SQLITE_STATIC) : result;
    return gs_sqlite_execute(update, result);
}
