/* Keeping states beside the log (node/model/keep.h): one transaction a keep, not synced, as nothing in it is
 * the only copy of anything. Every row has a hash over all of it; what does not match is named, and is not used. */
#include "node/base/items.h"
#include "node/model/manifest.h"
#include "node/model/ownership.h"
#include "node/store/failpoint.h"
#include "node/store/index/kept_hash.h"
#include "node/store/sqlite/impl.h"

static int bind_blob(sqlite3_stmt *statement, int at, struct gs_slice bytes) {
    return bytes.length > 0 ? sqlite3_bind_blob64(statement, at, bytes.bytes, bytes.length, SQLITE_STATIC)
                            : sqlite3_bind_zeroblob(statement, at, 0);
}

static int write_checkpoint(struct gs_sqlite *sqlite, const struct gs_keep *keep) {
    sqlite3_stmt *set = sqlite->statements[GS_SQLITE_CHECKPOINT_SET];
    const uint64_t numbers[] = {keep->low, keep->position};
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    gs_kept_row_hash("gs-keep-core-v1", numbers, 2, gs_contents_of(&keep->core), hash);
    int bound = sqlite3_bind_int64(set, 1, (int64_t)keep->low);
    if (bound == SQLITE_OK) {
        bound = sqlite3_bind_int64(set, 2, (int64_t)keep->position);
    }
    if (bound == SQLITE_OK) {
        bound = sqlite3_bind_blob(set, 3, hash, sizeof hash, SQLITE_STATIC);
    }
    if (bound == SQLITE_OK) {
        bound = bind_blob(set, 4, gs_contents_of(&keep->core));
    }
    return gs_sqlite_execute(set, bound);
}

static int write_entries(struct gs_sqlite *sqlite, int journal, const struct gs_keep_entries *entries) {
    sqlite3_stmt *add = sqlite->statements[GS_SQLITE_ENTRIES_ADD];
    const uint64_t numbers[] = {(uint64_t)journal, entries->last, entries->first};
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    int result = SQLITE_OK;
    if (entries->first <= entries->last) {
        gs_kept_row_hash("gs-keep-entry-v1", numbers, 3, gs_contents_of(&entries->entries), hash);
        for (int i = 0; i < 3 && result == SQLITE_OK; i++) {
            result = sqlite3_bind_int64(add, i + 1, (int64_t)numbers[i]);
        }
        if (result == SQLITE_OK) {
            result = sqlite3_bind_blob(add, 4, hash, sizeof hash, SQLITE_STATIC);
        }
        if (result == SQLITE_OK) {
            result = bind_blob(add, 5, gs_contents_of(&entries->entries));
        }
        result = gs_sqlite_execute(add, result);
    }
    sqlite3_stmt *drop = sqlite->statements[GS_SQLITE_ENTRIES_DROP];
    if (result == SQLITE_OK) {
        result = sqlite3_bind_int64(drop, 1, journal);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_bind_int64(drop, 2, (int64_t)entries->oldest);
    }
    return result == SQLITE_OK ? gs_sqlite_execute(drop, result) : result;
}

/* SQLite reads all of a long row whenever a search passes it: no large state gets into one. */
static int write_state(struct gs_sqlite *sqlite, struct gs_keep_state state, bool first) {
    struct gs_buffer list = {0};
    int result = SQLITE_OK;
    sqlite->has_large_row = sqlite->has_large_row || state.state.length >= GS_SQLITE_LARGE_ROW_BYTES ||
                            gs_pieces_is_list(gs_contents_of(&state.state));
    if (state.state.length >= GS_KEEP_LARGE && !gs_pieces_is_list(gs_contents_of(&state.state))) {
        result = gs_sqlite_write_pieces(sqlite, &state, &list);
        state.state = list;
    }
    result = result == SQLITE_OK ? gs_sqlite_state_write(sqlite, &state, first) : result;
    if (result == SQLITE_OK && gs_pieces_is_list(gs_contents_of(&state.state))) {
        result = gs_sqlite_hold_pieces(sqlite, &state);
    }
    gs_buffer_close(&list);
    return result;
}

