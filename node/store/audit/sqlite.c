/* The audit log in a SQLite database of its own. Single entries are stored in packs (pack_table.h). The table
 * audit_log has one row for each sum, and for each entry that release 0.1 or 0.2 wrote. Both tables share one sequence
 * of entry numbers, and a query merges them. */
#include "node/model/actor.h"
#include "node/store/audit/blocks.h"
#include "node/store/audit/engine.h"
#include "node/store/audit/pack_table.h"
#include "node/store/audit/subjects.h"
#include "node/store/sqlite/impl.h"
#include "node/store/sqlite/values.h"

#include <limits.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TRIM_ROWS = 10000,
    BLANK_BLOCKS = 8,
    CLEAN_PAGES = 256,
    HINTS = 1 << 16,
    PLAYER_BLOCKS_MAX = 128 /* the blocks that one search by player id reads, since it hashes each subject */
};

static const char *const schema =
    "CREATE TABLE IF NOT EXISTS audit_log ("
    "number INTEGER PRIMARY KEY AUTOINCREMENT, time INTEGER NOT NULL, last INTEGER NOT NULL, kind INTEGER NOT NULL, "
    "subject TEXT NOT NULL, address TEXT NOT NULL, action TEXT NOT NULL, target TEXT NOT NULL, status INTEGER NOT "
    "NULL, "
    "code TEXT NOT NULL, request_id TEXT NOT NULL, count INTEGER NOT NULL, minute INTEGER) STRICT;"
    /* Summed entries have a minute, and only they. */
    "CREATE UNIQUE INDEX IF NOT EXISTS audit_log_sums ON audit_log (minute, subject, kind, action, status, code) "
    "WHERE minute IS NOT NULL;"
    "CREATE INDEX IF NOT EXISTS audit_log_by_subject ON audit_log (subject, number);"
    "CREATE INDEX IF NOT EXISTS audit_log_by_time ON audit_log (time);"
    "CREATE TABLE IF NOT EXISTS audit_coverage (id INTEGER PRIMARY KEY, clock INTEGER NOT NULL, spans BLOB) STRICT;"
    "INSERT OR IGNORE INTO audit_coverage VALUES "
    "(1, CAST(round((julianday() - 2440587.5) * 86400000) AS INTEGER) << 16, NULL);";

enum {
    BEGIN_READ,
    BEGIN_WRITE,
    COMMIT,
    FIND_SUM,
    ADD_TO_SUM,
    INSERT_SUM,
    READ_COVERAGE,
    SET_COVERAGE,
    BLANK,
    STATEMENTS
};

#define SAME_SUM "minute = ?1 AND subject = ?2 AND kind = ?3 AND action = ?4 AND status = ?5 AND code = ?6"

static const char *const texts[STATEMENTS] = {
    [BEGIN_READ] = "BEGIN",
    [BEGIN_WRITE] = "BEGIN IMMEDIATE",
    [COMMIT] = "COMMIT",
    [FIND_SUM] = "SELECT number FROM audit_log INDEXED BY audit_log_sums WHERE " SAME_SUM,
    [ADD_TO_SUM] = "UPDATE audit_log SET count = count + ?8, last = ?9, address = ?10 WHERE number = ?7 AND " SAME_SUM,
    [INSERT_SUM] = "INSERT INTO audit_log (minute, subject, kind, action, status, code, number, count, last, address, "
                   "time, target, request_id) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, '', '')",
    [READ_COVERAGE] = "SELECT clock, spans FROM audit_coverage",
    [SET_COVERAGE] = "UPDATE audit_coverage SET clock = ?1, spans = ?2",
    /* The sums of two subjects must not get the same key. */
    [BLANK] = "UPDATE audit_log SET (subject, address, target, minute) = (blanked(0, time, subject, address, target), "
              "blanked(1, time, subject, address, target), blanked(2, time, subject, address, target), NULL) "
              "WHERE number >= ?1 AND number < ?2 AND blanked(0, time, subject, address, target) IS NOT NULL",
};

