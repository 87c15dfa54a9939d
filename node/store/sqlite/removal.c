/* Implements node/store/removal.h. SQLite overwrites what is deleted (`secure_delete`), page_gap.c covers the rest. */
#include "node/store/removal.h"
#include "node/store/failpoint.h"
#include "node/store/index/kept_hash.h"
#include "node/store/sqlite/impl.h"

#include <string.h>

enum { WAL_PAGES_MAX = 256 }; /* small WAL checkpoints, because commits wait for them */

int gs_sqlite_run_on_state(sqlite3 *db, const char *sql, const struct gs_erased_state *state) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(db, sql, -1, &statement, NULL);
    result = result == SQLITE_OK ? gs_sqlite_bind_key(statement, state->type, state->id, state->version) : result;
    return gs_sqlite_execute_once(statement, result);
}

/* Pages that a reader pins in the WAL are later moved all at once, so the removal pauses instead of adding to them. */
static int write_step(struct gs_sqlite *sqlite, int (*write)(struct gs_sqlite *sqlite, const void *context),
                      const void *context) {
    int error = sqlite->failed ? GS_EIO : gs_sqlite_checkpoint_beyond(sqlite, WAL_PAGES_MAX);
    error = error == 0 && sqlite->pinned_pages > WAL_PAGES_MAX ? GS_EBUSY : error;
    return error != 0 ? error : gs_sqlite_write_behind(sqlite, write, context);
}

struct dropping {
    const struct gs_erased_state *state;
    bool *more;
};

static int drop_states(struct gs_sqlite *sqlite, const void *context) {
    _Static_assert(GS_REMOVAL_STATES_AT_ONCE == 4, "the limit is part of the statement");
    const struct dropping *dropping = context;
    int result = gs_sqlite_run_on_state(
        sqlite->db,
        "DELETE FROM aggregate_states WHERE type = ?1 AND id = ?2 AND version IN (SELECT version "
        "FROM aggregate_states WHERE type = ?1 AND id = ?2 AND version < ?3 ORDER BY version "
        "LIMIT 4)",
        dropping->state);
    *dropping->more = sqlite3_changes(sqlite->db) == GS_REMOVAL_STATES_AT_ONCE;
    return result;
}

static int drop_older(struct gs_store *store, const struct gs_erased_state *state, bool *ret_more) {
    bool more = false;
    int error = write_step(gs_sqlite_of(store), drop_states, &(struct dropping){.state = state, .more = &more});
    *ret_more = error == 0 ? more : *ret_more;
    return error;
}

static void hash_row(const struct gs_keep_entries *row, struct gs_slice entries, uint8_t ret[GS_LOG_CHECKSUM_SIZE]) {
    const uint64_t numbers[] = {GS_KEEP_LEDGER, row->last, row->first};
    gs_kept_row_hash("gs-keep-entry-v1", numbers, 3, entries, ret);
}

static int take_row(sqlite3_stmt *statement, struct gs_keep_entries *ret_row) {
    const void *bytes = sqlite3_column_blob(statement, 3);
    const struct gs_slice entries = gs_slice_make(bytes, (size_t)sqlite3_column_bytes(statement, 3));
    const void *stored = sqlite3_column_blob(statement, 2);
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    ret_row->last = (uint64_t)sqlite3_column_int64(statement, 0);
    ret_row->first = (uint64_t)sqlite3_column_int64(statement, 1);
    hash_row(ret_row, entries, hash);
    if (sqlite3_column_bytes(statement, 2) != sizeof hash || memcmp(stored, hash, sizeof hash) != 0) {
        return GS_ECORRUPT;
    }
    gs_buffer_append(&ret_row->entries, entries.bytes, entries.length);
    return 0;
}