int gs_sqlite_write_keep(struct gs_sqlite *sqlite, const struct gs_keep *keep, bool first) {
    int result = SQLITE_OK;
    for (uint32_t i = 0; i < keep->count && result == SQLITE_OK; i++) {
        result = write_state(sqlite, keep->states[i], first);
    }
    for (uint32_t i = 0; i < keep->renewed_count && result == SQLITE_OK; i++) {
        result = gs_sqlite_marks_write(sqlite, &keep->renewed[i]);
    }
    for (int i = 0; i < GS_KEEP_JOURNALS && result == SQLITE_OK; i++) {
        result = write_entries(sqlite, i, &keep->journals[i]);
    }
    if (result == SQLITE_OK && keep->rewind_point.length > 0) {
        const struct gs_keep_entries row = {.first = 1, .last = 1, .entries = keep->rewind_point};
        result = write_entries(sqlite, GS_KEEP_REWIND_POINT, &row);
    }
    return result == SQLITE_OK && keep->core.length > 0 ? write_checkpoint(sqlite, keep) : result;
}

int gs_sqlite_write_behind(struct gs_sqlite *sqlite, int (*write)(struct gs_sqlite *sqlite, const void *context),
                           const void *context) {
    if (sqlite->failed) {
        return GS_EIO;
    }
    int result = gs_sqlite_sync_lazily(sqlite, true);
    result = result == SQLITE_OK ? gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE) : result;
    result = result == SQLITE_OK ? write(sqlite, context) : result;
    GS_FAILPOINT("keep.commit");
    result = result == SQLITE_OK ? gs_sqlite_run(sqlite, GS_SQLITE_COMMIT) : result;
    int error = result == SQLITE_OK ? 0 : gs_sqlite_undo(sqlite, result, false);
    return gs_sqlite_sync_lazily(sqlite, false) == SQLITE_OK ? error : gs_sqlite_undo(sqlite, SQLITE_IOERR, false);
}

static int write_all(struct gs_sqlite *sqlite, const void *keep) {
    return gs_sqlite_write_keep(sqlite, keep, false);
}

int gs_sqlite_keep(struct gs_store *store, const struct gs_keep *keep) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    if (!sqlite->failed && keep->position >= sqlite->next_position) {
        return GS_ESTORE; /* the commit that it goes with has failed */
    }
    /* Without this, the WAL would grow while no appends arrive, and the next append would wait for all of it. */
    int error = sqlite->failed ? GS_EIO : gs_sqlite_checkpoint_if_due(sqlite);
    return error != 0 ? error : gs_sqlite_write_behind(sqlite, write_all, keep);
}

struct visiting {
    sqlite3 *db;
    struct gs_log_span span;
    const struct gs_kept_visitor *visitor;
    struct gs_problem *problem;
};

static int visit_checkpoint(const struct visiting *visiting, sqlite3_stmt *statement) {
    const uint64_t numbers[] = {(uint64_t)sqlite3_column_int64(statement, 0),
                                (uint64_t)sqlite3_column_int64(statement, 1)};
    return gs_kept_visit_checkpoint(visiting->visitor, numbers, gs_sqlite_bytes(statement, 2),
                                    gs_sqlite_bytes(statement, 3), visiting->span.last, visiting->problem);
}

static int visit_entries(const struct visiting *visiting, sqlite3_stmt *statement) {
    const uint64_t numbers[] = {(uint64_t)sqlite3_column_int64(statement, 0),
                                (uint64_t)sqlite3_column_int64(statement, 1),
                                (uint64_t)sqlite3_column_int64(statement, 2)};
    return gs_kept_visit_entries(visiting->visitor, numbers, gs_sqlite_bytes(statement, 3),
                                 gs_sqlite_bytes(statement, 4), visiting->problem);
}

