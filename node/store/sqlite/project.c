/* The index over the log, written behind: sql/sqlite/0002_history.sql.
 *
 * A slice is not part of the append's transaction. It writes the version lists of its records, which are in log order,
 * and adds the entries of their aggregates to the pending index, which merge.c moves into the database. A slice is not
 * synced: it can be rebuilt, and whatever is appended after it is synced with it, as the WAL is one file.
 *
 * After a crash, opening the store restores the pending index from the records that already have version lists. */
#include "node/base/system/job_health.h"
#include "node/store/failpoint.h"
#include "node/store/index/projection.h"
#include "node/store/reason.h"
#include "node/store/sqlite/impl.h"

#include <sodium.h>
#include <string.h>

enum {
    MERGE_SPEED = 2,      /* entries merged for each one indexed, so a merge ends before the next generation is full */
    EVENT_BYTES = 2048,   /* for each event that a slice may have, so that large events delay no commit for long */
    RESTORE_EVENTS = 1024 /* in one slice */
};

/* Errors of this file travel as SQLite's, so that the end of the slice can tell a full disk from a broken one. */
struct slice {
    struct gs_sqlite *sqlite;
    int result;             /* SQLITE_OK, or the first error */
    uint64_t position;      /* of the record that is indexed */
    gs_origin origin;       /* found last … */
    uint32_t origin_number; /* … 0: none */
    size_t bytes;           /* of the records so far */
};

static int fail(struct slice *slice, int result) {
    if (result == SQLITE_OK) {
        return 0;
    }
    slice->result = result;
    return gs_sqlite_error(result);
}

static int store(void *context, uint64_t handle, uint64_t version, const struct gs_version_vector *vector) {
    struct slice *slice = context;
    (void)version; /* it is that of the last entry */
    return gs_pending_set_vector(slice->sqlite->pending, handle, vector);
}

static int add_origin(struct slice *slice, const gs_origin *origin, uint32_t *ret_number) {
    sqlite3_stmt *add = slice->sqlite->statements[GS_SQLITE_ORIGIN_ADD];
    const int result = gs_sqlite_execute(add, sqlite3_bind_blob(add, 1, origin->bytes, GS_ORIGIN_SIZE, SQLITE_STATIC));
    *ret_number = (uint32_t)sqlite3_last_insert_rowid(slice->sqlite->db);
    return fail(slice, result);
}

static int find_origin(void *context, const gs_origin *origin, uint32_t *ret_number) {
    struct slice *slice = context;
    sqlite3_stmt *find = slice->sqlite->statements[GS_SQLITE_ORIGIN_FIND];
    if (slice->origin_number > 0 && gs_origin_equal(&slice->origin, origin)) {
        *ret_number = slice->origin_number;
        return 0;
    }
    const int result =
        gs_sqlite_advance(find, sqlite3_bind_blob(find, 1, origin->bytes, GS_ORIGIN_SIZE, SQLITE_STATIC));
    int64_t number = result == SQLITE_ROW ? sqlite3_column_int64(find, 0) : 0;
    gs_sqlite_release(find);
    slice->origin = *origin;
    slice->origin_number = (uint32_t)number;
    if (result == SQLITE_DONE) {
        return add_origin(slice, origin, ret_number);
    }
    *ret_number = (uint32_t)number;
    return fail(slice, result == SQLITE_ROW ? SQLITE_OK : result);
}

int gs_sqlite_number_origin(void *sqlite, const gs_origin *origin, uint32_t *ret_number) {
    return find_origin(&(struct slice){.sqlite = sqlite}, origin, ret_number);
}

/* An aggregate without a row has had no event since the log's base: what it was there says a state that was kept before
 * this record, if it was there at all. A snapshot of many aggregates thus makes no rows but for those that change. */
static int load_from_state(struct slice *slice, struct gs_slice type, struct gs_slice id, uint64_t *ret_version,
                           struct gs_version_vector *ret_vector) {
    sqlite3_stmt *find = slice->sqlite->statements[GS_SQLITE_STATE_BEFORE];
    const struct gs_projection_sink sink = {.context = slice, .origin = find_origin};
    struct gs_kept_state kept = {0};
    const int result = gs_sqlite_advance(find, gs_sqlite_bind_key(find, type, id, slice->position));
    int error = result == SQLITE_ROW    ? gs_sqlite_state_load(find, type, id, &kept)
                : result == SQLITE_DONE ? 0
                                        : fail(slice, result);
    gs_sqlite_release(find);
    if (error == 0 && result == SQLITE_ROW) {
        error = gs_projection_vector(&sink, gs_slice_make(kept.state.bytes, kept.state.length), ret_vector);
        *ret_version = kept.version;
    }
    gs_buffer_close(&kept.state);
    return error;
}