static int read_ledger(struct gs_store *store, uint64_t after, struct gs_keep_entries *ret_row) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(
        gs_sqlite_of(store)->db,
        "SELECT last, first, hash, entries FROM kept_entries WHERE journal = ?1 AND last > ?2 ORDER BY last LIMIT 1",
        -1, &statement, NULL);
    result = result == SQLITE_OK ? sqlite3_bind_int(statement, 1, GS_KEEP_LEDGER) : result;
    result = result == SQLITE_OK ? sqlite3_bind_int64(statement, 2, (int64_t)after) : result;
    int error = gs_sqlite_fetch(statement, result);
    error = error != 0 ? error : take_row(statement, ret_row);
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

static int update_row(struct gs_sqlite *sqlite, const void *context) {
    const struct gs_keep_entries *row = context;
    const struct gs_slice entries = gs_slice_make(row->entries.bytes, row->entries.length);
    sqlite3_stmt *statement = NULL;
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    hash_row(row, entries, hash);
    int result = sqlite3_prepare_v2(sqlite->db,
                                    "UPDATE kept_entries SET hash = ?3, entries = ?4 WHERE journal = ?1 AND last = ?2",
                                    -1, &statement, NULL);
    result = result == SQLITE_OK ? sqlite3_bind_int(statement, 1, GS_KEEP_LEDGER) : result;
    result = result == SQLITE_OK ? sqlite3_bind_int64(statement, 2, (int64_t)row->last) : result;
    result = result == SQLITE_OK ? sqlite3_bind_blob(statement, 3, hash, sizeof hash, SQLITE_STATIC) : result;
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob64(statement, 4, entries.bytes, entries.length, SQLITE_STATIC);
    }
    return gs_sqlite_execute_once(statement, result);
}

static int replace_ledger(struct gs_store *store, const struct gs_keep_entries *row) {
    return write_step(gs_sqlite_of(store), update_row, row);
}

struct rewriting {
    struct gs_slice list;
    int *error; /* of a record that was not replaced; the records before it are committed */
};

static int rewrite_records(struct gs_sqlite *sqlite, const void *context) {
    const struct rewriting *rewriting = context;
    struct gs_reader reader;
    int result = SQLITE_OK;
    gs_reader_init(&reader, rewriting->list.bytes, rewriting->list.length);
    reader.nodes_left = UINT32_MAX;
    while (result == SQLITE_OK && *rewriting->error == 0 && reader.at < reader.end) {
        const uint64_t position = gs_read_uint(&reader);
        const struct gs_slice record = gs_read_bin(&reader, GS_RECORD_BYTES_MAX);
        *rewriting->error = reader.error != 0 ? reader.error : gs_sqlite_replace(sqlite, position, record, &result);
    }
    GS_FAILPOINT("removal.records");
    return result;
}

/* No table of this engine has a copy of the operations. */
static int rewrite_list(struct gs_store *store, struct gs_slice rewrites, const struct gs_erased_state *, uint32_t) {
    int rejected = 0;
    int error =
        write_step(gs_sqlite_of(store), rewrite_records, &(struct rewriting){.list = rewrites, .error = &rejected});
    return error != 0 ? error : rejected;
}

#define MARK(value) "UPDATE aggregate_states SET removed = " value " WHERE type = ?1 AND id = ?2 AND version = ?3"

struct marking {
    const struct gs_erased_state *states;
    uint32_t count;
};

static int mark_states(struct gs_sqlite *sqlite, const void *context) {
    const struct marking *marking = context;
    int result = SQLITE_OK;
    for (uint32_t i = 0; i < marking->count && result == SQLITE_OK; i++) {
        result = gs_sqlite_run_on_state(sqlite->db, marking->states[i].is_unsealed ? MARK("0") : MARK("1"),
                                        &marking->states[i]);
    }
    return result;
}

static int mark(struct gs_store *store, const struct gs_erased_state *states, uint32_t count) {
    return write_step(gs_sqlite_of(store), mark_states, &(struct marking){.states = states, .count = count});
}

const struct gs_removal_methods gs_sqlite_removal = {.drop_older = drop_older,
                                                     .read_ledger = read_ledger,
                                                     .replace_ledger = replace_ledger,
                                                     .rewrite_list = rewrite_list,
                                                     .mark = mark};
