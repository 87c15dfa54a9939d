/* Discards the history index, so that it is rebuilt from the log.
 *
 * If an aggregate's first events were removed, its oldest checkpointed state takes their place. That state may also
 * include retained events. Those are subtracted: each counts as one version, and names its origin's preceding event.
 * The table `aggregates` holds the intermediate results. */
#include "node/store/index/projection.h"
#include "node/store/sqlite/impl.h"

enum { SLICE_EVENTS = 4096 };

struct seeding {
    struct gs_sqlite *sqlite;
    sqlite3_stmt *find, *oldest, *put;
    struct gs_kept_state kept;
    struct gs_version_vector vector;
    struct gs_buffer encoded;
};

static int step(sqlite3_stmt *statement, struct gs_slice type, struct gs_slice id) {
    (void)sqlite3_reset(statement); /* repeats the error of the last step */
    int result = sqlite3_bind_text(statement, 1, (const char *)type.bytes, (int)type.length, SQLITE_TRANSIENT);
    if (result == SQLITE_OK) {
        result = sqlite3_bind_text(statement, 2, (const char *)id.bytes, (int)id.length, SQLITE_TRANSIENT);
    }
    return gs_sqlite_fetch(statement, result);
}

/* Reads the version and vector that remain of the oldest state. GS_ENOTFOUND if that state precedes `position`. */
static int read_rest(struct seeding *seeding, struct gs_slice type, struct gs_slice id, uint64_t position,
                     uint64_t *ret_version) {
    const struct gs_projection_sink sink = {.context = seeding->sqlite, .origin = gs_sqlite_number_origin};
    int error = step(seeding->oldest, type, id);
    if (error != 0 || (uint64_t)sqlite3_column_int64(seeding->oldest, 1) < position) {
        return error != 0 ? error : GS_ENOTFOUND;
    }
    gs_version_vector_close(&seeding->vector);
    error = step(seeding->find, type, id);
    if (error == 0) {
        struct gs_slice stored = gs_sqlite_bytes(seeding->find, 1);
        *ret_version = (uint64_t)sqlite3_column_int64(seeding->find, 0);
        return gs_version_vector_read(&stored, &seeding->vector);
    }
    error = error == GS_ENOTFOUND ? gs_sqlite_state_load(seeding->oldest, type, id, &seeding->kept) : error;
    *ret_version = seeding->kept.version;
    const struct gs_slice state = gs_slice_make(seeding->kept.state.bytes, seeding->kept.state.length);
    return error != 0 ? error : gs_projection_vector(&sink, state, &seeding->vector);
}

static int subtract(struct seeding *seeding, const struct gs_event_change *change, uint64_t position, uint32_t origin) {
    struct gs_version_vector *vector = &seeding->vector;
    uint64_t version = 0;
    uint32_t count = 0;
    int error = read_rest(seeding, change->aggregate_type, change->aggregate_id, position, &version);
    if (error != 0) {
        return error == GS_ENOTFOUND ? 0 : error;
    }
    for (uint32_t i = 0; i < vector->count; i++) {
        struct gs_version_pair pair = vector->pairs[i];
        pair.seq = pair.origin == origin && change->delta.previous < pair.seq ? change->delta.previous : pair.seq;
        vector->pairs[count] = pair;
        count += pair.seq > 0 ? 1 : 0;
    }
    vector->count = count;
    seeding->encoded.length = 0;
    gs_version_vector_write(vector, &seeding->encoded);
    (void)sqlite3_reset(seeding->put); /* repeats the error of the last step */
    if (sqlite3_bind_int64(seeding->put, 3, (int64_t)version - 1) != SQLITE_OK ||
        sqlite3_bind_blob64(seeding->put, 4, seeding->encoded.bytes, seeding->encoded.length, SQLITE_TRANSIENT) != 0) {
        return GS_ENOMEM;
    }
    error = step(seeding->put, change->aggregate_type, change->aggregate_id);
    return error == GS_ENOTFOUND ? 0 : error;
}

static int on_row(void *context, const struct gs_stored_row *row) {
    struct seeding *seeding = context;
    struct gs_record record;
    struct gs_batch_head head = {0};
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    uint32_t origin = 0;
    int error = row->intact ? gs_log_decode(row->record, &arena, &record, &head, &events) : GS_ECORRUPT;
    error = error != 0 ? error : gs_record_attach_sealed(&record, events, head.count);
    error = error != 0 ? error : gs_sqlite_number_origin(seeding->sqlite, &head.origin, &origin);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            const uint64_t floor = gs_base_floor(&seeding->sqlite->base.log_base, events[i].changes[j].aggregate_type);
            error = floor > 0 && row->position > floor ? subtract(seeding, &events[i].changes[j], row->position, origin)
                                                       : 0;
        }
    }
    gs_arena_close(&arena);
    return error;
}

