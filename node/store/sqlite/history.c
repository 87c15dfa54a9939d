/* Readers of the past: read-only connections of their own, which neither checkpoint nor delay a commit (WAL).
 *
 * A reader of an open store combines the index tables with the store's pending index. A reader in another process has
 * only the tables, so its index ends where the last merge ended. */
#include "node/store/history.h"
#include "node/store/derived_rows.h"
#include "node/store/engines.h"
#include "node/store/sqlite/impl.h"
#include "node/store/sqlite/split.h"

#include <stdlib.h>

enum statement {
    BEGIN,
    END,
    LAST,
    INDEXED,
    RECORD,
    VERSIONS,
    ORIGIN,
    AGGREGATE,
    ENTRIES_UP,
    ENTRIES_DOWN,
    ORIGIN_RECORD,
    STATE,
    INDEXED_STATE,
    STATE_UNTIL,
    NEWEST_ENTRIES,
    STATEMENT_COUNT
};

#define ROW_COLUMNS "position, origin, first_seq, last_seq, checksum, record"
#define ENTRY_QUERY                                                                                                    \
    "SELECT version, position, event, clock FROM aggregate_events WHERE aggregate = ?1 AND version >= ?2 AND version " \
    "<= ?3 AND position <= ?5 ORDER BY version"

static const char *const texts[STATEMENT_COUNT] = {
    [BEGIN] = "BEGIN",
    [END] = "ROLLBACK",
    [LAST] = "SELECT max((SELECT coalesce(max(position), 0) FROM delta_log), " GS_SQLITE_BASE_POSITION ")",
    [INDEXED] = GS_SQLITE_INDEX_POSITIONS,
    [RECORD] = "SELECT " ROW_COLUMNS " FROM delta_log WHERE position = ?1",
    [VERSIONS] = "SELECT list FROM event_versions WHERE position = ?1",
    [ORIGIN] = "SELECT origin FROM origins WHERE number = ?1",
    [AGGREGATE] = "SELECT number, version FROM aggregates WHERE type = ?1 AND id = ?2",
    [ENTRIES_UP] = ENTRY_QUERY " LIMIT ?4",
    [ENTRIES_DOWN] = ENTRY_QUERY " DESC LIMIT ?4",
    [ORIGIN_RECORD] =
        "SELECT " ROW_COLUMNS " FROM delta_log WHERE origin = ?1 AND last_seq >= ?2 ORDER BY last_seq LIMIT 1",
    [STATE] = "SELECT version, position, updated, hash, state FROM aggregate_states WHERE type = ?1 AND id = ?2 AND "
              "version <= ?3 ORDER BY version DESC LIMIT 1",
    [INDEXED_STATE] = "SELECT version FROM aggregate_states WHERE type = ?1 AND id = ?2 AND position <= "
                      "?3 ORDER BY version DESC LIMIT 1",
    [STATE_UNTIL] = "SELECT version FROM aggregate_states WHERE type = ?1 AND id = ?2 AND updated <= ?3 ORDER BY "
                    "version DESC LIMIT 1",
    [NEWEST_ENTRIES] = "SELECT version, position FROM aggregate_events WHERE aggregate = ?1 ORDER BY version DESC",
};

/* Replaces INDEXED for a store of release 0.1 or 0.2, which has no table index_merged and no pending entries. */
static const char *const all_merged = "SELECT " GS_SQLITE_LISTED_POSITION ", " GS_SQLITE_LISTED_POSITION;

struct reader {
    struct gs_history_reader base;
    sqlite3 *db;
    sqlite3_stmt *statements[STATEMENT_COUNT];
    gs_origin *origins; /* by number − 1, as far as they were asked for; owned */
    uint32_t origin_count, origin_capacity;
    struct gs_pending *pending; /* held; NULL if the store is not open in this process */
    /* The index of the current transaction. */
    struct gs_pending_view view;
    int index_error;   /* methods that do not use the index work despite it */
    bool tables_ahead; /* the tables may have entries after `view.indexed`, which must stay hidden */
};

static struct reader *reader_of(struct gs_history_reader *base) {
    return (struct reader *)base;
}

static int run(sqlite3_stmt *statement) {
    int result = sqlite3_step(statement);
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    return result == SQLITE_DONE ? 0 : gs_sqlite_error(result);
}