struct sqlite_engine {
    struct gs_audit_engine base;
    sqlite3 *db;
    sqlite3_stmt *statements[STATEMENTS];
    struct gs_audit_blocks blocks;
    struct gs_audit_packs packs;
    struct gs_audit_subjects subjects;
    struct gs_erased *erased; /* during `blank` */
    int64_t last_number;      /* the greatest number that an entry has had */
    int64_t inherited;        /* the same, when the log was opened */
    /* The probable number of each recent sum, by the hash of its key. ADD_TO_SUM verifies it. */
    int64_t hints[HINTS];
};

static struct sqlite_engine *engine_of(struct gs_audit_engine *engine) {
    return (struct sqlite_engine *)engine;
}

/* Returns 0 or GS_EIO. */
static int error_of(struct gs_audit_engine *engine, int result) {
    engine->is_damaged = engine->is_damaged || result == SQLITE_CORRUPT || result == SQLITE_NOTADB;
    return result == SQLITE_OK || result == SQLITE_ROW || result == SQLITE_DONE ? 0 : GS_EIO;
}

static void bind_text(sqlite3_stmt *statement, int at, struct gs_slice text) {
    const char *bytes = text.length > 0 ? (const char *)text.bytes : "";
    (void)sqlite3_bind_text(statement, at, bytes, (int)text.length, SQLITE_STATIC); /* a failure shows at the step */
}

/* Runs a statement for the sum with `*number`, which FIND_SUM sets. Returns SQLITE_DONE if no row matches. */
static int run_for_sum(struct sqlite_engine *engine, int which, const struct gs_audit_row *row, int64_t *number) {
    sqlite3_stmt *statement = engine->statements[which];
    const struct gs_audit_entry *entry = &row->kept;
    (void)sqlite3_bind_int64(statement, 1, (int64_t)(entry->time_ms / GS_AUDIT_MINUTE_MS));
    bind_text(statement, 2, entry->subject);
    (void)sqlite3_bind_int(statement, 3, (int)entry->kind);
    bind_text(statement, 4, entry->action);
    (void)sqlite3_bind_int(statement, 5, entry->status);
    bind_text(statement, 6, entry->code);
    if (which != FIND_SUM) {
        (void)sqlite3_bind_int64(statement, 7, *number);
        (void)sqlite3_bind_int64(statement, 8, (int64_t)row->count);
        (void)sqlite3_bind_int64(statement, 9, (int64_t)row->last_ms);
        bind_text(statement, 10, entry->address);
    }
    if (which == INSERT_SUM) {
        (void)sqlite3_bind_int64(statement, 11, (int64_t)entry->time_ms);
    }
    const int result = sqlite3_step(statement);
    *number = result == SQLITE_ROW ? sqlite3_column_int64(statement, 0) : *number;
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    const bool has_changed = result == SQLITE_DONE && which != FIND_SUM && sqlite3_changes(engine->db) > 0;
    return result == SQLITE_ROW || has_changed ? SQLITE_OK : result;
}

/* A new sum's block covers its whole minute, so an update leaves the block alone. Earlier releases did not do that. */
static int write_sum(struct sqlite_engine *engine, const struct gs_audit_row *row) {
    int64_t *number = &engine->hints[row->entry.hash % HINTS];
    int result = *number > 0 ? run_for_sum(engine, ADD_TO_SUM, row, number) : SQLITE_DONE;
    if (result == SQLITE_DONE) {
        result = run_for_sum(engine, FIND_SUM, row, number);
        if (result == SQLITE_OK && (result = run_for_sum(engine, ADD_TO_SUM, row, number)) == SQLITE_DONE) {
            return SQLITE_CORRUPT; /* The index disagrees with the table. */
        }
    }
    if (result == SQLITE_DONE) {
        *number = ++engine->last_number;
        result = run_for_sum(engine, INSERT_SUM, row, number);
    } else if (*number > engine->inherited) {
        return result;
    }
    const uint64_t end_ms = (row->last_ms / GS_AUDIT_MINUTE_MS + 1) * GS_AUDIT_MINUTE_MS - 1;
    return result == SQLITE_OK ? gs_audit_blocks_note(&engine->blocks, *number, (int64_t)end_ms, &row->kept) : result;
}

