/* Implements node/store/state_sweep.h. */
#include "node/store/state_sweep.h"
#include "node/store/sqlite/impl.h"

enum { INDEX_STEP_EVENTS = 2048 };

/* Binds the key, and returns the result of the first step. */
static int run(sqlite3_stmt *statement, const struct gs_state_key *key) {
    int result = SQLITE_OK;
    const struct gs_slice names[] = {key->type, key->id};
    for (int i = 0; i < 2 && result == SQLITE_OK; i++) {
        const char *text = names[i].length > 0 ? (const char *)names[i].bytes : "";
        result = sqlite3_bind_text(statement, i + 1, text, (int)names[i].length, SQLITE_STATIC);
    }
    result = result == SQLITE_OK ? sqlite3_bind_int64(statement, 3, (int64_t)key->version) : result;
    return result == SQLITE_OK ? sqlite3_step(statement) : result;
}

/* The caller finalizes `*ret_statement` in any case. */
static int query(sqlite3 *db, const char *sql, const struct gs_state_key *key, sqlite3_stmt **ret_statement) {
    const int result = sqlite3_prepare_v2(db, sql, -1, ret_statement, NULL);
    return result == SQLITE_OK ? run(*ret_statement, key) : result;
}

static int list(struct gs_store *store, const struct gs_state_key *from, struct gs_state_page *page) {
    static const char sql[] =
        "SELECT type, id, version FROM aggregate_states WHERE (type, id, version) >= (?1, ?2, ?3) "
        "ORDER BY type, id, version";
    sqlite3_stmt *rows = NULL;
    int result = query(gs_sqlite_of(store)->db, sql, from, &rows);
    for (int i = 0; result == SQLITE_ROW && i < GS_STATE_PAGE_KEYS; i++) {
        gs_state_page_add(page, &(struct gs_state_key){.type = gs_sqlite_text(rows, 0),
                                                       .id = gs_sqlite_text(rows, 1),
                                                       .version = (uint64_t)sqlite3_column_int64(rows, 2)});
        result = sqlite3_step(rows);
    }
    (void)sqlite3_finalize(rows); /* repeats the error of the step */
    return result == SQLITE_ROW || result == SQLITE_DONE ? 0 : gs_sqlite_error(result);
}

struct keys {
    const struct gs_state_key *list;
    uint32_t count;
};

static int delete_rows(struct gs_sqlite *sqlite, const void *context) {
    const struct keys *keys = context;
    sqlite3_stmt *statement = sqlite->statements[GS_SQLITE_STATE_DROP];
    int result = SQLITE_DONE;
    for (uint32_t i = 0; result == SQLITE_DONE && i < keys->count; i++) {
        result = run(statement, &keys->list[i]);
        (void)sqlite3_reset(statement); /* repeats the error of the step */
    }
    (void)sqlite3_clear_bindings(statement); /* always SQLITE_OK */
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

static int drop(struct gs_store *store, const struct gs_state_key *keys, uint32_t count) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    const int error = sqlite->failed ? GS_EIO : gs_sqlite_checkpoint_if_due(sqlite);
    return error != 0 ? error : gs_sqlite_write_behind(sqlite, delete_rows, &(struct keys){keys, count});
}

static int drop_if_damaged(struct gs_store *store, const struct gs_state_key *key, size_t *bytes, bool *ret_dropped) {
    static const char sql[] = "SELECT version, position, updated, hash, state FROM aggregate_states WHERE type = ?1 "
                              "AND id = ?2 AND version = ?3";
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    struct gs_kept_state kept = {0};
    sqlite3_stmt *row = NULL;
    int result = query(sqlite->db, sql, key, &row);
    int error = result == SQLITE_DONE ? 0 : gs_sqlite_error(result);
    if (result == SQLITE_ROW) {
        error = gs_sqlite_state_load(row, key->type, key->id, &kept);
    }
    /* A write to damaged pages would stop the node. */
    const bool is_damaged =
        result == SQLITE_ROW && error == GS_ECORRUPT && (sqlite3_errcode(sqlite->db) & 0xff) != SQLITE_CORRUPT;
    (void)sqlite3_finalize(row); /* repeats the error of the step */
    *bytes += kept.state.length;
    gs_buffer_close(&kept.state);
    error = is_damaged ? drop(store, key, 1) : error;
    *ret_dropped = is_damaged && error == 0;
    return error;
}

/* After a snapshot, the index takes an aggregate's version from its state until a merge gives it a row (project.c). */
static int merge_index(struct gs_store *store, struct gs_shard own, uint64_t *position, bool *ret_done) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    (void)own;
    *position = *position > 0 ? *position : sqlite->next_position - 1;
    *ret_done = store->log_base.position == 0 || sqlite->merged >= *position;
    if (*ret_done) {
        return 0;
    }
    if (sqlite->indexed < *position) {
        return store->methods->project(store, INDEX_STEP_EVENTS, &(bool){false});
    }
    sqlite->merge_to = *position;
    return gs_sqlite_merge(sqlite, INDEX_STEP_EVENTS);
}

const struct gs_state_sweep_methods gs_sqlite_state_sweep = {
    .list = list, .drop_if_damaged = drop_if_damaged, .drop = drop, .prepare_pruning = merge_index};