/* Passes on the result of a query of the index tables. */
static int of_index(struct reader *reader, int error) {
    reader->base.index_is_damaged = reader->base.index_is_damaged || error == GS_ECORRUPT;
    return error;
}

static void end(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    gs_pending_view_close(&reader->view);
    if (!sqlite3_get_autocommit(reader->db)) {
        (void)run(reader->statements[END]); /* a read transaction loses nothing */
    }
}

/* Takes the transaction's snapshot. Returns false if the transaction must be started again. */
static bool open_index(struct reader *reader) {
    sqlite3_stmt *positions = reader->statements[INDEXED];
    if (reader->pending != NULL) {
        gs_pending_view_open(reader->pending, &reader->view);
    }
    reader->index_error = of_index(reader, gs_sqlite_fetch(positions, SQLITE_OK));
    const uint64_t listed = reader->index_error == 0 ? (uint64_t)sqlite3_column_int64(positions, 0) : 0;
    const uint64_t merged = reader->index_error == 0 ? (uint64_t)sqlite3_column_int64(positions, 1) : 0;
    gs_sqlite_release(positions);
    reader->view.indexed = merged < listed ? merged : listed;
    const bool fits = reader->pending == NULL || gs_pending_view_fit(&reader->view, merged, listed);
    reader->tables_ahead = reader->view.indexed < listed;
    return fits;
}

static int begin(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    int error = run(reader->statements[BEGIN]);
    while (error == 0 && !open_index(reader)) {
        end(base);
        error = run(reader->statements[BEGIN]);
    }
    return error;
}

static int number_of(sqlite3_stmt *statement, uint64_t *ret_number) {
    int error = gs_sqlite_fetch(statement, SQLITE_OK);
    uint64_t number = error == 0 ? (uint64_t)sqlite3_column_int64(statement, 0) : 0;
    gs_sqlite_release(statement);
    *ret_number = number;
    return error;
}

static int extent(struct gs_history_reader *base, uint64_t *ret_last, uint64_t *ret_indexed) {
    struct reader *reader = reader_of(base);
    int error = number_of(reader->statements[LAST], ret_last);
    *ret_indexed = reader->view.indexed;
    return error != 0 ? error : reader->index_error;
}

static int log_base(struct gs_history_reader *reader, struct gs_base *ret_base) {
    return gs_sqlite_read_base(reader_of(reader)->db, ret_base);
}

/* Appends the record on which `statement` stands, once its checksum matches. */
static int take_record(sqlite3_stmt *statement, struct gs_buffer *ret_record, uint64_t *ret_position) {
    struct gs_log_row row;
    struct gs_buffer room = {0};
    int error = gs_sqlite_row_load(statement, &room, &row);
    if (error == 0) {
        gs_buffer_append(ret_record, row.record.bytes, row.record.length);
    }
    gs_buffer_close(&room);
    if (error == 0 && ret_position != NULL) {
        *ret_position = row.position;
    }
    return error;
}

static int record(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_record) {
    sqlite3_stmt *statement = reader_of(base)->statements[RECORD];
    int error = gs_sqlite_fetch(statement, sqlite3_bind_int64(statement, 1, (int64_t)position));
    if (error == 0) {
        error = take_record(statement, ret_record, NULL);
    }
    gs_sqlite_release(statement);
    return error;
}

static int versions(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_list) {
    sqlite3_stmt *statement = reader_of(base)->statements[VERSIONS];
    int error =
        of_index(reader_of(base), gs_sqlite_fetch(statement, sqlite3_bind_int64(statement, 1, (int64_t)position)));
    if (error == 0) {
        gs_buffer_append(ret_list, sqlite3_column_blob(statement, 0), (size_t)sqlite3_column_bytes(statement, 0));
    }
    gs_sqlite_release(statement);
    return error;
}