/* The newest state of an aggregate is the last one before the next aggregate's: it is held until that is seen. */
struct held {
    bool full;
    int error;              /* why it is of no use */
    struct gs_buffer names; /* type, id and marks */
    struct gs_kept_state kept;
    struct gs_keep_state state; /* borrows from the above */
};

static int give(const struct visiting *visiting, struct held *held) {
    const struct gs_keep_state *state = &held->state;
    if (!held->full) {
        return 0;
    }
    held->full = false;
    int error = held->error != 0 ? held->error : visiting->visitor->state(visiting->visitor->context, state);
    if (error == GS_ECORRUPT) {
        gs_problem_set(visiting->problem, error, NULL, "the checkpointed state of %.*s/%.*s is damaged",
                       (int)state->type.length, (const char *)state->type.bytes, (int)state->id.length,
                       (const char *)state->id.bytes);
    }
    return error;
}

static int load_state(const struct visiting *visiting, sqlite3_stmt *statement, struct gs_slice marks,
                      struct held *held) {
    const struct gs_kept_visitor *visitor = visiting->visitor;
    struct gs_keep_state *state = &held->state;
    if (!gs_sqlite_copy(statement, 3, sizeof state->hash, state->hash)) {
        return GS_ECORRUPT;
    }
    gs_kept_marks_read(marks, state);
    bool skips = state->marks.known && visitor->wants_bytes != NULL &&
                 !visitor->wants_bytes(visitor->context, state->type, state->id);
    /* A reader of a truncated log verifies the only copy, whether the visitor wants the bytes or not. */
    if (skips && visiting->span.base == 0) {
        return 0;
    }
    int error = gs_sqlite_state_load(statement, state->type, state->id, &held->kept);
    state->state = skips ? state->state : held->kept.state;
    return error;
}

static int visit_state(const struct visiting *visiting, sqlite3_stmt *statement, struct held *held) {
    struct gs_slice type = gs_sqlite_bytes(statement, 5);
    struct gs_slice id = gs_sqlite_bytes(statement, 6);
    bool is_next = gs_slice_compare(held->state.id, id) != 0 || gs_slice_compare(held->state.type, type) != 0;
    int error = is_next ? give(visiting, held) : 0;
    if (error != 0) {
        return error;
    }
    const struct gs_slice marks = gs_sqlite_bytes(statement, 7);
    held->names.length = 0;
    gs_buffer_append(&held->names, type.bytes, type.length);
    gs_buffer_append(&held->names, id.bytes, id.length);
    gs_buffer_append(&held->names, marks.bytes, marks.length);
    held->full = true;
    held->state = (struct gs_keep_state){.type = gs_slice_make(held->names.bytes, type.length),
                                         .id = gs_slice_make(held->names.bytes + type.length, id.length),
                                         .version = (uint64_t)sqlite3_column_int64(statement, 0),
                                         .position = (uint64_t)sqlite3_column_int64(statement, 1),
                                         .updated = (uint64_t)sqlite3_column_int64(statement, 2)};
    held->error =
        load_state(visiting, statement, gs_slice_make(held->names.bytes + type.length + id.length, marks.length), held);
    return 0;
}

typedef int (*row_fn)(const struct visiting *visiting, sqlite3_stmt *statement, struct held *held);

static int checkpoint_row(const struct visiting *visiting, sqlite3_stmt *statement, struct held *held) {
    (void)held;
    return visit_checkpoint(visiting, statement);
}

static int entries_row(const struct visiting *visiting, sqlite3_stmt *statement, struct held *held) {
    (void)held;
    return visit_entries(visiting, statement);
}

/* Walks the rows of `sql`; `ret_count` of them. */
static int walk(const struct visiting *visiting, const char *sql, row_fn row, uint64_t *ret_count) {
    sqlite3_stmt *statement = NULL;
    struct held held = {.full = false};
    int result = sqlite3_prepare_v2(visiting->db, sql, -1, &statement, NULL);
    int error = result == SQLITE_OK ? 0 : gs_sqlite_error(result);
    uint64_t count = 0;
    while (error == 0 && (result = sqlite3_step(statement)) == SQLITE_ROW) {
        error = row(visiting, statement, &held);
        count++;
    }
    if (error == 0 && result != SQLITE_DONE) {
        error = gs_sqlite_error(result);
    }
    error = error == 0 ? give(visiting, &held) : error;
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    gs_buffer_close(&held.kept.state);
    gs_buffer_close(&held.names);
    *ret_count = count;
    return error;
}