static int write_single(struct sqlite_engine *engine, const struct gs_audit_row *row) {
    const int64_t number = ++engine->last_number;
    const struct gs_audit_packed packed = {.number = (uint64_t)number, .count = row->count, .entry = row->kept};
    int result = gs_audit_packs_add(&engine->packs, &packed);
    return result == SQLITE_OK ? gs_audit_blocks_note(&engine->blocks, number, (int64_t)row->last_ms, &row->kept)
                               : result;
}

static int run(struct sqlite_engine *engine, int which) {
    return gs_sqlite_execute(engine->statements[which], SQLITE_OK);
}

/* Commits if `result` is SQLITE_OK, and rolls back otherwise. */
static int end_transaction(struct sqlite_engine *engine, int result) {
    result = result == SQLITE_OK ? run(engine, COMMIT) : result;
    if (error_of(&engine->base, result) != 0) {
        engine->base.reason = sqlite3_errstr(result);
        gs_audit_blocks_forget(&engine->blocks);
        gs_audit_packs_forget(&engine->packs);
    }
    if (result != SQLITE_OK && !sqlite3_get_autocommit(engine->db)) {
        (void)sqlite3_exec(engine->db, "ROLLBACK", NULL, NULL, NULL); /* the next BEGIN tells if it failed */
    }
    return result;
}

static int write_coverage(struct sqlite_engine *engine, const struct gs_audit_coverage *coverage) {
    sqlite3_stmt *statement = engine->statements[SET_COVERAGE];
    (void)sqlite3_bind_int64(statement, 1, (int64_t)coverage->clock); /* a failure shows at the step */
    (void)sqlite3_bind_blob(statement, 2, coverage->spans.bytes, (int)coverage->spans.length, SQLITE_STATIC);
    return run(engine, SET_COVERAGE);
}

static int read_coverage(struct gs_audit_engine *base, struct gs_audit_coverage *ret_coverage) {
    sqlite3_stmt *statement = engine_of(base)->statements[READ_COVERAGE];
    const int result = sqlite3_step(statement);
    if (result == SQLITE_ROW) {
        const void *spans = sqlite3_column_blob(statement, 1);
        gs_buffer_append(&ret_coverage->spans, spans, (size_t)sqlite3_column_bytes(statement, 1));
        ret_coverage->clock = (gs_hlc)sqlite3_column_int64(statement, 0);
    }
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    return error_of(base, result) == 0 ? 0 : GS_ESTORE;
}

/* A full disk is waited for by the region's log, not here. */
static int write_rows(struct gs_audit_engine *base, const struct gs_audit_row *first, uint64_t batch) {
    struct sqlite_engine *engine = engine_of(base);
    const char *mode = base->syncs ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL";
    int result = sqlite3_exec(engine->db, mode, NULL, NULL, NULL);
    result = result == SQLITE_OK ? run(engine, BEGIN_WRITE) : result;
    (void)batch;
    for (const struct gs_audit_row *row = first; row != NULL && result == SQLITE_OK; row = row->next) {
        if (row->number > 0) {
            engine->last_number = (int64_t)row->number - 1;
        }
        result = row->summed ? write_sum(engine, row) : write_single(engine, row);
    }
    result = result == SQLITE_OK ? gs_audit_packs_write(&engine->packs) : result;
    result = result == SQLITE_OK ? gs_audit_blocks_write(&engine->blocks) : result;
    result = result == SQLITE_OK && base->coverage != NULL ? write_coverage(engine, base->coverage) : result;
    result = end_transaction(engine, result);
    return result == SQLITE_OK ? 0 : result == SQLITE_BUSY ? GS_ESTORE : GS_EIO;
}

