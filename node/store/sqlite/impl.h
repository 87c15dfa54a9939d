/* The SQLite engine: what its files share. Private to them.
 *
 * One connection reads, writes and checkpoints: SQLite before 3.51.3 may lose commits when one connection checkpoints
 * while another one resets the WAL (sqlite.org/wal.html#walresetbug). Checkpoints are ours rather than automatic: the
 * automatic ones ignore errors of fsync, after which Linux drops the pages that were not written. */
#ifndef GS_NODE_STORE_SQLITE_IMPL_H
#define GS_NODE_STORE_SQLITE_IMPL_H

#include "node/store/history.h"
#include "node/store/index/row_cache.h"
#include "node/store/log/chain.h"
#include "node/store/log/row.h"
#include "node/store/sqlite/values.h"
#include "node/store/store.h"

#include <sqlite3.h>

enum {
    GS_SQLITE_WAL_PAGES = 2000, /* checkpoint before the next append when the WAL is longer */
    /* A row of this size shares no page with later commits, so a long WAL saves nothing, and only delays them. */
    GS_SQLITE_LARGE_ROW_BYTES = 192 * 1024,
    GS_SQLITE_WAL_PAGES_OF_LARGE_ROWS = 256,
    GS_SQLITE_WAL_PAGES_WHEN_IDLE = 64,
    GS_SQLITE_IDLE_WATCHES = 6, /* after so many calls of gs_store_methods.watch without a commit, the store is idle */
    GS_SQLITE_WAL_BYTES_KEPT = 64 * 1024 * 1024 /* a WAL that grew past it is cut when it is reset */
};

/* Selects the position of the last version list, and the position up to which the index is merged. Records that
 * retention has removed had been indexed and merged. */
#define GS_SQLITE_BASE_POSITION "(SELECT coalesce(max(position), 0) FROM log_base)"
#define GS_SQLITE_LISTED_POSITION \
    "max((SELECT coalesce(max(position), 0) FROM event_versions), " GS_SQLITE_BASE_POSITION ")"
#define GS_SQLITE_INDEX_POSITIONS       \
    "SELECT " GS_SQLITE_LISTED_POSITION \
    ", max((SELECT coalesce(max(position), 0) FROM index_merged), " GS_SQLITE_BASE_POSITION ")"

enum gs_sqlite_statement {
    GS_SQLITE_BEGIN_WRITE,
    GS_SQLITE_BEGIN_READ,
    GS_SQLITE_COMMIT,
    GS_SQLITE_ROLLBACK,
    GS_SQLITE_INSERT,        /* position, origin, first_seq, last_seq, checksum, record */
    GS_SQLITE_REPLAY,        /* rows in log order */
    GS_SQLITE_ROW,           /* the row at ?1 */
    GS_SQLITE_FIND,          /* position, last_seq of the first row of origin ?1 that ends after ?2 */
    GS_SQLITE_EVENT,         /* that row itself */
    GS_SQLITE_LAST,          /* the last row of origin ?1 */
    GS_SQLITE_NEXT_ORIGIN,   /* the least origin greater than ?1 */
    GS_SQLITE_LAST_POSITION, /* 0 when the log is empty */
    GS_SQLITE_INDEXED,       /* GS_SQLITE_INDEX_POSITIONS */
    GS_SQLITE_MERGED_SET,
    GS_SQLITE_VERSIONS_FIND,
    GS_SQLITE_AGGREGATE_FIND,
    GS_SQLITE_AGGREGATE_ADD,
    GS_SQLITE_AGGREGATE_SET,
    GS_SQLITE_ORIGIN_FIND,
    GS_SQLITE_ORIGIN_ADD,
    GS_SQLITE_EVENT_ADD,
    GS_SQLITE_EVENTS_ADD, /* 32 rows */
    GS_SQLITE_VERSIONS_ADD,
    GS_SQLITE_STATE_ADD,
    GS_SQLITE_STATE_BEFORE,
    GS_SQLITE_STATE_VERSIONS,
    GS_SQLITE_STATE_UPDATE,
    GS_SQLITE_MARKS_UPDATE,
    GS_SQLITE_BODY_ADD,
    GS_SQLITE_BODY_FIND,
    GS_SQLITE_STATE_DROP,
    GS_SQLITE_PIECE_ADD, /* one that is there is written only if it is damaged */
    GS_SQLITE_PIECE_USE,
    GS_SQLITE_PIECES_HOLD,
    GS_SQLITE_PIECE_LOOSE,
    GS_SQLITE_PIECES_SWEEP,
    GS_SQLITE_CHECKPOINT_SET,
    GS_SQLITE_ENTRIES_ADD,
    GS_SQLITE_ENTRIES_DROP,
    GS_SQLITE_AGGREGATE_VERSION,
    GS_SQLITE_EVENT_AFTER, /* the first version of aggregate ?1 that a record after position ?2 made */
    GS_SQLITE_EVENTS_DROP,
    GS_SQLITE_STATE_FROM,  /* the version of the oldest kept state that has version ?3 */
    GS_SQLITE_STATE_SINCE, /* the position of the oldest kept state from position ?3 on */
    GS_SQLITE_STATES_DROP,
    GS_SQLITE_RECORD_DROP,
    GS_SQLITE_VERSIONS_DROP
};
enum { GS_SQLITE_STATEMENT_COUNT = GS_SQLITE_VERSIONS_DROP + 1 };