#define ALL_STATES(marks)                                              \
    "SELECT version, position, updated, hash, state, type, id, " marks \
    " FROM aggregate_states ORDER BY type, id, version"

int gs_sqlite_read_kept(sqlite3 *db, const struct gs_log_span *span, const struct gs_kept_visitor *visitor,
                        struct gs_problem *problem) {
    const struct visiting visiting = {.db = db, .span = *span, .visitor = visitor, .problem = problem};
    uint64_t count = 0;
    int error =
        walk(&visiting, "SELECT low, position, hash, core FROM checkpoints WHERE number = 1", checkpoint_row, &count);
    if (error == 0 && count == 0) {
        return GS_ENOTFOUND;
    }
    if (error == 0) {
        error = walk(&visiting, "SELECT journal, last, first, hash, entries FROM kept_entries ORDER BY journal, last",
                     entries_row, &count);
    }
    /* The order of the table. To let SQLite choose the newest of each aggregate takes three times as long. */
    if (error == 0) {
        /* A store of release 0.1 that is read without a migration has no marks. */
        const bool has_marks =
            sqlite3_exec(db, "SELECT marks FROM aggregate_states LIMIT 0", NULL, NULL, NULL) != SQLITE_ERROR;
        error = walk(&visiting, has_marks ? ALL_STATES("marks") : ALL_STATES("NULL"), visit_state, &count);
    }
    return error;
}

int gs_sqlite_visit_kept(struct gs_store *store, const struct gs_kept_visitor *visitor, struct gs_problem *problem) {
    const struct gs_sqlite *sqlite = gs_sqlite_of(store);
    const struct gs_log_span span = {.last = sqlite->next_position - 1};
    return gs_sqlite_read_kept(sqlite->db, &span, visitor, problem);
}

int gs_sqlite_forget_kept(struct gs_store *store) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    int result = sqlite->failed ? SQLITE_IOERR
                                : sqlite3_exec(sqlite->db,
                                               "BEGIN IMMEDIATE; DELETE FROM checkpoints; DELETE FROM kept_entries; "
                                               "DELETE FROM aggregate_states; DELETE FROM state_bodies; COMMIT",
                                               NULL, NULL, NULL);
    return result == SQLITE_OK ? 0 : gs_sqlite_undo(sqlite, result, false);
}

int gs_sqlite_read_census(struct gs_store *store, struct gs_shard scope, uint64_t *ret_position, uint64_t *ret_sum) {
    static const char sql[] = "SELECT type, id, version, (SELECT position FROM index_merged) FROM aggregates";
    sqlite3_stmt *rows = NULL;
    uint64_t position = 0;
    uint64_t sum = 0;
    int result = sqlite3_prepare_v2(gs_sqlite_of(store)->db, sql, -1, &rows, NULL);
    for (result = result == SQLITE_OK ? sqlite3_step(rows) : result; result == SQLITE_ROW;
         result = sqlite3_step(rows)) {
        if (!gs_is_foreign(scope, gs_sqlite_text(rows, 0), gs_sqlite_text(rows, 1))) {
            sum += gs_census_term(gs_sqlite_text(rows, 0), gs_sqlite_text(rows, 1),
                                  (uint64_t)sqlite3_column_int64(rows, 2));
        }
        position = (uint64_t)sqlite3_column_int64(rows, 3);
    }
    (void)sqlite3_finalize(rows); /* repeats the error of the step */
    if (result != SQLITE_DONE) {
        return gs_sqlite_error(result);
    }
    *ret_position = position;
    *ret_sum = sum;
    return 0;
}