/* A bounded bite, so that who adds an entry does not wait long. */
static int trim(struct gs_audit_engine *base, uint64_t before_ms) {
    struct sqlite_engine *engine = engine_of(base);
    char sql[160];
    bool more_packs = false;
    sqlite3_snprintf(sizeof sql, sql,
                     "DELETE FROM audit_log WHERE number IN (SELECT number FROM audit_log WHERE time < %lld LIMIT %d)",
                     (long long)before_ms, TRIM_ROWS);
    int result = run(engine, BEGIN_WRITE);
    result = result == SQLITE_OK ? sqlite3_exec(engine->db, sql, NULL, NULL, NULL) : result;
    const bool more_rows = sqlite3_changes(engine->db) == TRIM_ROWS;
    result = result == SQLITE_OK ? gs_audit_packs_trim(&engine->packs, (int64_t)before_ms, &more_packs) : result;
    result = result == SQLITE_OK ? gs_audit_subjects_trim(&engine->subjects) : result;
    result = end_transaction(engine, result);
    gs_audit_blocks_trim(&engine->blocks);
    return result != SQLITE_OK ? GS_EIO : more_rows || more_packs ? 1 : 0;
}

/* After a failure, searches read the summaries of the blocks that the index of subjects lacks. */
static bool tend(struct gs_audit_engine *base) {
    struct sqlite_engine *engine = engine_of(base);
    bool has_extended = false;
    if (gs_audit_blocks_go_on(&engine->blocks)) {
        return true;
    }
    int result = run(engine, BEGIN_READ);
    result = result == SQLITE_OK ? gs_audit_subjects_extend(&engine->subjects, &has_extended) : result;
    return end_transaction(engine, result) == SQLITE_OK && has_extended;
}

static void show(sqlite3_stmt *statement, struct gs_buffer *out) {
    int kind = sqlite3_column_int(statement, 3);
    const char *name = kind >= 0 && kind < GS_AUDIT_KINDS ? gs_audit_kind_name((enum gs_audit_kind)kind) : "?";
    const struct gs_audit_shown row = {
        .number = (uint64_t)sqlite3_column_int64(statement, 0),
        .time_ms = (uint64_t)sqlite3_column_int64(statement, 1),
        .last_ms = (uint64_t)sqlite3_column_int64(statement, 2),
        .kind = gs_slice_make(name, strlen(name)),
        .subject = gs_sqlite_text(statement, 4),
        .address = gs_sqlite_text(statement, 5),
        .action = gs_sqlite_text(statement, 6),
        .target = gs_sqlite_text(statement, 7),
        .status = sqlite3_column_int(statement, 8),
        .code = gs_sqlite_text(statement, 9),
        .request_id = gs_sqlite_text(statement, 10),
        .count = (uint64_t)sqlite3_column_int64(statement, 11),
    };
    gs_audit_show(&row, out);
}

static void show_packed(const struct gs_audit_packed *packed, struct gs_buffer *out) {
    const struct gs_audit_entry *entry = &packed->entry;
    const char *name = gs_audit_kind_name(entry->kind);
    const struct gs_audit_shown row = {
        .number = packed->number,
        .time_ms = entry->time_ms,
        .last_ms = entry->time_ms,
        .kind = gs_slice_make(name, strlen(name)),
        .subject = entry->subject,
        .address = entry->address,
        .action = entry->action,
        .target = entry->target,
        .status = entry->status,
        .code = entry->code,
        .request_id = entry->request_id,
        .count = packed->count,
    };
    gs_audit_show(&row, out);
}