struct gs_file_identity {
    uint64_t device, inode;
};

struct gs_sqlite {
    struct gs_store base;
    int lock_fd;
    sqlite3 *db;
    sqlite3_stmt *statements[GS_SQLITE_STATEMENT_COUNT];
    struct gs_chain chain;
    uint64_t next_position;
    /* Positions of the history index; they are 0 until `indexed_known`. Only a crash leaves `indexed` below `listed`.
     */
    uint64_t merged;   /* the tables aggregates and aggregate_events are complete up to here */
    uint64_t indexed;  /* `pending` has the entries from there up to here */
    uint64_t listed;   /* the table event_versions ended here when the positions were read */
    uint64_t merge_to; /* a merge up to here is due, even if the pending index is not full */
    bool indexed_known;
    struct gs_pending *pending; /* held */
    struct gs_row_cache rows;
    uint64_t merging_number; /* of the aggregate whose entries are being merged */
    int wal_pages;           /* in the WAL after the last commit */
    uint64_t watches;        /* since the last commit */
    bool has_removed_values; /* the files may still contain old values of a note, so a scrub is due */
    bool has_large_row;      /* in the WAL: a large event or state */
    int pinned_pages;        /* that readers kept the last gs_sqlite_checkpoint_beyond from moving */
    struct gs_file_identity database, wal;
    bool unsettled; /* see gs_sqlite_settle */
    bool failed;    /* what is on disk is not known: nothing is written any more */
};

/* The engine of `store`. */
struct gs_sqlite *gs_sqlite_of(struct gs_store *store);

/* sqlite/row.c */
/* The row on which `statement` stands, if its checksum matches; its record lives until the statement moves or `room`
 * changes. A compressed record is expanded into `room`, which the caller closes. GS_ECORRUPT. */
int gs_sqlite_row_load(sqlite3_stmt *statement, struct gs_buffer *room, struct gs_log_row *ret_row);
/* Returns the row as it is stored, which its checksum covers. A record of large events is compressed into `room`, which
 * the caller closes. */
struct gs_log_row gs_sqlite_row_compress(const struct gs_log_row *row, struct gs_buffer *room);

/* sqlite/migrate.c: refuses databases that are not ours (GS_EINVAL) or newer (GS_EVERSION), then brings the schema up
 * to date. GS_EIO, GS_ECORRUPT, GS_EBUSY. */
int gs_sqlite_check_schema(sqlite3 *db, const char *path, struct gs_problem *problem);
int gs_sqlite_migrate(sqlite3 *db, const char *path, struct gs_problem *problem);

/* sqlite/statement.c */
int gs_sqlite_prepare(struct gs_sqlite *sqlite);
/* Runs a statement that yields no rows. SQLITE_OK or an SQLite error. */
int gs_sqlite_run(struct gs_sqlite *sqlite, enum gs_sqlite_statement statement);
/* What an SQLite error at a read or at open is to a caller: GS_ECORRUPT, GS_EBUSY, GS_ENOMEM or GS_EIO. */
int gs_sqlite_error(int result);
/* Steps like gs_sqlite_advance. Returns 0 on a row, GS_ENOTFOUND, or an error of gs_sqlite_error. */
int gs_sqlite_fetch(sqlite3_stmt *statement, int bound);
/* For a failed change of the history index: the result with which to call gs_sqlite_undo. Damaged pages of the index
 * set `met_damage` and do not stop the engine, because the node rebuilds the index. */
