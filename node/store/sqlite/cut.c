#include "node/store/index/rewind.h"
#include "node/store/sqlite/impl.h"

#include <inttypes.h>
#include <stdio.h>

/* What was made of the log goes with its end: versions and vector clocks are counted from its beginning. */
static int forget_after(struct gs_sqlite *sqlite, uint64_t after) {
    sqlite3_stmt *statement = NULL;
    int result = sqlite3_prepare_v2(sqlite->db, "DELETE FROM delta_log WHERE position > ?1", -1, &statement, NULL);
    if (result == SQLITE_OK) {
        result = sqlite3_bind_int64(statement, 1, (int64_t)after);
    }
    result = gs_sqlite_execute_once(statement, result);
    return result != SQLITE_OK
               ? result
               : sqlite3_exec(sqlite->db,
                              "DELETE FROM aggregate_events; DELETE FROM event_versions; DELETE FROM aggregates; "
                              "DELETE FROM origins; DELETE FROM checkpoints; DELETE FROM kept_entries; "
                              "DELETE FROM aggregate_states; DELETE FROM index_merged",
                              NULL, NULL, NULL);
}

/* 0 or why the records do not continue what is left; `ret_result` is SQLite's. */
static int append_kept(struct gs_sqlite *sqlite, struct gs_slice kept, uint32_t count, int *ret_result) {
    gs_vector_close(&sqlite->chain.heads);
    int error = gs_sqlite_load_heads(sqlite);
    if (error == 0 && count > 0) {
        error = gs_chain_check(&sqlite->chain, kept, count);
    }
    for (uint32_t i = 0; error == 0 && i < count && *ret_result == SQLITE_OK; i++) {
        *ret_result = gs_sqlite_insert_link(sqlite, &sqlite->chain.links[i], sqlite->next_position + i);
    }
    return error;
}

int gs_sqlite_clear(struct gs_store *store) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    if (sqlite->failed) {
        return GS_EIO;
    }
    sqlite->failed = true; /* what follows leaves nothing in memory that fits it */
    int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    if (result == SQLITE_OK) {
        result = forget_after(sqlite, 0);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_exec(sqlite->db, "DELETE FROM log_base", NULL, NULL, NULL);
    }
    return gs_sqlite_end_write(sqlite, result);
}

/* Runs a statement with the aggregate's type, id, version and, if it takes one, vector. */
static int run_on(sqlite3_stmt *statement, const struct gs_rewound_aggregate *aggregate) {
    int result = gs_sqlite_bind_key(statement, aggregate->type, aggregate->id, aggregate->version);
    if (result == SQLITE_OK && sqlite3_bind_parameter_count(statement) == 4) {
        result = sqlite3_bind_blob64(statement, 4, aggregate->vector.bytes, aggregate->vector.length, SQLITE_STATIC);
    }
    return gs_sqlite_execute(statement, result);
}

static int rewind_index(struct gs_sqlite *sqlite, const struct gs_rewind *rewind) {
    static const char *const texts[] = {"DELETE FROM aggregate_events WHERE version > ?3 AND aggregate = (SELECT "
                                        "number FROM aggregates WHERE type = ?1 "
                                        "AND id = ?2)",
                                        "UPDATE aggregates SET version = ?3, vector = ?4 WHERE type = ?1 AND id = ?2",
                                        "DELETE FROM aggregates WHERE type = ?1 AND id = ?2 AND ?3 = 0"};
    int result = SQLITE_OK;
    for (size_t i = 0; result == SQLITE_OK && i < sizeof texts / sizeof texts[0]; i++) {
        sqlite3_stmt *statement = NULL;
        result = sqlite3_prepare_v2(sqlite->db, texts[i], -1, &statement, NULL);
        for (const struct gs_rewound_aggregate *at = rewind->aggregates; result == SQLITE_OK && at != NULL;
             at = at->next) {
            result = run_on(statement, at);
        }
        (void)sqlite3_finalize(statement); /* repeats the error of the step */
    }
    char sql[256];
    (void)snprintf(sql, sizeof sql,
                   "DELETE FROM delta_log WHERE position > %" PRIu64
                   "; DELETE FROM event_versions WHERE position > %" PRIu64
                   "; UPDATE index_merged SET position = %" PRIu64,
                   rewind->after, rewind->after, rewind->after);
    return result == SQLITE_OK ? sqlite3_exec(sqlite->db, sql, NULL, NULL, NULL) : result;
}

static int rewind_checkpoint(struct gs_sqlite *sqlite, const struct gs_keep *keep) {
    char sql[256];
    (void)snprintf(sql, sizeof sql, GS_REWIND_CHECKPOINT_SQL, keep->position, keep->journals[GS_KEEP_IDEMPOTENCY].last,
                   keep->journals[GS_KEEP_LEDGER].last);
    const int result = sqlite3_exec(sqlite->db, sql, NULL, NULL, NULL);
    return result == SQLITE_OK ? gs_sqlite_write_keep(sqlite, keep, true) : result;
}

static int replace_end(struct gs_sqlite *sqlite, const struct gs_rewind *rewind, bool forgets_all) {
    int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    if (result == SQLITE_OK) {
        result = forgets_all ? forget_after(sqlite, rewind->after) : rewind_index(sqlite, rewind);
    }
    if (result == SQLITE_OK && rewind->checkpoint != NULL) {
        result = rewind_checkpoint(sqlite, rewind->checkpoint);
    }
    int error = result == SQLITE_OK ? append_kept(sqlite, rewind->kept, rewind->count, &result) : 0;
    if (result != SQLITE_OK || error != 0) {
        int undone = gs_sqlite_undo(sqlite, result != SQLITE_OK ? result : SQLITE_FULL, false);
        sqlite->failed = true; /* the heads in memory are those of a log that is not */
        return undone == GS_EIO || error == 0 ? undone : error;
    }
    result = gs_sqlite_run(sqlite, GS_SQLITE_COMMIT);
    if (result != SQLITE_OK) {
        return gs_sqlite_undo(sqlite, result, true);
    }
    if (rewind->count > 0) {
        gs_chain_accept(&sqlite->chain);
    }
    sqlite->next_position = rewind->after + rewind->count + 1;
    gs_sqlite_reset_index(sqlite);
    sqlite->base.stored = rewind->after + rewind->count;
    sqlite->base.projected = forgets_all ? 0 : rewind->after;
    return 0;
}

int gs_sqlite_cut(struct gs_store *store, uint64_t after, struct gs_slice kept, uint32_t count) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    if (sqlite->failed) {
        return GS_EIO;
    }
    if (store->log_base.position > 0 || after >= sqlite->next_position) {
        return GS_EINVAL;
    }
    return replace_end(sqlite, &(struct gs_rewind){.after = after, .kept = kept, .count = count}, true);
}

int gs_sqlite_rewind(struct gs_store *store, const struct gs_rewind *rewind) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    if (rewind->after < store->log_base.position || rewind->after >= sqlite->next_position) {
        return GS_EINVAL;
    }
    gs_sqlite_merge_all(sqlite);
    if (sqlite->failed || sqlite->merged + 1 < sqlite->next_position) {
        return sqlite->failed ? GS_EIO : GS_ESTORE;
    }
    return replace_end(sqlite, rewind, false);
}
