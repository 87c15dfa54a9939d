/* Merges the pending index (node/store/index/pending.h) into the tables aggregates and aggregate_events.
 *
 * Each step is a transaction that is not synced. The last step moves index_merged forward. A merge that failed or was
 * interrupted by a crash is repeated from its start, so every statement here is idempotent. */
#include "node/store/sqlite/impl.h"

#include <string.h>

enum { FINAL_STEP_ENTRIES = 65536, EVENT_COLUMNS = 5, EVENT_ROWS = 32 /* of GS_SQLITE_EVENTS_ADD */ };

/* The values of the rows for aggregate_events that will share a statement. */
struct events {
    uint64_t values[EVENT_ROWS * EVENT_COLUMNS];
    int count;
};

struct step {
    uint64_t entries_max;
    bool *ret_done;
    int *ret_result;
};

static int run(sqlite3_stmt *statement, const uint64_t *numbers, int count) {
    const int result = gs_sqlite_step(statement, (const int64_t *)numbers, count);
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

static int bind_name(sqlite3_stmt *statement, int at, struct gs_slice name) {
    return sqlite3_bind_text(statement, at, (const char *)name.bytes, (int)name.length, SQLITE_STATIC);
}

static int find_row(struct gs_sqlite *sqlite, const struct gs_pending_part *part) {
    sqlite3_stmt *find = sqlite->statements[GS_SQLITE_AGGREGATE_FIND];
    const int result = gs_sqlite_advance(find, gs_sqlite_bind_names(find, part->type, part->id));
    sqlite->merging_number = result == SQLITE_ROW ? (uint64_t)sqlite3_column_int64(find, 0) : 0;
    gs_sqlite_release(find);
    return result == SQLITE_ROW ? SQLITE_OK : result == SQLITE_DONE ? SQLITE_CORRUPT : result;
}

static int update_row(struct gs_sqlite *sqlite, const struct gs_pending_row *row) {
    sqlite3_stmt *set = sqlite->statements[GS_SQLITE_AGGREGATE_SET];
    int result = sqlite3_bind_blob(set, 3, row->vector.bytes, (int)row->vector.length, SQLITE_STATIC);
    result = result == SQLITE_OK ? run(set, (const uint64_t[]){sqlite->merging_number, row->version}, 2) : result;
    (void)sqlite3_clear_bindings(set); /* always SQLITE_OK; the bound bytes end here */
    return result;
}

/* Writes the aggregate's row, and sets `merging_number` to its number. */
static int write_row(struct gs_sqlite *sqlite, const struct gs_pending_part *part) {
    sqlite3_stmt *add = sqlite->statements[GS_SQLITE_AGGREGATE_ADD];
    const struct gs_pending_row *row = &part->row;
    sqlite->merging_number = row->number;
    if (row->number != 0) {
        return update_row(sqlite, row);
    }
    int result = sqlite3_bind_blob(add, 2, row->vector.bytes, (int)row->vector.length, SQLITE_STATIC);
    result = result == SQLITE_OK ? bind_name(add, 3, part->type) : result;
    result = result == SQLITE_OK ? bind_name(add, 4, part->id) : result;
    result = result == SQLITE_OK ? run(add, &row->version, 1) : result;
    (void)sqlite3_clear_bindings(add); /* always SQLITE_OK; the bound bytes end here */
    if (result != SQLITE_OK || sqlite3_changes(sqlite->db) == 1) {
        sqlite->merging_number = (uint64_t)sqlite3_last_insert_rowid(sqlite->db);
        return result;
    }
    result = find_row(sqlite, part); /* an earlier merge has added it */
    return result == SQLITE_OK ? update_row(sqlite, row) : result;
}

static int write_part(struct gs_sqlite *sqlite, const struct gs_pending_part *part, struct events *events) {
    int result = part->is_first ? write_row(sqlite, part) : SQLITE_OK;
    if (part->is_first && result == SQLITE_OK) {
        const struct gs_pending_row row = {sqlite->merging_number, part->row.version, part->row.vector};
        gs_row_cache_put(&sqlite->rows, part->type, part->id, &row);
    }
    for (uint32_t i = 0; i < part->count && result == SQLITE_OK; i++) {
        const struct gs_history_entry *entry = &part->entries[i];
        const uint64_t values[] = {sqlite->merging_number, entry->version, entry->position, entry->event, entry->clock};
        memcpy(events->values + events->count, values, sizeof values);
        events->count += EVENT_COLUMNS;
        if (events->count == EVENT_ROWS * EVENT_COLUMNS) {
            result = run(sqlite->statements[GS_SQLITE_EVENTS_ADD], events->values, events->count);
            events->count = 0;
        }
    }
    return result;
}

static int write_parts(struct gs_sqlite *sqlite, const struct step *step, struct events *events) {
    struct gs_pending_part part;
    int result = SQLITE_OK;
    for (uint64_t entries = 0; result == SQLITE_OK && entries < step->entries_max; entries += part.count) {
        int error = gs_pending_next_part(sqlite->pending, &part);
        if (error == GS_ENOTFOUND) {
            *step->ret_done = true;
            return run(sqlite->statements[GS_SQLITE_MERGED_SET],
                       (const uint64_t[]){gs_pending_sealed_at(sqlite->pending)}, 1);
        }
        if (error != 0) {
            return SQLITE_CORRUPT;
        }
        result = write_part(sqlite, &part, events);
    }
    return result;
}

static int write_step(struct gs_sqlite *sqlite, const void *context) {
    const struct step *step = context;
    struct events events = {0};
    *step->ret_result = write_parts(sqlite, step, &events);
    for (int at = 0; at < events.count && *step->ret_result == SQLITE_OK; at += EVENT_COLUMNS) {
        *step->ret_result = run(sqlite->statements[GS_SQLITE_EVENT_ADD], events.values + at, EVENT_COLUMNS);
    }
    return *step->ret_result == SQLITE_OK ? SQLITE_OK : gs_sqlite_spare_index(sqlite, *step->ret_result);
}

bool gs_sqlite_merge_is_due(const struct gs_sqlite *sqlite) {
    return sqlite->merge_to > sqlite->merged || gs_pending_is_merging(sqlite->pending) ||
           gs_pending_is_full(sqlite->pending);
}

int gs_sqlite_merge(struct gs_sqlite *sqlite, uint64_t entries_max) {
    bool done = false;
    int result = SQLITE_OK;
    if (sqlite->failed || !gs_sqlite_merge_is_due(sqlite)) {
        return sqlite->failed ? GS_EIO : 0;
    }
    if (!gs_pending_is_merging(sqlite->pending)) {
        gs_pending_seal(sqlite->pending, sqlite->indexed);
    }
    int error = gs_sqlite_checkpoint_if_due(sqlite);
    if (error != 0) {
        return error;
    }
    error = gs_sqlite_write_behind(sqlite, write_step, &(struct step){entries_max, &done, &result});
    error = error == GS_ESTORE && gs_sqlite_error(result) == GS_ECORRUPT ? GS_ECORRUPT : error;
    if (error != 0) {
        gs_pending_rewind(sqlite->pending);
        gs_row_cache_clear(&sqlite->rows); /* it may have the numbers of rows that were rolled back */
    } else if (done) {
        sqlite->merged = gs_pending_sealed_at(sqlite->pending);
        gs_pending_end_merge(sqlite->pending);
    }
    return error;
}

void gs_sqlite_merge_all(struct gs_sqlite *sqlite) {
    int error = 0;
    sqlite->merge_to = sqlite->indexed;
    while (error == 0 && gs_sqlite_merge_is_due(sqlite)) {
        error = gs_sqlite_merge(sqlite, FINAL_STEP_ENTRIES);
    }
}

void gs_sqlite_reset_index(struct gs_sqlite *sqlite) {
    gs_pending_clear(sqlite->pending);
    gs_row_cache_clear(&sqlite->rows);
    sqlite->indexed_known = false;
    sqlite->indexed = sqlite->listed = sqlite->merged = sqlite->merge_to = 0;
}