int gs_sqlite_spare_index(struct gs_sqlite *sqlite, int result);
/* Like gs_sqlite_error, with what the connection says about it. */
int gs_sqlite_problem(struct gs_problem *problem, sqlite3 *db, const char *path, int result);

/* Whether there is no room: a full disk, or a quota that is used up. At once, while errno is that of the failure.
 */
bool gs_sqlite_is_full(int result);

/* sqlite/files.c */
/* Remembers which files are open. GS_EIO. */
int gs_sqlite_know_files(struct gs_sqlite *sqlite);
/* Whether they still are what their names lead to: if not, a process that is killed leaves nothing of what it stored
 * since. 0, or GS_EIO, which is final: `trouble` says what is gone; what the WAL held is saved into the database. */
int gs_sqlite_watch(struct gs_store *store);
/* Implements gs_store_methods.watch. Once the store is idle, it also moves the WAL into the database, so that no commit
 * or erasure has to wait for that later. */
int gs_sqlite_watch_idle(struct gs_store *store);
/* Writes the WAL's bytes in their own places and syncs them: whatever became of an earlier fsync, they are on the disk
 * then. Readers may go on. SQLITE_OK or an SQLite error. */
int gs_sqlite_rewrite_wal(struct gs_sqlite *sqlite);

/* sqlite/wal_buffer.c: returns the name of the VFS for the writing connection, or NULL for the default one. */
const char *gs_sqlite_buffering_vfs(void);

/* sqlite/append.c */
int gs_sqlite_append(struct gs_store *store, struct gs_slice records, uint32_t count);
/* One row of the log, inside of a transaction. SQLITE_OK or an SQLite error. */
int gs_sqlite_insert(struct gs_sqlite *sqlite, const struct gs_log_row *row);
int gs_sqlite_insert_link(struct gs_sqlite *sqlite, const struct gs_chain_link *link, uint64_t position);
/* An earlier process may have ended after an fsync of the WAL that failed: then what is read from it is not on disk.
 * So at open all of the WAL is written to the database, and that fsynced. Where there is no room for that
 * the log can be read, but nothing is appended until there is. SQLITE_OK (also without room) or an SQLite error. */
int gs_sqlite_settle(struct gs_sqlite *sqlite);
/* Moves a long WAL into the database, outside a transaction. GS_ESTORE (see gs_sqlite_settle), GS_EIO (fail-stop). */
int gs_sqlite_checkpoint_if_due(struct gs_sqlite *sqlite);
/* The same with another limit than GS_SQLITE_WAL_PAGES. */
int gs_sqlite_checkpoint_beyond(struct gs_sqlite *sqlite, int pages);
/* Rolls back after `result`: GS_ESTORE if nothing was written, else GS_EIO, and the engine stops (fail-stop). */
int gs_sqlite_undo(struct gs_sqlite *sqlite, int result, bool committing);
/* Commits the transaction if `result` is SQLITE_OK. Returns 0, or the result of gs_sqlite_undo. */
int gs_sqlite_end_write(struct gs_sqlite *sqlite, int result);
/* A wal_hook: remembers how long the WAL is. */
int gs_sqlite_wal_grew(void *context, sqlite3 *db, const char *name, int pages);

/* sqlite/read.c */
int gs_sqlite_replay(struct gs_store *store, gs_store_record_fn visit, void *context);
int gs_sqlite_replay_after(struct gs_store *store, uint64_t after, gs_store_record_fn visit, void *context);
int gs_sqlite_read_lacking(struct gs_store *store, const struct gs_vector *have, size_t bytes_max,
                           struct gs_buffer *ret_records, uint32_t *ret_count, bool *ret_more);
int gs_sqlite_read_event(struct gs_store *store, const gs_origin *origin, uint64_t seq, struct gs_buffer *ret_record);