static struct gs_slice value_of(sqlite3_value *value) {
    const void *text = sqlite3_value_text(value);
    return gs_slice_make(text, (size_t)sqlite3_value_bytes(value));
}

/* The SQL function has_name(subject, name). */
static void has_name(sqlite3_context *context, int count, sqlite3_value **values) {
    (void)count;
    sqlite3_result_int(context, gs_actor_has_name(value_of(values[0]), value_of(values[1])));
}

static int prepare_query(sqlite3 *db, const struct gs_audit_query *query, sqlite3_stmt **ret_statement) {
    const char *subject = gs_actor_names_player_id(query->subject) ? " AND has_name(subject, ?6)" : " AND subject = ?6";
    char sql[640];
    sqlite3_snprintf(sizeof sql, sql,
                     "SELECT number, time, last, kind, subject, address, action, target, status, code, request_id, "
                     "count FROM audit_log WHERE number >= ?1 AND number < ?2 AND last >= ?3 AND time <= ?4%s%s%s "
                     "ORDER BY number DESC",
                     query->kind >= 0 ? " AND kind = ?5" : "", query->subject.length > 0 ? subject : "",
                     query->target.length > 0 ? " AND substr(target, 1, length(?7)) = ?7" : "");
    sqlite3_stmt *statement = NULL;
    if (sqlite3_prepare_v2(db, sql, -1, &statement, NULL) != SQLITE_OK) {
        return GS_EIO;
    }
    (void)sqlite3_bind_int64(statement, 3, gs_sqlite_clamp(query->since_ms)); /* a failure shows at the step */
    (void)sqlite3_bind_int64(statement, 4, gs_sqlite_clamp(query->until_ms));
    if (query->kind >= 0) {
        (void)sqlite3_bind_int(statement, 5, query->kind);
    }
    if (query->subject.length > 0) {
        bind_text(statement, 6, query->subject);
    }
    if (query->target.length > 0) {
        bind_text(statement, 7, query->target);
    }
    *ret_statement = statement;
    return 0;
}

struct answer {
    struct gs_audit_engine *engine;
    const struct gs_audit_query *query;
    sqlite3_stmt *statement;
    struct gs_audit_packs *packs;
    uint32_t count;
    uint64_t last; /* number of the last entry that is shown */
    bool more;
    struct gs_buffer *out;
};

/* Those with numbers from `from` on, but less than `end`. */
static int show_rows(struct answer *answer, int64_t from, int64_t end) {
    struct gs_audit_matches matches = {0};
    (void)sqlite3_bind_int64(answer->statement, 1, from); /* a failure shows at the step */
    (void)sqlite3_bind_int64(answer->statement, 2, end);
    int row = sqlite3_step(answer->statement);
    int found = gs_audit_packs_find(answer->packs, answer->query, from, &end, &matches);
    while (found == SQLITE_OK && (row == SQLITE_ROW || (row == SQLITE_DONE && matches.count > 0))) {
        if (answer->count == answer->query->limit) {
            answer->more = true;
            break;
        }
        answer->count++;
        answer->last = row == SQLITE_ROW ? (uint64_t)sqlite3_column_int64(answer->statement, 0) : 0;
        if (matches.count == 0 || matches.entries[matches.count - 1].number < answer->last) {
            show(answer->statement, answer->out);
            row = sqlite3_step(answer->statement);
            continue;
        }
        answer->last = matches.entries[--matches.count].number;
        show_packed(&matches.entries[matches.count], answer->out);
        if (matches.count == 0) {
            found = gs_audit_packs_find(answer->packs, answer->query, from, &end, &matches);
        }
    }
    (void)sqlite3_reset(answer->statement); /* repeats the error of the step */
    gs_arena_close(&matches.arena);
    return error_of(answer->engine, found != SQLITE_OK ? found : row);
}