/* Numbers are given out without gaps and never change, so they are read once. */
static int load_origins(struct reader *reader, uint32_t number) {
    sqlite3_stmt *statement = reader->statements[ORIGIN];
    for (uint32_t next = reader->origin_count + 1; next <= number; next++) {
        gs_array_grow(NULL, &reader->origins, reader->origin_count, &reader->origin_capacity, 8,
                      sizeof *reader->origins);
        int error = gs_sqlite_fetch(statement, sqlite3_bind_int64(statement, 1, next));
        if (error == 0 && !gs_sqlite_copy(statement, 0, GS_ORIGIN_SIZE, reader->origins[next - 1].bytes)) {
            error = GS_ECORRUPT;
        }
        if (error == 0) {
            reader->origin_count = next;
        }
        gs_sqlite_release(statement);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

static int origin(struct gs_history_reader *base, uint32_t number, gs_origin *ret_origin) {
    struct reader *reader = reader_of(base);
    if (number == 0 || number > GS_VECTOR_MAX) {
        return GS_ENOTFOUND;
    }
    int error = number > reader->origin_count ? load_origins(reader, number) : 0;
    if (error == 0) {
        *ret_origin = reader->origins[number - 1];
    }
    return error;
}

static int find_aggregate(struct reader *reader, struct gs_slice type, struct gs_slice id, int64_t *ret_number,
                          uint64_t *ret_version) {
    sqlite3_stmt *statement = reader->statements[AGGREGATE];
    int error = of_index(reader, gs_sqlite_fetch(statement, gs_sqlite_bind_names(statement, type, id)));
    if (error == 0) {
        *ret_number = sqlite3_column_int64(statement, 0);
        *ret_version = (uint64_t)sqlite3_column_int64(statement, 1);
    }
    gs_sqlite_release(statement);
    return error;
}

/* Lowers the version of an aggregate's row to the one that the aggregate had at the end of the reader's index. */
static int hide_later_versions(struct reader *reader, int64_t number, uint64_t *version) {
    sqlite3_stmt *statement = reader->statements[NEWEST_ENTRIES];
    const int bound = sqlite3_bind_int64(statement, 1, number);
    int error = gs_sqlite_fetch(statement, bound);
    while (error == 0 && (uint64_t)sqlite3_column_int64(statement, 1) > reader->view.indexed) {
        *version = (uint64_t)sqlite3_column_int64(statement, 0) - 1;
        error = gs_sqlite_fetch(statement, bound);
    }
    gs_sqlite_release(statement);
    return error == GS_ENOTFOUND ? 0 : of_index(reader, error);
}

static int version(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t *ret_version) {
    struct reader *reader = reader_of(base);
    struct gs_history_range pending = {0};
    int64_t number = 0;
    const bool is_pending = gs_pending_versions(&reader->view, type, id, &pending);
    *ret_version = pending.last;
    if (reader->index_error != 0 || is_pending) {
        return reader->index_error;
    }
    int error = find_aggregate(reader, type, id, &number, ret_version);
    if (error == GS_ENOTFOUND) { /* no event since the base: then a state says what it was there (sqlite/project.c) */
        sqlite3_stmt *statement = reader->statements[INDEXED_STATE];
        error = gs_sqlite_fetch(statement, gs_sqlite_bind_key(statement, type, id, reader->view.indexed));
        *ret_version = error == 0 ? (uint64_t)sqlite3_column_int64(statement, 0) : 0;
        gs_sqlite_release(statement);
    } else if (error == 0 && reader->tables_ahead) {
        error = hide_later_versions(reader, number, ret_version);
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

static int stored_entries(struct reader *reader, struct gs_slice type, struct gs_slice id,
                          const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                          uint32_t *ret_count) {
    int64_t number = 0;
    uint64_t last = 0;
    *ret_count = 0;
    if (range->first > range->last || max == 0) {
        return 0;
    }
    int error = find_aggregate(reader, type, id, &number, &last);
    if (error != 0) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    sqlite3_stmt *statement = reader->statements[range->descending ? ENTRIES_DOWN : ENTRIES_UP];
    const int64_t values[] = {number, gs_sqlite_clamp(range->first), gs_sqlite_clamp(range->last), max,
                              reader->tables_ahead ? gs_sqlite_clamp(reader->view.indexed) : INT64_MAX};
    int bound = SQLITE_OK;
    for (int i = 0; i < 5 && bound == SQLITE_OK; i++) {
        bound = sqlite3_bind_int64(statement, i + 1, values[i]);
    }
    uint32_t count = 0;
    while (count < max && (error = gs_sqlite_fetch(statement, bound)) == 0) {
        ret_entries[count++] = (struct gs_history_entry){
            .version = (uint64_t)sqlite3_column_int64(statement, 0),
            .position = (uint64_t)sqlite3_column_int64(statement, 1),
            .event = (uint32_t)sqlite3_column_int64(statement, 2),
            .clock = (uint64_t)sqlite3_column_int64(statement, 3),
        };
    }
    gs_sqlite_release(statement);
    *ret_count = count;
    return error == GS_ENOTFOUND ? 0 : of_index(reader, error);
}

static int pending_entries(struct reader *reader, struct gs_slice type, struct gs_slice id,
                           struct gs_history_range range, struct gs_history_entry *ret_entries, uint32_t max,
                           uint32_t *ret_count) {
    *ret_count = 0;
    if (range.first > range.last || max == 0) {
        return 0;
    }
    const uint32_t count = range.last - range.first < max ? (uint32_t)(range.last - range.first) + 1 : max;
    range.first = range.descending ? range.last - (count - 1) : range.first;
    range.last = range.first + (count - 1);
    int error = gs_pending_read(&reader->view, type, id, &range, ret_entries);
    *ret_count = error == 0 ? count : 0;
    return error;
}

/* The tables supply the versions before the first pending one. */
static int entries(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id,
                   const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                   uint32_t *ret_count) {
    struct reader *reader = reader_of(base);
    struct gs_history_range stored = *range;
    struct gs_history_range pending = {.first = 1, .last = 0};
    uint32_t counts[2] = {0, 0};
    if (gs_pending_versions(&reader->view, type, id, &pending)) {
        stored.last = range->last < pending.first ? range->last : pending.first - 1;
        pending.first = range->first > pending.first ? range->first : pending.first;
        pending.last = range->last < pending.last ? range->last : pending.last;
        pending.descending = range->descending;
    }
    int error = reader->index_error;
    for (int i = 0; error == 0 && i < 2; i++) {
        struct gs_history_entry *rest = ret_entries + counts[0];
        error = range->descending == (i == 0)
                    ? pending_entries(reader, type, id, pending, rest, max - counts[0], &counts[i])
                    : stored_entries(reader, type, id, &stored, rest, max - counts[0], &counts[i]);
    }
    *ret_count = counts[0] + counts[1];
    return error;
}

static int origin_record(struct gs_history_reader *base, const gs_origin *wanted, uint64_t seq,
                         struct gs_buffer *ret_record, uint64_t *ret_position) {
    sqlite3_stmt *statement = reader_of(base)->statements[ORIGIN_RECORD];
    int bound = sqlite3_bind_blob(statement, 1, wanted->bytes, GS_ORIGIN_SIZE, SQLITE_STATIC);
    if (bound == SQLITE_OK) {
        bound = sqlite3_bind_int64(statement, 2, gs_sqlite_clamp(seq));
    }
    int error = gs_sqlite_fetch(statement, bound);
    if (error == 0) {
        error = take_record(statement, ret_record, ret_position);
    }
    gs_sqlite_release(statement);
    return error;
}

static int state(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t version_max,
                 struct gs_kept_state *ret_state) {
    sqlite3_stmt *statement = reader_of(base)->statements[STATE];
    int error =
        gs_sqlite_fetch(statement, gs_sqlite_bind_key(statement, type, id, (uint64_t)gs_sqlite_clamp(version_max)));
    if (error == 0) {
        error = gs_sqlite_state_load(statement, type, id, ret_state);
    }
    gs_sqlite_release(statement);
    return error;
}

static int state_until(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, gs_hlc clock,
                       uint64_t *ret_version) {
    sqlite3_stmt *statement = reader_of(base)->statements[STATE_UNTIL];
    const int error =
        gs_sqlite_fetch(statement, gs_sqlite_bind_key(statement, type, id, (uint64_t)gs_sqlite_clamp(clock)));
    *ret_version = error == 0 ? (uint64_t)sqlite3_column_int64(statement, 0) : 0;
    gs_sqlite_release(statement);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* The statement is not prepared with the others, because stores of earlier releases lack the column. */
static int removed_version(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id,
                           uint64_t *ret_version, bool *ret_is_unsealed) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(reader_of(base)->db,
                                    "SELECT coalesce(max(version), 0), min(removed) IS 0 FROM aggregate_states WHERE "
                                    "type = ?1 AND id = ?2 AND removed IS NOT NULL",
                                    -1, &statement, NULL);
    int error = gs_sqlite_fetch(statement, result == SQLITE_OK ? gs_sqlite_bind_names(statement, type, id) : result);
    if (error == 0) {
        *ret_version = (uint64_t)sqlite3_column_int64(statement, 0);
        *ret_is_unsealed = sqlite3_column_int(statement, 1) != 0;
    }
    (void)sqlite3_finalize(statement); /* repeats the error of the step */
    return error;
}

static int visit_kept(struct gs_history_reader *base, const struct gs_log_span *span,
                      const struct gs_kept_visitor *visitor, struct gs_problem *problem) {
    return gs_sqlite_read_kept(reader_of(base)->db, span, visitor, problem);
}

int gs_sqlite_visit_derived(struct gs_history_reader *base, const struct gs_derived_visitor *visitor) {
    const char *sql = visitor->wants_marks
                          ? "SELECT type, id, version, marks, position, updated, hash FROM aggregate_states"
                          : "SELECT type, id, version, vector, 0, 0, NULL FROM aggregates";
    sqlite3_stmt *rows = NULL;
    const int prepared = sqlite3_prepare_v2(reader_of(base)->db, sql, -1, &rows, NULL);
    int stepped = prepared == SQLITE_ERROR ? GS_ENOTFOUND : 0; /* release 0.1 has no marks */
    int error = 0;
    while (error == 0 && stepped == 0 && (stepped = gs_sqlite_fetch(rows, prepared)) == 0) {
        struct gs_keep_state row = {.type = gs_sqlite_bytes(rows, 0),
                                    .id = gs_sqlite_bytes(rows, 1),
                                    .version = (uint64_t)sqlite3_column_int64(rows, 2),
                                    .position = (uint64_t)sqlite3_column_int64(rows, 4),
                                    .updated = (uint64_t)sqlite3_column_int64(rows, 5)};
        (void)gs_sqlite_copy(rows, 6, sizeof row.hash, row.hash);
        error = visitor->visit(visitor->context, &row, gs_sqlite_bytes(rows, 3));
    }
    (void)sqlite3_finalize(rows); /* repeats the error of the step */
    return error != 0 || stepped == GS_ENOTFOUND ? error
           : visitor->wants_marks                ? stepped
                                                 : of_index(reader_of(base), stepped);
}

static int split(struct gs_history_reader *base, struct gs_split_state *ret_state) {
    return gs_sqlite_query_split(reader_of(base)->db, ret_state);
}

static void close_reader(struct gs_history_reader *base) {
    struct reader *reader = reader_of(base);
    gs_sqlite_finalize_all(reader->statements, STATEMENT_COUNT);
    (void)sqlite3_close(reader->db); /* without statements it cannot be busy */
    gs_pending_view_close(&reader->view);
    gs_pending_release(reader->pending);
    free(reader->origins);
    free(reader);
}

static const struct gs_history_methods methods = {
    .begin = begin,
    .end = end,
    .extent = extent,
    .base = log_base,
    .record = record,
    .versions = versions,
    .origin = origin,
    .version = version,
    .entries = entries,
    .state_until = state_until,
    .origin_record = origin_record,
    .state = state,
    .removed_version = removed_version,
    .visit_kept = visit_kept,
    .split = split,
    .close = close_reader,
};

int gs_sqlite_open_history(struct gs_store *store, struct gs_history_reader **ret_reader) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    int error = gs_sqlite_look(sqlite3_db_filename(sqlite->db, NULL), ret_reader);
    if (error == 0) {
        reader_of(*ret_reader)->pending = gs_pending_hold(sqlite->pending);
    }
    return error;
}

int gs_sqlite_look(const char *path, struct gs_history_reader **ret_reader) {
    struct reader *reader = calloc(1, sizeof *reader);
    reader->base.methods = &methods;
    int result = sqlite3_open_v2(path, &reader->db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, NULL);
    if (result == SQLITE_OK) {
        result = sqlite3_exec(reader->db, "PRAGMA mmap_size = 0; PRAGMA query_only = ON", NULL, NULL, NULL);
    }
    for (int i = 0; result == SQLITE_OK && i < STATEMENT_COUNT; i++) {
        result = sqlite3_prepare_v3(reader->db, texts[i], -1, SQLITE_PREPARE_PERSISTENT, &reader->statements[i], NULL);
        if (i == INDEXED && result == SQLITE_ERROR) {
            result =
                sqlite3_prepare_v3(reader->db, all_merged, -1, SQLITE_PREPARE_PERSISTENT, &reader->statements[i], NULL);
        }
    }
    if (result != SQLITE_OK) {
        close_reader(&reader->base);
        return gs_sqlite_error(result);
    }
    *ret_reader = &reader->base;
    return 0;
}
