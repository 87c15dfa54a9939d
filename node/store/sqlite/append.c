#include "node/model/note_kinds.h"
#include "node/store/failpoint.h"
#include "node/store/sqlite/impl.h"
#include "node/store/sqlite/notes.h"

#include <errno.h>
#include <stdio.h>

enum { FEW_EVENTS = 32 /* a large batch of more events is ordinary load */ };

int gs_sqlite_wal_grew(void *context, sqlite3 *db, const char *name, int pages) {
    struct gs_sqlite *sqlite = context;
    (void)db;
    (void)name;
    sqlite->wal_pages = pages;
    sqlite->watches = 0;
    return SQLITE_OK;
}

/* From now on what is on disk is not known, so nothing more is written. Closing must not checkpoint either: a failed
 * fsync may have dropped pages of the WAL that this process still sees. The next open starts from what is there. */
static int fail_stop(struct gs_sqlite *sqlite) {
    sqlite->failed = true;
    (void)sqlite3_db_config(sqlite->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    return GS_EIO;
}

/* Errors after which it is certain that nothing was written, once the transaction is rolled back. While committing,
 * these are only the ones that come before the commit's last frame is written: running out of memory may come after.
 */
static bool is_harmless(int result, bool committing) {
    switch (result & 0xff) {
    case SQLITE_FULL:
    case SQLITE_BUSY:
        return true;
    case SQLITE_NOMEM:
    case SQLITE_LOCKED:
        return !committing;
    default:
        return false;
    }
}

bool gs_sqlite_is_full(int result) {
    int cause = errno; /* SQLite keeps it of some statements only, and knows the first of these alone */
    bool no_room = cause == ENOSPC || cause == EDQUOT;
    return (result & 0xff) == SQLITE_FULL ||
           ((result == SQLITE_IOERR_WRITE || result == SQLITE_IOERR_SHMSIZE) && no_room);
}

int gs_sqlite_undo(struct gs_sqlite *sqlite, int result, bool committing) {
    result = gs_sqlite_is_full(result) ? SQLITE_FULL : result;
    if (!sqlite3_get_autocommit(sqlite->db)) {
        (void)gs_sqlite_run(sqlite, GS_SQLITE_ROLLBACK); /* whether it worked is asked below */
    }
    bool rolled_back = sqlite3_get_autocommit(sqlite->db) != 0;
    (void)snprintf(sqlite->base.trouble, sizeof sqlite->base.trouble, "%s", sqlite3_errstr(result));
    return rolled_back && is_harmless(result, committing) ? GS_ESTORE : fail_stop(sqlite);
}

int gs_sqlite_end_write(struct gs_sqlite *sqlite, int result) {
    if (result != SQLITE_OK) {
        return gs_sqlite_undo(sqlite, result, false);
    }
    result = gs_sqlite_run(sqlite, GS_SQLITE_COMMIT);
    return result == SQLITE_OK ? 0 : gs_sqlite_undo(sqlite, result, true);
}

int gs_sqlite_settle(struct gs_sqlite *sqlite) {
    int result = sqlite3_wal_checkpoint_v2(sqlite->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL);
    bool is_full = gs_sqlite_is_full(result);
    if ((result & 0xff) == SQLITE_BUSY) {
        result = gs_sqlite_rewrite_wal(sqlite); /* somebody reads the database */
    }
    sqlite->unsettled = result != SQLITE_OK;
    return is_full ? SQLITE_OK : result;
}

/* Moves the WAL into the database. Without room the WAL just goes on growing; an error of the disk is final. */
int gs_sqlite_checkpoint_beyond(struct gs_sqlite *sqlite, int pages) {
    int result = SQLITE_OK;
    int logged = 0;
    int moved = 0;
    if (sqlite->unsettled) {
        result = gs_sqlite_settle(sqlite);
    } else if (sqlite->wal_pages > pages) {
        result = sqlite3_wal_checkpoint_v2(sqlite->db, NULL, SQLITE_CHECKPOINT_PASSIVE, &logged, &moved);
        result = gs_sqlite_is_full(result) ? SQLITE_FULL : result;
        sqlite->has_large_row = false;
    }
    sqlite->pinned_pages = result == SQLITE_OK ? logged - moved : 0;
    if (result != SQLITE_OK && !is_harmless(result, false)) {
        return fail_stop(sqlite);
    }
    if (sqlite->unsettled) {
        (void)snprintf(sqlite->base.trouble, sizeof sqlite->base.trouble,
                       "not enough disk space to recover the write-ahead log left by an earlier process");
        return GS_ESTORE;
    }
    return 0;
}

int gs_sqlite_checkpoint_if_due(struct gs_sqlite *sqlite) {
    return gs_sqlite_checkpoint_beyond(sqlite,
                                       sqlite->has_large_row ? GS_SQLITE_WAL_PAGES_OF_LARGE_ROWS : GS_SQLITE_WAL_PAGES);
}

int gs_sqlite_watch_idle(struct gs_store *store) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    const int error = gs_sqlite_watch(store);
    if (error == 0 && sqlite->has_removed_values && !sqlite->unsettled) {
        const int result = gs_sqlite_scrub(store);
        sqlite->has_removed_values = result != 0;
        return result == GS_EIO ? result : 0;
    }
    const bool is_due = error == 0 && !sqlite->unsettled && ++sqlite->watches == GS_SQLITE_IDLE_WATCHES;
    return is_due ? gs_sqlite_checkpoint_beyond(sqlite, GS_SQLITE_WAL_PAGES_WHEN_IDLE) : error;
}