/* Lowers `*block` to the newest block that may match the query, or to -1. */
static int find_block(struct sqlite_engine *engine, const struct gs_audit_query *query, int64_t *block) {
    struct gs_audit_run run = {0, *block};
    int result = SQLITE_OK;
    do {
        if (query->subject.length > 0) {
            result = gs_audit_subjects_narrow(&engine->subjects, query->subject, *block, &run);
        }
        result = result == SQLITE_OK ? gs_audit_blocks_find(&engine->blocks, query, run, block) : result;
    } while (result == SQLITE_OK && *block >= 0 && *block < run.first);
    return error_of(&engine->base, result);
}

/* Reads the blocks that may match, from the newest. */
static int query_rows(struct gs_audit_engine *base, const struct gs_audit_query *query, struct gs_buffer *out,
                      uint64_t *ret_next) {
    struct sqlite_engine *engine = engine_of(base);
    struct answer answer = {.engine = base, .query = query, .packs = &engine->packs, .out = out};
    int64_t end = query->before != 0 ? gs_sqlite_clamp(query->before) : INT64_MAX;
    int64_t block = (end - 1) / GS_AUDIT_BLOCK;
    uint64_t blocks_left = gs_actor_names_player_id(query->subject) ? PLAYER_BLOCKS_MAX : UINT64_MAX;
    int error = prepare_query(engine->db, query, &answer.statement);
    for (; error == 0 && !answer.more && block >= 0 && blocks_left > 0; block--, blocks_left--) {
        error = find_block(engine, query, &block);
        if (error == 0 && block >= 0) {
            int64_t after = (block + 1) * GS_AUDIT_BLOCK;
            error = show_rows(&answer, block * GS_AUDIT_BLOCK, after < end ? after : end);
        }
    }
    (void)sqlite3_finalize(answer.statement); /* repeats the error of the step */
    *ret_next = answer.more ? answer.last : block >= 0 ? (uint64_t)(block + 1) * GS_AUDIT_BLOCK : 0;
    return error;
}

/* The SQL function blanked(n, time, subject, address, target) returns the new value of one of the last three, or NULL
 * if the entry names no erased subject. */
static void blanked(sqlite3_context *context, int count, sqlite3_value **values) {
    const struct sqlite_engine *engine = sqlite3_user_data(context);
    struct gs_audit_entry entry = {.time_ms = (uint64_t)sqlite3_value_int64(values[1]),
                                   .subject = value_of(values[2]),
                                   .address = value_of(values[3]),
                                   .target = value_of(values[4])};
    char target[GS_AUDIT_TARGET_SIZE];
    (void)count;
    if (gs_audit_entry_blank(engine->erased, &entry, target)) {
        const int n = sqlite3_value_int(values[0]);
        const struct gs_slice text = n == 0 ? entry.subject : n == 1 ? entry.address : entry.target;
        sqlite3_result_text(context, text.length > 0 ? (const char *)text.bytes : "", (int)text.length,
                            SQLITE_TRANSIENT);
    }
}

static int blank_block(struct sqlite_engine *engine, int64_t block) {
    (void)sqlite3_bind_int64(engine->statements[BLANK], 1, block * GS_AUDIT_BLOCK); /* a failure shows at the step */
    (void)sqlite3_bind_int64(engine->statements[BLANK], 2, (block + 1) * GS_AUDIT_BLOCK);
    int result = run(engine, BEGIN_WRITE);
    result = result == SQLITE_OK ? run(engine, BLANK) : result;
    result = result == SQLITE_OK ? gs_audit_packs_blank(&engine->packs, engine->erased, block, &engine->base.is_damaged)
                                 : result;
    result = end_transaction(engine, result);
    return result == SQLITE_OK ? 0 : result == SQLITE_BUSY ? GS_EBUSY : GS_EIO;
}

static int read_pragma(sqlite3 *db, const char *sql) {
    int64_t number = 0;
    (void)gs_sqlite_query_number(db, sql, &number);
    return (int)number;
}