/* sqlite/truncate.c */
int gs_sqlite_truncate(struct gs_store *store, const struct gs_truncation *truncation,
                       struct gs_truncated *ret_truncated);

/* sqlite/project.c, sqlite/history.c */
int gs_sqlite_project(struct gs_store *store, uint32_t events_max, bool *ret_more);
/* Restores the pending index after a crash, because recovery needs the index to rebuild a damaged checkpoint. It stops
 * at an error, which the next gs_sqlite_project reports. */
void gs_sqlite_restore_index(struct gs_sqlite *sqlite);
int gs_sqlite_open_history(struct gs_store *store, struct gs_history_reader **ret_reader);

/* sqlite/merge.c */
bool gs_sqlite_merge_is_due(const struct gs_sqlite *sqlite);
/* Merges about `entries_max` pending entries if one is due. GS_ESTORE, GS_ECORRUPT, GS_ENOMEM, GS_EIO (fail-stop). */
int gs_sqlite_merge(struct gs_sqlite *sqlite, uint64_t entries_max);
/* Merges all pending entries. If that fails, the next process rebuilds them from the log. */
void gs_sqlite_merge_all(struct gs_sqlite *sqlite);
/* Discards the pending index after the index tables have been emptied. */
void gs_sqlite_reset_index(struct gs_sqlite *sqlite);

/* Whether commits from now on are left to be synced by the next one that is. SQLITE_OK or an SQLite error. */
int gs_sqlite_sync_lazily(struct gs_sqlite *sqlite, bool lazily);

/* sqlite/base.c */
/* Reads the base into `ret_base` if there is one, on any connection. GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_sqlite_read_base(sqlite3 *db, struct gs_base *ret_base);
/* Writes it, in the transaction that is open. SQLITE_OK or an SQLite error. */
int gs_sqlite_write_base(struct gs_sqlite *sqlite, const struct gs_base *base);
int gs_sqlite_install(struct gs_store *store, const struct gs_base *base, gs_store_part_fn next, void *context);

/* sqlite/keep.c */
/* Writes all of a keep, in the transaction that is open. `first`: no earlier states are there, to be thinned out.
 * SQLITE_OK or an SQLite error. */
int gs_sqlite_write_keep(struct gs_sqlite *sqlite, const struct gs_keep *keep, bool first);
int gs_sqlite_keep(struct gs_store *store, const struct gs_keep *keep);
int gs_sqlite_visit_kept(struct gs_store *store, const struct gs_kept_visitor *visitor, struct gs_problem *problem);
/* gs_history_methods.visit_kept, on any connection. */
int gs_sqlite_read_kept(sqlite3 *db, const struct gs_log_span *span, const struct gs_kept_visitor *visitor,
                        struct gs_problem *problem);
int gs_sqlite_forget_kept(struct gs_store *store);
int gs_sqlite_read_census(struct gs_store *store, struct gs_shard scope, uint64_t *ret_position, uint64_t *ret_sum);
/* One transaction that is not synced; `write` returns SQLITE_OK or an SQLite error. Errors as gs_sqlite_keep. */
int gs_sqlite_write_behind(struct gs_sqlite *sqlite, int (*write)(struct gs_sqlite *sqlite, const void *context),
                           const void *context);

/* sqlite/state_write.c: writes a state, or the list of its pieces, in the open transaction. `is_first`: the aggregate
 * has no rows yet. SQLITE_OK or an SQLite error. */
int gs_sqlite_state_write(struct gs_sqlite *sqlite, const struct gs_keep_state *state, bool is_first);
/* Replaces the marks of the stored state that has this name, version and hash, if there is one. */
int gs_sqlite_marks_write(struct gs_sqlite *sqlite, const struct gs_keep_state *state);
#define GS_SQLITE_BODY                                                                                                 \
    "SELECT bytes FROM aggregate_states JOIN state_bodies ON number = body WHERE type = ?1 AND id = ?2 AND version = " \
    "?3"

/* sqlite/pieces.c */
int gs_sqlite_add_pieces(struct gs_store *store, const struct gs_keep_state *state, const struct gs_pieces *pieces);
int gs_sqlite_sweep_pieces(struct gs_store *store, bool *ret_more);
/* In the transaction that is open: writes all of a state's; says that its row is there. SQLITE_OK or an SQLite error.
 */