static int load_row(struct slice *slice, struct gs_slice type, struct gs_slice id, uint64_t handle,
                    uint64_t *ret_version, struct gs_version_vector *ret_vector) {
    sqlite3_stmt *find = slice->sqlite->statements[GS_SQLITE_AGGREGATE_FIND];
    int result = gs_sqlite_advance(find, gs_sqlite_bind_names(find, type, id));
    int error = 0;
    if (result == SQLITE_ROW) {
        struct gs_slice vector = gs_sqlite_bytes(find, 2);
        gs_pending_set_number(slice->sqlite->pending, handle, (uint64_t)sqlite3_column_int64(find, 0));
        *ret_version = (uint64_t)sqlite3_column_int64(find, 1);
        error = gs_version_vector_read(&vector, ret_vector);
        result = SQLITE_OK;
    }
    gs_sqlite_release(find);
    if (result == SQLITE_DONE) {
        return slice->sqlite->base.log_base.position > 0 ? load_from_state(slice, type, id, ret_version, ret_vector)
                                                         : 0;
    }
    return error != 0 ? error : fail(slice, result);
}

static int load(void *context, struct gs_slice type, struct gs_slice id, uint64_t *ret_handle, uint64_t *ret_version,
                struct gs_version_vector *ret_vector) {
    struct slice *slice = context;
    struct gs_pending_row row;
    gs_pending_touch(slice->sqlite->pending, type, id, ret_handle, &row);
    if (row.version == 0 && gs_row_cache_get(&slice->sqlite->rows, type, id, &row)) {
        gs_pending_set_number(slice->sqlite->pending, *ret_handle, row.number);
    }
    if (row.version == 0) {
        return load_row(slice, type, id, *ret_handle, ret_version, ret_vector);
    }
    *ret_version = row.version;
    return gs_version_vector_read(&row.vector, ret_vector);
}

static int add_event(void *context, uint64_t handle, const struct gs_history_entry *entry) {
    struct slice *slice = context;
    gs_pending_add(slice->sqlite->pending, handle, entry);
    return 0;
}

static int add_versions(void *context, uint64_t position, struct gs_slice list) {
    struct slice *slice = context;
    sqlite3_stmt *add = slice->sqlite->statements[GS_SQLITE_VERSIONS_ADD];
    if (position <= slice->sqlite->listed) {
        return 0;
    }
    int result = sqlite3_bind_int64(add, 1, (int64_t)position);
    if (result == SQLITE_OK) {
        result = list.length > 0 ? sqlite3_bind_blob(add, 2, list.bytes, (int)list.length, SQLITE_STATIC)
                                 : sqlite3_bind_zeroblob(add, 2, 0);
    }
    return fail(slice, gs_sqlite_execute(add, result));
}

static int load_positions(struct gs_sqlite *sqlite) {
    sqlite3_stmt *positions = sqlite->statements[GS_SQLITE_INDEXED];
    int result = sqlite3_step(positions);
    if (result == SQLITE_ROW) {
        const uint64_t merged = (uint64_t)sqlite3_column_int64(positions, 1);
        sqlite->listed = (uint64_t)sqlite3_column_int64(positions, 0);
        sqlite->indexed = sqlite->merged = merged < sqlite->listed ? merged : sqlite->listed;
        sqlite->indexed_known = true;
    }
    gs_sqlite_release(positions);
    sqlite->base.stored = sqlite->next_position - 1;
    sqlite->base.projected = sqlite->indexed;
    return result == SQLITE_ROW ? 0 : gs_sqlite_error(result);
}

/* The list is borrowed from the statement, which the caller releases. */
static int find_earlier_list(struct slice *slice, struct gs_slice *ret_list) {
    sqlite3_stmt *find = slice->sqlite->statements[GS_SQLITE_VERSIONS_FIND];
    const int result = gs_sqlite_advance(find, sqlite3_bind_int64(find, 1, (int64_t)slice->position));
    if (result == SQLITE_ROW) {
        *ret_list = gs_sqlite_bytes(find, 0);
    }
    return result == SQLITE_ROW || result == SQLITE_DONE ? 0 : fail(slice, result);
}

static int project_row(struct slice *slice, struct gs_projection *projection, uint64_t position) {
    sqlite3_stmt *row = slice->sqlite->statements[GS_SQLITE_ROW];
    struct gs_log_row loaded;
    slice->position = position;
    const int result = gs_sqlite_advance(row, sqlite3_bind_int64(row, 1, (int64_t)position));
    int error = 0;
    if (result == SQLITE_ROW) {
        struct gs_buffer room = {0};
        error = gs_sqlite_row_load(row, &room, &loaded);
        slice->bytes += error == 0 ? loaded.record.length : 0;
        if (error == 0 && position <= slice->sqlite->listed) {
            error = find_earlier_list(slice, &projection->earlier_list);
        }
        error = error != 0 ? error : gs_projection_record(projection, position, loaded.record);
        gs_buffer_close(&room);
        projection->earlier_list = (struct gs_slice){0};
        gs_sqlite_release(slice->sqlite->statements[GS_SQLITE_VERSIONS_FIND]);
    } else if (result != SQLITE_DONE || position > slice->sqlite->base.log_base.position) {
        error = result == SQLITE_DONE ? GS_ECORRUPT : fail(slice, result);
    }
    gs_sqlite_release(row);
    return error;
}