/* Earlier releases left copies of moved rows in the unused space of pages, which the VFS zeros when a page is written.
 * Each page is therefore written once more. `user_version` counts them, and is -1 after the last one. */
static int clean_pages(struct sqlite_engine *engine, int done) {
    const int size = read_pragma(engine->db, "PRAGMA page_size");
    uint8_t *page = malloc((size_t)size);
    sqlite3_file *file = NULL;
    sqlite3_int64 length = 0;
    char sql[64];
    int result = sqlite3_file_control(engine->db, "main", SQLITE_FCNTL_FILE_POINTER, (void *)&file);
    const bool has_file = result == SQLITE_OK && file->pMethods != NULL && size > 0;
    result = has_file ? file->pMethods->xFileSize(file, &length) : result;
    sqlite3_int64 at = (sqlite3_int64)done * size;
    for (int i = 0; result == SQLITE_OK && i < CLEAN_PAGES && at + size <= length; i++, at += size) {
        result = file->pMethods->xRead(file, page, size, at);
        result = result == SQLITE_OK ? file->pMethods->xWrite(file, page, size, at) : result;
    }
    free(page);
    result = result == SQLITE_OK && has_file ? file->pMethods->xSync(file, SQLITE_SYNC_NORMAL) : result;
    sqlite3_snprintf(sizeof sql, sql, "PRAGMA user_version = %d", at + size > length ? -1 : done + CLEAN_PAGES);
    result = result == SQLITE_OK ? sqlite3_exec(engine->db, sql, NULL, NULL, NULL) : result;
    return result == SQLITE_OK ? 1 : GS_EIO;
}

/* The WAL and the cache have the pages as they were. */
static int scrub(struct sqlite_engine *engine) {
    const int done = read_pragma(engine->db, "PRAGMA user_version");
    if (done >= 0) {
        return clean_pages(engine, done);
    }
    const int result = sqlite3_wal_checkpoint_v2(engine->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL);
    (void)sqlite3_db_release_memory(engine->db); /* always SQLITE_OK */
    return result == SQLITE_BUSY ? GS_EBUSY : error_of(&engine->base, result);
}

/* Visits the blocks of each player, and then those with paths below /subjects/. The indexes find another subject only
 * by its name, which is unknown, so one scan of all blocks then replaces the rest. `at.number` is the last block
 * plus 1. */
static int blank(struct gs_audit_engine *base, struct gs_audit_erasure *job) {
    struct sqlite_engine *engine = engine_of(base);
    struct gs_audit_erasure_place *at = &job->at;
    int error = 0;
    engine->erased = job->erased;
    for (int i = 0; error == 0 && i < BLANK_BLOCKS && at->index <= job->count; i++) {
        struct gs_audit_query query = {.kind = -1, .until_ms = UINT64_MAX};
        char name[GS_ACTOR_NAME_BY_ID_LENGTH];
        if (at->index == job->count) {
            query.target = gs_slice_make(GS_AUDIT_SUBJECTS, strlen(GS_AUDIT_SUBJECTS));
        } else if (gs_is_player_id(gs_actor_id_text(&job->subjects[at->index].id))) {
            query.subject = gs_actor_name_by_id(gs_actor_id_text(&job->subjects[at->index].id), name);
        }
        int64_t block = at->number > 0 ? at->number - 2 : engine->last_number / GS_AUDIT_BLOCK;
        error = block >= 0 ? find_block(engine, &query, &block) : 0;
        error = error == 0 && block >= 0 ? blank_block(engine, block) : error;
        if (error == 0) {
            at->number = block + 1;
            at->index = block >= 0 ? at->index : query.subject.length > 0 ? at->index + 1 : job->count + 1;
        }
    }
    return error != 0 ? error : at->index <= job->count ? 1 : scrub(engine);
}