int gs_sqlite_write_pieces(struct gs_sqlite *sqlite, const struct gs_keep_state *state, struct gs_buffer *list);
int gs_sqlite_hold_pieces(struct gs_sqlite *sqlite, const struct gs_keep_state *state);
/* Fills an empty buffer with the state of a list, on any connection. GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_sqlite_join_pieces(sqlite3 *db, struct gs_slice list, struct gs_buffer *out);

/* sqlite/migrate.c: GS_EINVAL if the database has the mark of node/store/restore.h, or an error of reading it. */
int gs_sqlite_check_finished(sqlite3 *db, const char *path, struct gs_problem *problem);
/* sqlite/open.c: opens a store that must have that mark. */
int gs_sqlite_open_unfinished(const char *path, struct gs_store **ret_store, struct gs_problem *problem);

/* sqlite/reindex.c */
int gs_sqlite_forget_index(struct gs_store *store);
/* sqlite/project.c: the `origin` of a gs_projection_sink whose context is the engine, in the open transaction. */
int gs_sqlite_number_origin(void *sqlite, const gs_origin *origin, uint32_t *ret_number);

/* sqlite/cut.c */
int gs_sqlite_cut(struct gs_store *store, uint64_t after, struct gs_slice kept, uint32_t count);
int gs_sqlite_rewind(struct gs_store *store, const struct gs_rewind *rewind);
int gs_sqlite_clear(struct gs_store *store);

/* sqlite/rewrite.c */
int gs_sqlite_rewrite(struct gs_store *store, uint64_t position, struct gs_slice record);
int gs_sqlite_scrub(struct gs_store *store);
/* Replaces a record. Returns why it must not be replaced, or 0. In the latter case `*ret_result` is SQLite's result. */
int gs_sqlite_replace(struct gs_sqlite *sqlite, uint64_t position, struct gs_slice record, int *ret_result);
/* Writes the record and the checksum of a row. SQLITE_OK or an SQLite error. */
int gs_sqlite_update_row(sqlite3 *db, const struct gs_log_row *row);

/* sqlite/state_sweep.c */
extern const struct gs_state_sweep_methods gs_sqlite_state_sweep;

/* sqlite/removal.c */
/* Runs a statement whose parameters are the type, the id and the version. SQLITE_OK or an SQLite error. */
int gs_sqlite_run_on_state(sqlite3 *db, const char *sql, const struct gs_erased_state *state);
extern const struct gs_removal_methods gs_sqlite_removal;

/* sqlite/page_gap.c */
struct gs_page_file {
    const sqlite3_io_methods *real;
    sqlite3_io_methods methods;
    uint8_t *copy;      /* owned; one page */
    sqlite3_int64 size; /* the greatest that the file has had */
    bool has_pointer_map;
};
/* Wraps a database file that the default VFS has just opened for writing. SQLITE_OK or an SQLite error. */
int gs_sqlite_wrap_pages(sqlite3_file *file);
/* The space that the engine's VFS reserves after the default VFS's file structure (sqlite/wal_buffer.c). */
void *gs_sqlite_file_data(sqlite3_file *file);

/* sqlite/heal.c */
int gs_sqlite_inspect(struct gs_store *store, uint64_t after, uint32_t rows_max, gs_store_row_fn visit, void *context,
                      uint64_t *ret_last);
int gs_sqlite_heal(struct gs_store *store, const uint64_t *positions, const struct gs_slice *records, uint32_t count);

/* sqlite/state.c: the row (version, position, updated, hash, state) on which `statement` stands. GS_ECORRUPT. */
int gs_sqlite_state_load(sqlite3_stmt *statement, struct gs_slice type, struct gs_slice id,
                         struct gs_kept_state *ret_state);

/* sqlite/heads.c: fills chain.heads and next_position from the log and its base, which is read; an origin whose last
 * record is damaged is left out, and the store marked as damaged. GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_sqlite_load_heads(struct gs_sqlite *sqlite);

/* sqlite/shard.c: methods of the store. */
int gs_sqlite_read_shard(struct gs_store *store, struct gs_shard *ret_shard);
int gs_sqlite_write_shard(struct gs_store *store, struct gs_shard shard);

#endif