static int seed(struct gs_sqlite *sqlite) {
    struct seeding seeding = {.sqlite = sqlite};
    sqlite3_stmt **const statements[] = {&seeding.find, &seeding.oldest, &seeding.put};
    static const char *const texts[] = {
        "SELECT version, vector FROM aggregates WHERE type = ?1 AND id = ?2",
        "SELECT version, position, updated, hash, state FROM aggregate_states WHERE type = ?1 AND id = ?2 "
        "ORDER BY version LIMIT 1",
        "INSERT INTO aggregates (type, id, version, vector) VALUES (?1, ?2, max(?3, 0), ?4) "
        "ON CONFLICT DO UPDATE SET version = max(?3, 0), vector = ?4"};
    uint64_t last = 0;
    int error = 0;
    for (int i = 0; error == 0 && i < 3; i++) {
        error = sqlite3_prepare_v2(sqlite->db, texts[i], -1, statements[i], NULL) == SQLITE_OK ? 0 : GS_EIO;
    }
    error = error != 0 ? error : gs_sqlite_inspect(&sqlite->base, 0, UINT32_MAX, on_row, &seeding, &last);
    for (int i = 0; i < 3; i++) {
        (void)sqlite3_finalize(*statements[i]); /* repeats the error of the last step */
    }
    gs_buffer_close(&seeding.kept.state);
    gs_buffer_close(&seeding.encoded);
    gs_version_vector_close(&seeding.vector);
    return error;
}

#define INDEX_SCHEMA \
    "sqlite_schema WHERE tbl_name IN ('aggregate_events', 'event_versions', 'aggregates', 'origins', 'index_merged')"

static int append_sql(void *out, int count, char **values, char **names) {
    (void)count;
    (void)names;
    gs_buffer_printf(out, "%s;", values[0] != NULL ? values[0] : "");
    return 0;
}

/* SQLite can neither empty nor drop a table that has a damaged page. The tables are therefore taken out of the schema
 * and created again. Their pages stay unused in the file, and backups omit them. */
static int replace_tables(sqlite3 *db) {
    struct gs_buffer sql = {0};
    (void)sqlite3_exec(db, "ROLLBACK", NULL, NULL, NULL); /* a transaction that has met damage cannot write */
    gs_buffer_text(&sql, "PRAGMA writable_schema = ON; DELETE FROM " INDEX_SCHEMA "; PRAGMA writable_schema = RESET;");
    int result = sqlite3_exec(db, "BEGIN IMMEDIATE; SELECT sql FROM " INDEX_SCHEMA, append_sql, &sql, NULL);
    gs_buffer_byte(&sql, 0);
    (void)sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 0, NULL); /* a failure shows at the DELETE */
    result = result == SQLITE_OK ? sqlite3_exec(db, (const char *)sql.bytes, NULL, NULL, NULL) : result;
    (void)sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
    gs_buffer_close(&sql);
    return result;
}

static int clear(struct gs_sqlite *sqlite, const void *context) {
    (void)context;
    int result = sqlite3_exec(sqlite->db,
                              "DELETE FROM aggregate_events; DELETE FROM event_versions; DELETE FROM aggregates; "
                              "DELETE FROM origins; DELETE FROM index_merged",
                              NULL, NULL, NULL);
    result = gs_sqlite_error(result) == GS_ECORRUPT ? replace_tables(sqlite->db) : result;
    /* SQLITE_FULL rolls back without stopping the engine. */
    return result != SQLITE_OK || sqlite->base.log_base.position == 0 || seed(sqlite) == 0 ? result : SQLITE_FULL;
}

int gs_sqlite_forget_index(struct gs_store *store) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    bool more = false;
    int error = gs_sqlite_write_behind(sqlite, clear, NULL);
    if (error != 0) {
        return error;
    }
    /* Readers assume that the index reaches the base, so the records that remain before it are indexed now. */
    gs_sqlite_reset_index(sqlite);
    sqlite->indexed_known = true;
    store->projected = 0;
    while (error == 0 && sqlite->indexed < store->log_base.position) {
        error = gs_sqlite_project(store, SLICE_EVENTS, &more);
    }
    gs_sqlite_merge_all(sqlite);
    return error;
}