static void close_engine(struct gs_audit_engine *base) {
    struct sqlite_engine *engine = engine_of(base);
    gs_audit_blocks_close(&engine->blocks);
    gs_audit_packs_close(&engine->packs);
    gs_audit_subjects_close(&engine->subjects);
    gs_sqlite_finalize_all(engine->statements, STATEMENTS);
    (void)sqlite3_close(engine->db); /* without statements it cannot be busy */
    free(engine);
}

static const struct gs_audit_engine_methods methods = {.local = true,
                                                       .write = write_rows,
                                                       .read_coverage = read_coverage,
                                                       .trim = trim,
                                                       .blank = blank,
                                                       .query = query_rows,
                                                       .tend = tend,
                                                       .close = close_engine};

/* A number is never used again, even after retention has removed every entry. */
static int read_last_number(struct sqlite_engine *engine) {
    int64_t last_row = 0;
    const int result = gs_sqlite_query_number(engine->db, "SELECT max(seq) FROM sqlite_sequence", &last_row);
    engine->inherited = engine->last_number = last_row > engine->blocks.last ? last_row : engine->blocks.last;
    return result;
}

static int open_database(struct sqlite_engine *engine, const char *path, struct gs_problem *problem) {
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int result = sqlite3_open_v2(path != NULL ? path : ":memory:", &engine->db, flags, gs_sqlite_buffering_vfs());
    if (result == SQLITE_OK) {
        result = sqlite3_exec(engine->db,
                              "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON", NULL,
                              NULL, NULL);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_exec(engine->db, schema, NULL, NULL, NULL);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_create_function(engine->db, "has_name", 2, SQLITE_UTF8, NULL, has_name, NULL, NULL);
    }
    if (result == SQLITE_OK) {
        result = sqlite3_create_function(engine->db, "blanked", 5, SQLITE_UTF8, engine, blanked, NULL, NULL);
    }
    result = result == SQLITE_OK ? gs_sqlite_prepare_all(engine->db, texts, engine->statements, STATEMENTS) : result;
    result = result == SQLITE_OK ? gs_audit_packs_open(&engine->packs, engine->db) : result;
    result = result == SQLITE_OK ? gs_audit_blocks_open(&engine->blocks, engine->db) : result;
    result = result == SQLITE_OK ? gs_audit_subjects_open(&engine->subjects, engine->db) : result;
    result = result == SQLITE_OK ? read_last_number(engine) : result;
    if (result == SQLITE_OK) {
        return 0;
    }
    /* The statements are valid, so SQLITE_ERROR means that the file's header or schema has changed. */
    int error = result == SQLITE_CORRUPT || result == SQLITE_NOTADB || result == SQLITE_ERROR ? GS_ECORRUPT : GS_EIO;
    return gs_problem_set(problem, error, NULL, "%s: %s", path != NULL ? path : "the audit log",
                          engine->db != NULL ? sqlite3_errmsg(engine->db) : sqlite3_errstr(result));
}

int gs_audit_sqlite_open(const char *url, const char *directory, struct gs_audit_engine **ret_engine,
                         struct gs_problem *problem) {
    char path[PATH_MAX];
    (void)url; /* a database of its own: what is written here must not delay a commit */
    int length = directory != NULL ? snprintf(path, sizeof path, "%s/audit.db", directory) : 0;
    if (length < 0 || (size_t)length >= sizeof path) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path of the audit log is too long");
    }
    return gs_audit_sqlite_open_file(directory != NULL ? path : NULL, ret_engine, problem);
}

int gs_audit_sqlite_open_file(const char *path, struct gs_audit_engine **ret_engine, struct gs_problem *problem) {
    struct sqlite_engine *engine = calloc(1, sizeof *engine);
    engine->base.methods = &methods;
    int error = open_database(engine, path, problem);
    if (error != 0) {
        close_engine(&engine->base);
        return error;
    }
    *ret_engine = &engine->base;
    return 0;
}