static int insert_stored(struct gs_sqlite *sqlite, const struct gs_log_row *row) {
    uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
    gs_log_row_checksum(row, checksum);
    if (row->record.length >= GS_SQLITE_LARGE_ROW_BYTES && row->last_seq - row->first_seq < FEW_EVENTS) {
        sqlite->has_large_row = true;
    }
    sqlite3_stmt *statement = sqlite->statements[GS_SQLITE_INSERT];
    const int results[] = {
        sqlite3_bind_int64(statement, 1, (int64_t)row->position),
        sqlite3_bind_blob(statement, 2, row->origin.bytes, GS_ORIGIN_SIZE, SQLITE_STATIC),
        sqlite3_bind_int64(statement, 3, (int64_t)row->first_seq),
        sqlite3_bind_int64(statement, 4, (int64_t)row->last_seq),
        sqlite3_bind_blob(statement, 5, checksum, sizeof checksum, SQLITE_STATIC),
        sqlite3_bind_blob(statement, 6, row->record.bytes, (int)row->record.length, SQLITE_STATIC),
    };
    int result = SQLITE_OK;
    for (size_t i = 0; i < sizeof results / sizeof results[0] && result == SQLITE_OK; i++) {
        result = results[i];
    }
    return gs_sqlite_execute(statement, result);
}

int gs_sqlite_insert(struct gs_sqlite *sqlite, const struct gs_log_row *row) {
    struct gs_buffer room = {0};
    const struct gs_log_row stored = gs_sqlite_row_compress(row, &room);
    const int result = insert_stored(sqlite, &stored);
    gs_buffer_close(&room);
    return result;
}

int gs_sqlite_insert_link(struct gs_sqlite *sqlite, const struct gs_chain_link *link, uint64_t position) {
    const struct gs_log_row row = {
        .position = position,
        .origin = link->origin,
        .first_seq = link->first_seq,
        .last_seq = link->last_seq,
        .record = link->record,
    };
    return gs_sqlite_insert(sqlite, &row);
}

static int write_links(struct gs_sqlite *sqlite, uint32_t count, const struct gs_note_list *notes) {
    int result = gs_sqlite_run(sqlite, GS_SQLITE_BEGIN_WRITE);
    result = result == SQLITE_OK ? gs_sqlite_write_notes(sqlite->db, notes) : result;
    for (uint32_t i = 0; i < count && result == SQLITE_OK; i++) {
        result = gs_sqlite_insert_link(sqlite, &sqlite->chain.links[i], sqlite->next_position + i);
    }
    if (result != SQLITE_OK) {
        return gs_sqlite_undo(sqlite, result, false);
    }
    GS_FAILPOINT_IF(count > 0, "commit.before");
    result = gs_sqlite_run(sqlite, GS_SQLITE_COMMIT);
    GS_FAILPOINT_IF(count > 0, "commit.after");
    return result == SQLITE_OK ? 0 : gs_sqlite_undo(sqlite, result, true);
}

int gs_sqlite_append(struct gs_store *store, struct gs_slice records, uint32_t count) {
    return gs_sqlite_commit(store, records, count, &(struct gs_note_list){0});
}

int gs_sqlite_commit(struct gs_store *store, struct gs_slice records, uint32_t count,
                     const struct gs_note_list *notes) {
    struct gs_sqlite *sqlite = gs_sqlite_of(store);
    const bool has_records = count > 0 || notes->first == NULL;
    if (sqlite->failed || (store->damaged && has_records)) {
        return sqlite->failed ? GS_EIO : GS_ECORRUPT;
    }
    int error = has_records ? gs_chain_check(&sqlite->chain, records, count) : 0;
    if (error != 0) {
        return error;
    }
    error = gs_sqlite_checkpoint_if_due(sqlite);
    if (error == 0) {
        error = write_links(sqlite, count, notes);
    }
    if (error == 0) {
        error = gs_sqlite_watch(store);
    }
    for (const struct gs_note_change *at = notes->first; at != NULL && error == 0; at = at->next) {
        /* The core can remove erased data from a note after the erasure's own scrub. */
        sqlite->has_removed_values |= gs_note_kind_of(at->name)->erasure != GS_NOTE_WITHOUT_VALUES;
    }
    if (error == 0 && has_records) {
        sqlite->next_position += sqlite->chain.link_count;
        gs_chain_accept(&sqlite->chain);
        store->stored = sqlite->next_position - 1;
    }
    return error;
}