/* A slice either restores or indexes new records. New entries are in the pending index before their lists are
 * committed, so from then on a reader's snapshot alone limits what the reader sees. */
static int project_rows(struct slice *slice, struct gs_projection *projection, uint32_t events_max) {
    struct gs_sqlite *sqlite = slice->sqlite;
    const bool restores = sqlite->indexed < sqlite->listed;
    uint64_t position = sqlite->indexed;
    int error = 0;
    if (!restores) {
        gs_pending_set_complete(sqlite->pending, UINT64_MAX);
    }
    while (error == 0 && position + 1 < sqlite->next_position && (!restores || position < sqlite->listed) &&
           projection->events < events_max && slice->bytes / EVENT_BYTES < events_max &&
           (position == sqlite->indexed || !gs_pending_is_full(sqlite->pending))) {
        error = project_row(slice, projection, ++position);
    }
    if (error == 0) {
        error = gs_projection_finish(projection);
    }
    if (error == 0) {
        GS_FAILPOINT("project.commit");
        error = fail(slice, gs_sqlite_run(sqlite, GS_SQLITE_COMMIT));
    }
    if (error == 0) {
        sqlite->indexed = position;
        sqlite->base.projected = position;
    }
    if (error == 0 && restores) {
        gs_pending_set_complete(sqlite->pending, position);
    }
    return error;
}

int gs_sqlite_sync_lazily(struct gs_sqlite *sqlite, bool lazily) {
    const char *pragma = lazily ? "PRAGMA synchronous = NORMAL" : "PRAGMA synchronous = FULL";
    return sqlite3_exec(sqlite->db, pragma, NULL, NULL, NULL);
}

static int index_slice(struct gs_sqlite *sqlite, uint32_t events_max, uint32_t *ret_events) {
    struct slice slice = {.sqlite = sqlite, .result = SQLITE_OK};
    struct gs_projection projection = {.sink = {.context = &slice,
                                                .load = load,
                                                .store = store,
                                                .origin = find_origin,
                                                .event = add_event,
                                                .versions = add_versions},
                                       .base = &sqlite->base.log_base};
    randombytes_buf(projection.aggregates.secret, sizeof projection.aggregates.secret);
    int error = fail(&slice, gs_sqlite_sync_lazily(sqlite, true));
    if (error == 0) {
        error = fail(&slice, gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE));
    }
    if (error == 0) {
        error = project_rows(&slice, &projection, events_max);
    }
    *ret_events = projection.events;
    gs_pending_end_slice(sqlite->pending, sqlite->indexed);
    gs_projection_reset(&projection);
    if (error != 0) {
        int undone = gs_sqlite_undo(sqlite, gs_sqlite_spare_index(sqlite, slice.result), false);
        error = undone == GS_EIO ? GS_EIO : error;
    }
    /* Whatever happened, an append must be synced. */
    if (gs_sqlite_sync_lazily(sqlite, false) != SQLITE_OK) {
        error = gs_sqlite_undo(sqlite, SQLITE_IOERR, false);
    }
    return error;
}

/* A call that finds nothing to do means that the store is idle, which is the time to merge. */
int gs_sqlite_project(struct gs_store *store, uint32_t events_max, bool *ret_more) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    uint32_t events = events_max;
    int error = sqlite->failed ? GS_EIO : sqlite->indexed_known ? 0 : load_positions(sqlite);
    if (error == 0 && sqlite->indexed + 1 >= sqlite->next_position) {
        sqlite->merge_to = gs_sqlite_merge_is_due(sqlite) ? sqlite->merge_to : sqlite->indexed;
    } else if (error == 0 && !gs_pending_is_full(sqlite->pending)) {
        error = index_slice(sqlite, events_max, &events);
    }
    error = error == 0 ? gs_sqlite_merge(sqlite, (uint64_t)events * MERGE_SPEED) : error;
    /* Damage has its own health condition. */
    gs_job_health_report(GS_JOB_ID_HISTORY_INDEX, error != GS_ECORRUPT ? error : 0,
                         gs_store_reason(store, error == GS_EBUSY ? GS_ESTORE : error));
    *ret_more = error == 0 && (sqlite->indexed + 1 < sqlite->next_position || gs_sqlite_merge_is_due(sqlite));
    return error;
}

void gs_sqlite_restore_index(struct gs_sqlite *sqlite) {
    bool more = false;
    int error = load_positions(sqlite);
    while (error == 0 && sqlite->indexed < sqlite->listed && sqlite->indexed + 1 < sqlite->next_position) {
        error = gs_sqlite_project(&sqlite->base, RESTORE_EVENTS, &more);
    }
}
