#include "node/store/finder/finder.h"

#include "gossip/peek.h"
#include "node/base/system/job_health.h"
#include "node/base/table.h"
#include "node/store/finder/subject_key.h"
#include "node/store/log/row.h"
#include "node/store/sqlite/values.h"

#include <limits.h>
#include <pthread.h>
#include <sodium.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    VERSION = 5,                         /* The index format. An index of another format is deleted and rebuilt. */
    NAME_BYTES = GS_ACTOR_BYTES_MAX + 1, /* with its kind; those of types are shorter */
    KNOWN_MAX = 65536,                   /* The size limit of the name cache. */
    SLICE_BYTES = 16 * 1024 * 1024,      /* The limit on record bytes per slice. */
    CLEAN_EVERY = 256,                   /* turns without anything to note */
    CLEAN_POSITIONS = 10000,             /* … and how far such a turn looks */
    CLEAN_NAMES = 1000,
    FOLLOWING = 63,        /* records after its own position that one row of `sightings` covers */
    GENERATION = 4096,     /* The number of records whose rows are stored together in `recent`. */
    SWEEP = 8 * GENERATION /* The number of records during which each name's rows are moved out of `recent` once. */
};

static const char *const schema =
    "CREATE TABLE IF NOT EXISTS names (number INTEGER PRIMARY KEY, name BLOB NOT NULL UNIQUE) STRICT;"
    /* The name occurs at `position`, and at position + 1 + i for each bit i of `following`. A name's row ends
     * at or before the position of its next row. */
    "CREATE TABLE IF NOT EXISTS sightings (name INTEGER NOT NULL, position INTEGER NOT NULL, following INTEGER NOT "
    "NULL DEFAULT 0, PRIMARY KEY (name, "
    "position)) STRICT, WITHOUT ROWID;"
    /* The newest rows of `sightings`. A name's rows here are later than its rows there. */
    "CREATE TABLE IF NOT EXISTS recent (generation INTEGER NOT NULL, name INTEGER NOT NULL, position INTEGER NOT NULL, "
    "following INTEGER NOT NULL, PRIMARY KEY (generation, name, position)) STRICT, WITHOUT ROWID;"
    /* Between which times the events of a block of positions lie. */
    "CREATE TABLE IF NOT EXISTS blocks (number INTEGER PRIMARY KEY, least INTEGER NOT NULL, greatest INTEGER NOT NULL) "
    "STRICT;"
    /* One row has the last indexed record and its batch's hash, which is empty if the record was already removed. */
    "CREATE TABLE IF NOT EXISTS noted (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), position INTEGER NOT NULL, "
    "hash BLOB NOT NULL, gone INTEGER NOT NULL) STRICT;"
    "INSERT OR IGNORE INTO noted VALUES (1, 0, x'', 0);"
    /* Records whose subjects are unknown, because they were missing or have been replaced. */
    "CREATE TABLE IF NOT EXISTS doubted (position INTEGER PRIMARY KEY) STRICT";
static const char *const set_version = "PRAGMA user_version = 5";

enum statement {
    BEGIN,
    COMMIT,
    ROLLBACK,
    NAME_FIND,
    NAME_ADD,
    SIGHT,
    WIDEN,
    NOTED,
    NOTE,
    UP,
    DOWN,
    RECENT_UP,
    RECENT_DOWN,
    GENERATION_UP,
    GENERATION_DOWN,
    LAST_NAME,
    MOVE,
    MOVED,
    BLOCK_UP,
    BLOCK_DOWN,
    NEXT_NAMES,
    FORGET,
    DOUBT,
    DOUBTED_UP,
    STATEMENT_COUNT
};

static const char *const texts[STATEMENT_COUNT] = {
    [BEGIN] = "BEGIN IMMEDIATE",
    [COMMIT] = "COMMIT",
    [ROLLBACK] = "ROLLBACK",
    [NAME_FIND] = "SELECT number FROM names WHERE name = ?1",
    [NAME_ADD] = "INSERT INTO names (name) VALUES (?1)",
    /* The row exists already if the cache of names was emptied in the middle of that record. */
    [SIGHT] = "INSERT INTO recent VALUES (?4, ?1, ?2, ?3) ON CONFLICT DO UPDATE SET following = following | ?3",
    [WIDEN] = "INSERT INTO blocks VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET least = min(least, excluded.least), "
              "greatest = max(greatest, excluded.greatest)",
    [NOTED] = "SELECT position, hash, gone FROM noted",
    [NOTE] = "UPDATE noted SET position = ?1, hash = ?2, gone = ?3",
    [UP] = "SELECT position, following FROM sightings WHERE name = ?1 AND position >= ?2 ORDER BY position LIMIT 1",
    [DOWN] =
        "SELECT position, following FROM sightings WHERE name = ?1 AND position <= ?2 ORDER BY position DESC LIMIT 1",
    [RECENT_UP] = "SELECT position, following FROM recent WHERE generation = ?3 AND name = ?1 AND position >= ?2 "
                  "ORDER BY position LIMIT 1",
    [RECENT_DOWN] = "SELECT position, following FROM recent WHERE generation = ?3 AND name = ?1 AND position <= ?2 "
                    "ORDER BY position DESC LIMIT 1",
    [GENERATION_UP] = "SELECT generation FROM recent WHERE generation >= ?1 ORDER BY generation LIMIT 1",
    [GENERATION_DOWN] = "SELECT generation FROM recent WHERE generation <= ?1 ORDER BY generation DESC LIMIT 1",
    [LAST_NAME] = "SELECT max(number) FROM names",
    [MOVE] = "INSERT INTO sightings SELECT name, position, following FROM recent WHERE generation = ?1 AND name >= ?2 "
             "AND name < ?3",
    [MOVED] = "DELETE FROM recent WHERE generation = ?1 AND name >= ?2 AND name < ?3",
    [BLOCK_UP] =
        "SELECT number FROM blocks WHERE number >= ?1 AND greatest >= ?2 AND least <= ?3 ORDER BY number LIMIT 1",
    [BLOCK_DOWN] =
        "SELECT number FROM blocks WHERE number <= ?1 AND greatest >= ?2 AND least <= ?3 ORDER BY number DESC LIMIT 1",
    [NEXT_NAMES] = "SELECT number FROM names WHERE number > ?1 ORDER BY number LIMIT 1",
    [FORGET] = "DELETE FROM sightings WHERE name = ?1 AND position <= ?2 AND following >> (?2 - position) = 0",
    [DOUBT] = "INSERT OR IGNORE INTO doubted VALUES (?1)",
    [DOUBTED_UP] = "SELECT position FROM doubted WHERE position >= ?1 ORDER BY position LIMIT 1",
};

/* What a name is one of, as its first byte. */
enum kind {
    SUBJECT = 's',
    EVENT_TYPE = 'e',
    AGGREGATE_TYPE = 't',
    CHANGE = 'c' /* of anything: the name is empty */
};

struct known {
    struct gs_table_entry entry; /* key: kind and name */
    int64_t number;
    uint64_t position, following; /* the name's row that is not written yet; position 0: none */
    struct known *next_unwritten;
    uint8_t key[];
};

struct gs_finder {
    pthread_mutex_t lock;
    sqlite3 *db;
    sqlite3_stmt *statements[STATEMENT_COUNT];
    char *path; /* owned; NULL: in memory */
    struct gs_table known;
    struct known *unwritten; /* the names that have such a row */
    uint64_t position;       /* The position of the last indexed record. */
    gs_hash hash;            /* That record's batch hash, or zeros if it was already removed. */
    uint64_t gone;           /* The log lacks the records up to this position. A cleanup removes them from the index. */
    uint64_t forgets;        /* The position up to which the current cleanup removes records, or 0. */
    int64_t cleaned;         /* The last name that the cleanup has processed. */
    uint32_t turns;
    int failure;                     /* SQLite's last error since the last slice began, or SQLITE_OK. */
    bool is_unusable;                /* The database is damaged or not open, and the next slice replaces it. */
    _Atomic uint64_t rebuilds_until; /* Searches fail until the index has reached this position again, or 0. */
    bool lacks_doubted;              /* A write to `doubted` has failed. */
};

static const gs_hash no_hash;

/* Returns GS_EIO. A new database helps, unless the cause is a lack of resources, a lock or a failed write. */
static int fail(struct gs_finder *finder, int result) {
    const int kind = result & 0xff;
    const bool is_write = kind == SQLITE_IOERR && sqlite3_extended_errcode(finder->db) != SQLITE_IOERR_READ;
    finder->failure = result;
    const bool is_lock = kind == SQLITE_BUSY || kind == SQLITE_LOCKED || kind == SQLITE_PROTOCOL;
    if (!is_write && !is_lock && kind != SQLITE_FULL && kind != SQLITE_NOMEM && kind != SQLITE_CANTOPEN) {
        finder->is_unusable = true;
        finder->rebuilds_until = finder->position > finder->rebuilds_until ? finder->position : finder->rebuilds_until;
    }
    return GS_EIO;
}

/* Steps a statement with numbers bound; `ret_number`, if it has a row. 0, GS_ENOTFOUND (no row), GS_EIO. */
static int run(struct gs_finder *finder, enum statement which, const int64_t *numbers, int count, int64_t *ret_number) {
    sqlite3_stmt *statement = finder->statements[which];
    for (int i = 0; i < count; i++) {
        (void)sqlite3_bind_int64(statement, i + 1, numbers[i]); /* a failure shows at the step */
    }
    int result = sqlite3_step(statement);
    if (result == SQLITE_ROW && ret_number != NULL) {
        *ret_number = sqlite3_column_int64(statement, 0);
    }
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    return result == SQLITE_ROW    ? 0
           : result != SQLITE_DONE ? fail(finder, result)
           : ret_number != NULL    ? GS_ENOTFOUND
                                   : 0;
}

static int run_name(struct gs_finder *finder, enum statement which, struct gs_slice name, int64_t *ret_number) {
    sqlite3_stmt *statement = finder->statements[which];
    (void)sqlite3_bind_blob(statement, 1, name.bytes, (int)name.length, SQLITE_STATIC);
    int error = run(finder, which, NULL, 0, ret_number);
    (void)sqlite3_clear_bindings(statement); /* always SQLITE_OK; the bound bytes end here */
    return error;
}

static void clear_name_cache(struct gs_finder *finder) {
    for (struct gs_table_entry *entry = gs_table_next(&finder->known, NULL); entry != NULL;) {
        struct gs_table_entry *next = gs_table_next(&finder->known, entry);
        free(entry);
        entry = next;
    }
    gs_table_close(&finder->known);
    finder->unwritten = NULL;
}

/* `name` is no longer than events may have it. */
static struct gs_slice make_key(enum kind kind, struct gs_slice name, uint8_t bytes[NAME_BYTES]) {
    bytes[0] = (uint8_t)kind;
    if (name.length > 0) {
        memcpy(bytes + 1, name.bytes, name.length);
    }
    return gs_slice_make(bytes, name.length + 1);
}

/* --- Indexing --- */

static int write_sighting(struct gs_finder *finder, const struct known *known) {
    const int64_t numbers[] = {known->number, (int64_t)known->position, (int64_t)known->following,
                               (int64_t)(known->position / GENERATION)};
    return run(finder, SIGHT, numbers, 4, NULL);
}

static int write_sightings(struct gs_finder *finder) {
    int error = 0;
    for (; error == 0 && finder->unwritten != NULL; finder->unwritten = finder->unwritten->next_unwritten) {
        error = write_sighting(finder, finder->unwritten);
        finder->unwritten->position = 0;
    }
    return error;
}

static int know(struct gs_finder *finder, struct gs_slice key, struct known **ret_known) {
    int64_t number = 0;
    int error = run_name(finder, NAME_FIND, key, &number);
    if (error == GS_ENOTFOUND) {
        error = run_name(finder, NAME_ADD, key, NULL);
        number = sqlite3_last_insert_rowid(finder->db);
    }
    if (error == 0 && finder->known.count >= KNOWN_MAX) {
        error = write_sightings(finder);
        clear_name_cache(finder);
    }
    if (error != 0) {
        return error;
    }
    struct known *known = malloc(sizeof *known + key.length);
    *known = (struct known){.number = number};
    memcpy(known->key, key.bytes, key.length);
    known->entry.key = gs_slice_make(known->key, key.length);
    gs_table_insert(&finder->known, &known->entry);
    *ret_known = known;
    return 0;
}

static int sight(struct gs_finder *finder, enum kind kind, struct gs_slice name, uint64_t position) {
    uint8_t bytes[NAME_BYTES];
    struct gs_slice key = make_key(kind, name, bytes);
    struct known *known = (struct known *)gs_table_find(&finder->known, key);
    int error = known == NULL ? know(finder, key, &known) : 0;
    if (error != 0 || known->position == position) {
        return error;
    }
    if (known->position == 0) {
        known->next_unwritten = finder->unwritten;
        finder->unwritten = known;
    } else if (position - known->position <= FOLLOWING) {
        known->following |= UINT64_C(1) << (position - known->position - 1);
        return 0;
    } else {
        error = write_sighting(finder, known);
    }
    known->position = position;
    known->following = 0;
    return error;
}

static int sight_subject(struct gs_finder *finder, struct gs_subject_key key, uint64_t position) {
    return sight(finder, SUBJECT, gs_slice_make(key.bytes, sizeof key.bytes), position);
}

static int sight_actor(struct gs_finder *finder, struct gs_slice actor, uint64_t position) {
    struct gs_subject_key keys[2];
    const int count = gs_subject_keys_of_actor(actor, keys);
    const int error = sight_subject(finder, keys[0], position);
    return error == 0 && count > 1 ? sight_subject(finder, keys[1], position) : error;
}

/* Consecutive events usually have the same names, and comparing a name costs less than looking it up. */
static int sight_if_new(struct gs_finder *finder, enum kind kind, struct gs_slice name, struct gs_slice *previous,
                        uint64_t position) {
    const bool same = previous->bytes != NULL && gs_slice_compare(*previous, name) == 0;
    *previous = name;
    return same ? 0 : kind == SUBJECT ? sight_actor(finder, name, position) : sight(finder, kind, name, position);
}

static int sight_events(struct gs_finder *finder, const struct gs_event *events, uint32_t count, uint64_t position) {
    struct gs_slice actor = {0};
    struct gs_slice event_type = {0};
    struct gs_slice aggregate_type = {0};
    bool changes = false;
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_actor_id player;
        error = sight_if_new(finder, SUBJECT, events[i].actor, &actor, position);
        if (error == 0 && events[i].detached.length > 0 && gs_actor_find_player(events[i].detached, &player)) {
            error = sight_subject(finder, gs_subject_key(&player), position);
        }
        error = error != 0 ? error : sight_if_new(finder, EVENT_TYPE, events[i].event_type, &event_type, position);
        for (uint32_t j = 0; j < events[i].change_count && error == 0; j++) {
            error =
                sight_if_new(finder, AGGREGATE_TYPE, events[i].changes[j].aggregate_type, &aggregate_type, position);
            changes = true;
        }
    }
    return error == 0 && changes ? sight(finder, CHANGE, (struct gs_slice){0}, position) : error;
}

static int read_head(struct gs_slice bytes, struct gs_batch_head *ret_head) {
    return gs_record_parse_head(bytes, NULL, ret_head) == 0 ? 0 : GS_ECORRUPT;
}

static int note_record(struct gs_finder *finder, uint64_t position, struct gs_slice bytes) {
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    struct gs_record record;
    int error = gs_log_decode(bytes, &arena, &record, &head, &events);
    error = error == 0 ? gs_record_peek_detached(&record, events, head.count) : error;
    error = error == 0 ? error : GS_ECORRUPT;
    if (error == 0 && head.count > 0) {
        const int64_t block[] = {(int64_t)(position / GS_FINDER_BLOCK), (int64_t)gs_hlc_ms(head.clock_first),
                                 (int64_t)gs_hlc_ms(head.clock_last)};
        error = run(finder, WIDEN, block, 3, NULL);
    }
    error = error == 0 ? sight_events(finder, events, head.count, position) : error;
    gs_arena_close(&arena);
    return error;
}

/* Reads a record that may be gone: then `record` is empty. */
static int read_record(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *record) {
    record->length = 0;
    int error = reader->methods->record(reader, position, record);
    return error == GS_ENOTFOUND ? 0 : error;
}

static int write_noted(struct gs_finder *finder) {
    sqlite3_stmt *note = finder->statements[NOTE];
    (void)sqlite3_bind_int64(note, 1, (int64_t)finder->position); /* a failure shows at the step */
    (void)sqlite3_bind_blob(note, 2, finder->hash.bytes, sizeof finder->hash.bytes, SQLITE_STATIC);
    (void)sqlite3_bind_int64(note, 3, (int64_t)finder->gone);
    return run(finder, NOTE, NULL, 0, NULL);
}

/* Retention removes records only up to the log's base, so a later one that is missing has been damaged. */
static int note_missing(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t position,
                        struct gs_base *base) {
    const int64_t number = (int64_t)position;
    const int error = position > base->position ? reader->methods->base(reader, base) : 0;
    return error == 0 && position > base->position ? run(finder, DOUBT, &number, 1, NULL) : error;
}

static int note_records(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t last) {
    struct gs_buffer record = {0};
    struct gs_base base = {0};
    size_t bytes = 0;
    int error = 0;
    for (uint32_t i = 0; error == 0 && finder->position < last && i < GS_FINDER_SLICE && bytes < SLICE_BYTES; i++) {
        error = read_record(reader, finder->position + 1, &record);
        finder->hash = no_hash;
        if (error == 0 && record.length > 0) {
            error = note_record(finder, finder->position + 1, gs_slice_make(record.bytes, record.length));
        } else if (error == 0) {
            error = note_missing(finder, reader, finder->position + 1, &base);
        }
        finder->position += error == 0 ? 1 : 0;
        bytes += record.length;
    }
    if (error == 0 && record.length > 0) { /* only the last batch is hashed */
        struct gs_batch_head head = {0};
        error = read_head(gs_slice_make(record.bytes, record.length), &head);
        finder->hash = head.hash;
    }
    gs_base_close(&base);
    gs_buffer_close(&record);
    return error;
}

static int read_noted(struct gs_finder *finder) {
    sqlite3_stmt *noted = finder->statements[NOTED];
    int result = sqlite3_step(noted);
    finder->hash = no_hash;
    if (result == SQLITE_ROW) {
        finder->position = (uint64_t)sqlite3_column_int64(noted, 0);
        finder->gone = (uint64_t)sqlite3_column_int64(noted, 2);
        (void)gs_sqlite_copy(noted, 1, sizeof finder->hash.bytes, finder->hash.bytes);
    }
    (void)sqlite3_reset(noted); /* repeats the error of the step */
    return result == SQLITE_ROW ? 0 : fail(finder, result);
}

/* Moves the rows of the names from `first` up to, but excluding, `end` from `recent` to `sightings`. */
static int move_names(struct gs_finder *finder, int64_t first, int64_t end) {
    int64_t numbers[] = {0, first, end};
    int error = 0;
    for (; error == 0 && first < end; numbers[0]++) {
        error = run(finder, GENERATION_UP, numbers, 1, &numbers[0]);
        error = error == 0 ? run(finder, MOVE, numbers, 3, NULL) : error;
        error = error == 0 ? run(finder, MOVED, numbers, 3, NULL) : error;
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Moves the rows of those names whose turn comes with the records after `from`. The turns follow from the position
 * alone, so restarts skip no name. They change only when the number of names doubles. */
static int sweep(struct gs_finder *finder, uint64_t from) {
    int64_t last = 0;
    int64_t names = 1;
    int error = run(finder, LAST_NAME, NULL, 0, &last);
    while (names <= last) {
        names *= 2;
    }
    const int64_t first = names * (int64_t)(from % SWEEP) / SWEEP;
    const int64_t end = names * (int64_t)(from % SWEEP + finder->position - from) / SWEEP;
    error = error == 0 ? move_names(finder, first, end) : error;
    return error == 0 ? move_names(finder, 0, end - names) : error;
}

/* Commits or rolls back the slice after `from`. Names that were rolled back must not stay cached. */
static int end_slice(struct gs_finder *finder, uint64_t from, int error) {
    error = error == 0 ? write_sightings(finder) : error;
    error = error == 0 ? sweep(finder, from) : error;
    error = error == 0 ? write_noted(finder) : error;
    error = error == 0 ? run(finder, COMMIT, NULL, 0, NULL) : error;
    if (error != 0) {
        if (!sqlite3_get_autocommit(finder->db)) {
            (void)run(finder, ROLLBACK, NULL, 0, NULL); /* the next BEGIN tells if it failed */
        }
        clear_name_cache(finder);
        (void)read_noted(finder); /* the next slice tells if it failed */
    }
    return error;
}

/* --- another log, and records that are gone --- */

/* Tests whether the last indexed record is still in the log. If not, the log was truncated or replaced. */
static int is_of_this_log(const struct gs_finder *finder, struct gs_history_reader *reader, uint64_t last,
                          bool *ret_same) {
    struct gs_buffer record = {0};
    struct gs_batch_head head = {0};
    *ret_same = finder->position == 0;
    if (finder->position == 0 || finder->position > last) {
        return 0;
    }
    int error = read_record(reader, finder->position, &record);
    if (error == 0 && record.length > 0) {
        error = read_head(gs_slice_make(record.bytes, record.length), &head);
    }
    *ret_same = error == 0 && memcmp(&head.hash, &finder->hash, sizeof head.hash) == 0;
    gs_buffer_close(&record);
    return error;
}

static int start_anew(struct gs_finder *finder) {
    clear_name_cache(finder);
    finder->position = finder->gone = finder->forgets = 0;
    finder->hash = no_hash;
    const char *const sql =
        "DELETE FROM sightings; DELETE FROM recent; DELETE FROM names; DELETE FROM blocks; DELETE FROM doubted";
    const int result = sqlite3_exec(finder->db, sql, NULL, NULL, NULL);
    return result == SQLITE_OK ? 0 : fail(finder, result);
}

/* Finds how much of the log's beginning has been removed. */
static int find_removed(struct gs_finder *finder, struct gs_history_reader *reader) {
    struct gs_buffer record = {0};
    uint64_t gone = finder->gone;
    int error = 0;
    for (int i = 0; error == 0 && i < CLEAN_POSITIONS && gone < finder->position; i++) {
        error = read_record(reader, gone + 1, &record);
        if (error != 0 || record.length > 0) {
            break;
        }
        gone++;
    }
    gs_buffer_close(&record);
    finder->forgets = gone > finder->gone ? gone : 0;
    finder->cleaned = 0;
    return error;
}

static int prune_some(struct gs_finder *finder) {
    const int64_t first = finder->cleaned + 1; /* Names are numbered without gaps. */
    int error = move_names(finder, first, first + CLEAN_NAMES);
    for (int i = 0; error == 0 && i < CLEAN_NAMES; i++) {
        int64_t numbers[] = {0, (int64_t)finder->forgets};
        error = run(finder, NEXT_NAMES, &finder->cleaned, 1, &numbers[0]);
        error = error == 0 ? run(finder, FORGET, numbers, 2, NULL) : error;
        finder->cleaned = error == 0 ? numbers[0] : finder->cleaned;
    }
    if (error == GS_ENOTFOUND) { /* that was the last name */
        finder->gone = finder->forgets;
        finder->forgets = 0;
        error = 0;
    }
    return error;
}

static int extend(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t last, uint64_t indexed) {
    bool same = false;
    int error = is_of_this_log(finder, reader, last, &same);
    if (error != 0) {
        return error;
    }
    if (same && finder->position >= indexed && finder->forgets == 0) {
        return ++finder->turns % CLEAN_EVERY == 0 ? find_removed(finder, reader) : 0;
    }
    error = run(finder, BEGIN, NULL, 0, NULL);
    error = error == 0 && !same ? start_anew(finder) : error;
    error = error == 0 && finder->forgets > 0 ? prune_some(finder) : error;
    const uint64_t from = finder->position;
    error = error == 0 ? note_records(finder, reader, indexed) : error;
    return end_slice(finder, from, error);
}

static void remove_database(const char *database) {
    static const char *const ends[] = {"", "-wal", "-shm"};
    char path[PATH_MAX];
    for (int i = 0; i < 3; i++) {
        (void)snprintf(path, sizeof path, "%s%s", database, ends[i]);
        (void)unlink(path); /* the next open tells if it is still there */
    }
}

static int open_database(struct gs_finder *finder);
static void close_database(struct gs_finder *finder);

/* All of the index can be made again from the log. */
static int replace_database(struct gs_finder *finder) {
    close_database(finder);
    clear_name_cache(finder);
    finder->position = finder->gone = finder->forgets = 0;
    finder->lacks_doubted = false;
    if (finder->path != NULL) {
        remove_database(finder->path);
    }
    const int error = open_database(finder);
    finder->is_unusable = error != 0;
    finder->failure = error != 0 ? sqlite3_errcode(finder->db) : SQLITE_OK;
    return error;
}

/* Another thread may have indexed records that are newer than the reader's transaction. Only a new transaction can
 * tell that from a log that has become shorter. */
static int follow_once(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t *ret_left) {
    uint64_t last = 0;
    uint64_t indexed = 0;
    finder->failure = SQLITE_OK;
    int error = reader->methods->extent(reader, &last, &indexed);
    if (error == 0 && (finder->position > last || finder->rebuilds_until > indexed)) {
        reader->methods->end(reader);
        error = reader->methods->begin(reader) == 0 ? reader->methods->extent(reader, &last, &indexed) : GS_ESTORE;
    }
    error = error == 0 && finder->is_unusable ? replace_database(finder) : error;
    error = error == 0 ? extend(finder, reader, last, indexed) : error;
    *ret_left = finder->position < indexed ? indexed - finder->position : 0;
    if (error == 0 && (*ret_left == 0 || finder->position >= finder->rebuilds_until)) {
        finder->rebuilds_until = 0;
    }
    return error;
}

bool gs_finder_is_rebuilding(const struct gs_finder *finder) {
    return finder->rebuilds_until > 0;
}

int gs_finder_follow(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t *ret_left) {
    pthread_mutex_lock(&finder->lock);
    int error = follow_once(finder, reader, ret_left);
    error = error == GS_EIO && finder->is_unusable ? follow_once(finder, reader, ret_left) : error;
    gs_job_health_report(GS_JOB_ID_SEARCH_INDEX, finder->failure != SQLITE_OK ? error : 0,
                         sqlite3_errstr(finder->failure));
    pthread_mutex_unlock(&finder->lock);
    return error;
}

/* A row that begins up to `after` must also lose its later bits, which would hide the rows of new records. */
static int delete_after(struct gs_finder *finder, long long after) {
    char *sql = sqlite3_mprintf(
        "DELETE FROM sightings WHERE name IN (SELECT number FROM names) AND position > %lld; "
        "UPDATE sightings SET following = following & ((1 << (%lld - position)) - 1) WHERE name IN (SELECT number FROM "
        "names) AND position > %lld; "
        "DELETE FROM recent WHERE generation >= %lld AND position > %lld; "
        "UPDATE recent SET following = following & ((1 << (%lld - position)) - 1) WHERE generation >= %lld AND "
        "position > %lld; "
        "DELETE FROM blocks WHERE number > %lld; DELETE FROM doubted WHERE position > %lld",
        after, after, after - FOLLOWING, after / GENERATION, after, after, (after - FOLLOWING) / GENERATION,
        after - FOLLOWING, after / GS_FINDER_BLOCK, after);
    const int result = sqlite3_exec(finder->db, sql, NULL, NULL, NULL);
    sqlite3_free(sql);
    return result == SQLITE_OK ? 0 : fail(finder, result);
}

void gs_finder_rewind(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t after) {
    struct gs_buffer record = {0};
    struct gs_batch_head head = {0};
    bool same = false;
    pthread_mutex_lock(&finder->lock);
    int error = finder->position > after ? is_of_this_log(finder, reader, UINT64_MAX, &same) : 0;
    error = same ? read_record(reader, after, &record) : error;
    error = error == 0 && record.length > 0 ? read_head(gs_slice_make(record.bytes, record.length), &head) : error;
    gs_buffer_close(&record);
    if (error == 0 && same && finder->gone <= after && finder->forgets <= after) {
        error = run(finder, BEGIN, NULL, 0, NULL);
        finder->position = after;
        finder->hash = head.hash;
        (void)end_slice(finder, after,
                        error != 0 ? error : delete_after(finder, (long long)after)); /* see the header */
    }
    pthread_mutex_unlock(&finder->lock);
}

void gs_finder_doubt(struct gs_finder *finder, const uint64_t *positions, uint32_t count) {
    pthread_mutex_lock(&finder->lock);
    for (uint32_t i = 0; i < count && !finder->is_unusable; i++) {
        const int64_t position = (int64_t)positions[i];
        finder->lacks_doubted |= run(finder, DOUBT, &position, 1, NULL) != 0;
    }
    pthread_mutex_unlock(&finder->lock);
}

/* --- Searching --- */

struct names {
    int64_t numbers[3];
    int count;
};

static int add_name(struct gs_finder *finder, enum kind kind, struct gs_slice name, struct names *names) {
    uint8_t bytes[NAME_BYTES];
    return name.length > GS_ACTOR_BYTES_MAX
               ? GS_ENOTFOUND
               : run_name(finder, NAME_FIND, make_key(kind, name, bytes), &names->numbers[names->count++]);
}

static int add_subject(struct gs_finder *finder, struct gs_actor_id id, struct names *names) {
    const struct gs_subject_key key = gs_subject_key(&id);
    return add_name(finder, SUBJECT, gs_slice_make(key.bytes, sizeof key.bytes), names);
}

/* A query without names selects events with changes, because an idle region's log is full of acknowledgments. */
static int find_names(struct gs_finder *finder, const struct gs_finder_question *question, struct names *ret_names) {
    int error = question->actor.length > 0 ? add_subject(finder, gs_actor_id_from_name(question->actor), ret_names) : 0;
    if (error == 0 && question->event_type.length > 0) {
        error = add_name(finder, EVENT_TYPE, question->event_type, ret_names);
    }
    if (error == 0 && question->aggregate_type.length > 0) {
        error = add_name(finder, AGGREGATE_TYPE, question->aggregate_type, ret_names);
    }
    return error == 0 && ret_names->count == 0 ? add_name(finder, CHANGE, (struct gs_slice){0}, ret_names) : error;
}

/* Moves to the nearest block that may have events of that time. */
static int move_to_time(struct gs_finder *finder, const struct gs_finder_question *question, bool back, int64_t *at) {
    const int64_t numbers[] = {*at / GS_FINDER_BLOCK, gs_sqlite_clamp(question->from_ms),
                               gs_sqlite_clamp(question->to_ms)};
    int64_t block = 0;
    int error = run(finder, back ? BLOCK_DOWN : BLOCK_UP, numbers, 3, &block);
    if (error == 0 && block != numbers[0]) {
        *at = back ? (block + 1) * GS_FINDER_BLOCK - 1 : block * GS_FINDER_BLOCK;
    }
    return error;
}

/* Reads the name's nearest row in one table. `numbers` has the name, the position and, for `recent`, the generation.
 * Returns 0, GS_ENOTFOUND or GS_EIO. */
static int read_row(struct gs_finder *finder, enum statement which, const int64_t numbers[3], int64_t *ret_position,
                    uint64_t *ret_following) {
    sqlite3_stmt *statement = finder->statements[which];
    for (int i = 0; i < 3 && i < sqlite3_bind_parameter_count(statement); i++) {
        (void)sqlite3_bind_int64(statement, i + 1, numbers[i]); /* a failure shows at the step */
    }
    const int result = sqlite3_step(statement);
    if (result == SQLITE_ROW) {
        *ret_position = sqlite3_column_int64(statement, 0);
        *ret_following = (uint64_t)sqlite3_column_int64(statement, 1);
    }
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    return result == SQLITE_ROW ? 0 : result == SQLITE_DONE ? GS_ENOTFOUND : fail(finder, result);
}

/* Reads the name's nearest row that begins at `at` or later, or with `back`, at `at` or earlier. */
static int find_row(struct gs_finder *finder, int64_t name, int64_t at, bool back, int64_t *ret_position,
                    uint64_t *ret_following) {
    int64_t numbers[] = {name, at, at / GENERATION};
    int error = back ? GS_ENOTFOUND : read_row(finder, UP, numbers, ret_position, ret_following);
    for (; error == GS_ENOTFOUND; numbers[2] += back ? -1 : 1) {
        error = run(finder, back ? GENERATION_DOWN : GENERATION_UP, &numbers[2], 1, &numbers[2]);
        if (error != 0) {
            return error == GS_ENOTFOUND && back ? read_row(finder, DOWN, numbers, ret_position, ret_following) : error;
        }
        error = read_row(finder, back ? RECENT_DOWN : RECENT_UP, numbers, ret_position, ret_following);
    }
    return error;
}

/* Finds the nearest record with the name, from `at` on or back from there. */
static int find_name(struct gs_finder *finder, int64_t name, int64_t at, bool back, int64_t *ret_position) {
    int64_t start = 0;
    uint64_t following = 0;
    const int error = find_row(finder, name, at, true, &start, &following);
    if (error == GS_EIO) {
        return error;
    }
    const uint64_t bits = error == 0 ? following << 1 | 1 : 0;
    int64_t bit = back && at - start > FOLLOWING ? FOLLOWING : at - start;
    for (; bit >= 0 && bit <= FOLLOWING; bit += back ? -1 : 1) {
        if ((bits >> bit & 1) != 0) {
            *ret_position = start + bit;
            return 0;
        }
    }
    return back ? GS_ENOTFOUND : find_row(finder, name, at, false, ret_position, &following);
}

/* Intersects the names' positions by advancing each one until all agree. */
static int find(struct gs_finder *finder, const struct gs_finder_question *question, const struct names *names,
                bool back, int64_t *at) {
    int agree = 0;
    int error = move_to_time(finder, question, back, at);
    for (int i = 0; error == 0 && agree < names->count; i = (i + 1) % names->count) {
        int64_t next = *at;
        error = find_name(finder, names->numbers[i], *at, back, &next);
        agree = next == *at ? agree + 1 : 1;
        bool other_block = next / GS_FINDER_BLOCK != *at / GS_FINDER_BLOCK;
        *at = next;
        if (error == 0 && other_block) {
            error = move_to_time(finder, question, back, at);
            agree = *at == next ? agree : 0;
        }
    }
    return error;
}

static int search(struct gs_finder *finder, const struct gs_finder_question *question, uint64_t position, bool back,
                  uint64_t *ret_position) {
    struct names names = {.count = 0};
    bool outside = position == 0 || (!back && position > finder->position);
    int64_t at = (int64_t)(position < finder->position ? position : finder->position);
    const int64_t gone = (int64_t)finder->gone; /* a row that is partly gone is retained whole */
    at = !back && at <= gone ? gone + 1 : at;
    int error = outside ? GS_ENOTFOUND : find_names(finder, question, &names);
    error = error == 0 ? find(finder, question, &names, back, &at) : error;
    error = error == 0 && (at <= gone || at > (int64_t)finder->position) ? GS_ENOTFOUND : error;
    if (error == 0) {
        *ret_position = (uint64_t)at;
    }
    return error;
}

int gs_finder_next(struct gs_finder *finder, const struct gs_finder_question *question, uint64_t position, bool back,
                   uint64_t *ret_position) {
    pthread_mutex_lock(&finder->lock);
    int error = finder->is_unusable || finder->rebuilds_until > 0
                    ? GS_EINDEXING
                    : search(finder, question, position, back, ret_position);
    error = finder->is_unusable ? GS_EINDEXING : error;
    pthread_mutex_unlock(&finder->lock);
    return error;
}

static int find_subject(struct gs_finder *finder, const struct gs_actor_id *id, int64_t at, uint64_t *ret_position) {
    struct names names = {.count = 0};
    int64_t sighted = (int64_t)finder->position + 1;
    int64_t doubted = sighted;
    int error = add_subject(finder, *id, &names);
    error = error == 0 ? find_name(finder, names.numbers[0], at, false, &sighted) : error;
    if (error == GS_EIO || run(finder, DOUBTED_UP, &at, 1, &doubted) == GS_EIO) {
        return GS_EIO;
    }
    *ret_position = (uint64_t)(doubted < sighted ? doubted : sighted);
    return 0;
}

int gs_finder_next_of_subject(struct gs_finder *finder, const struct gs_actor_id *id, uint64_t position, bool waits,
                              uint64_t *ret_position) {
    if ((waits ? pthread_mutex_lock(&finder->lock) : pthread_mutex_trylock(&finder->lock)) != 0) {
        return GS_EBUSY;
    }
    const int error = finder->lacks_doubted || finder->is_unusable ? GS_EIO
                      : position > finder->position                ? GS_ENOTFOUND
                                                    : find_subject(finder, id, (int64_t)position, ret_position);
    pthread_mutex_unlock(&finder->lock);
    return error;
}

int gs_finder_last(struct gs_finder *finder, uint64_t *ret_position, gs_hash *ret_hash) {
    if (pthread_mutex_trylock(&finder->lock) != 0) {
        return GS_EBUSY;
    }
    *ret_position = finder->position;
    *ret_hash = finder->hash;
    pthread_mutex_unlock(&finder->lock);
    return 0;
}

/* --- Opening and closing --- */

/* −1: it cannot be read. */
static int read_pragma(sqlite3 *db, const char *sql) {
    int64_t number = -1;
    (void)gs_sqlite_query_number(db, sql, &number);
    return (int)number;
}

static int open_database(struct gs_finder *finder) {
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    int result = sqlite3_open_v2(finder->path != NULL ? finder->path : ":memory:", &finder->db, flags, NULL);
    if (result == SQLITE_OK) {
        result = sqlite3_exec(finder->db,
                              "PRAGMA cell_size_check = ON; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL",
                              NULL, NULL, NULL);
    }
    const bool is_known = result != SQLITE_OK || read_pragma(finder->db, "PRAGMA user_version") == VERSION;
    if (!is_known && read_pragma(finder->db, "PRAGMA schema_version") != 0) {
        return GS_EIO; /* of another version, or of something else */
    }
    result = result == SQLITE_OK ? sqlite3_exec(finder->db, schema, NULL, NULL, NULL) : result;
    result = result == SQLITE_OK && !is_known ? sqlite3_exec(finder->db, set_version, NULL, NULL, NULL) : result;
    result =
        result == SQLITE_OK ? gs_sqlite_prepare_all(finder->db, texts, finder->statements, STATEMENT_COUNT) : result;
    return result == SQLITE_OK ? read_noted(finder) : GS_EIO;
}

static void close_database(struct gs_finder *finder) {
    gs_sqlite_finalize_all(finder->statements, STATEMENT_COUNT);
    (void)sqlite3_close(finder->db); /* without statements it cannot be busy */
    finder->db = NULL;
}

void gs_finder_close(struct gs_finder *finder) {
    if (finder == NULL) {
        return;
    }
    close_database(finder);
    clear_name_cache(finder);
    pthread_mutex_destroy(&finder->lock);
    free(finder->path);
    free(finder);
}

/* `path` is NULL for an index in memory. */
static int open_index(const char *path, struct gs_finder **ret_finder, struct gs_problem *problem) {
    struct gs_finder *finder = calloc(1, sizeof *finder);
    pthread_mutex_init(&finder->lock, NULL);
    randombytes_buf(finder->known.secret, sizeof finder->known.secret);
    finder->path = path != NULL ? strdup(path) : NULL;
    int error = open_database(finder);
    if (error == GS_EIO && path != NULL) {
        (void)replace_database(finder); /* after a failure, each slice tries again */
        finder->rebuilds_until = UINT64_MAX;
        error = 0;
    }
    if (error != 0) {
        (void)gs_problem_set(problem, error, NULL, "%s: %s", path != NULL ? path : "the search index",
                             finder->db != NULL ? sqlite3_errmsg(finder->db) : gs_error_message(error));
        gs_finder_close(finder);
        return error;
    }
    *ret_finder = finder;
    return 0;
}

int gs_finder_open(const char *directory, struct gs_finder **ret_finder, struct gs_problem *problem) {
    char path[PATH_MAX - 12];
    char old_path[PATH_MAX - 8];
    if (directory == NULL) {
        return open_index(NULL, ret_finder, problem);
    }
    const int length = snprintf(path, sizeof path, "%s/finder.db", directory);
    if (length < 0 || (size_t)length >= sizeof path) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the path of finder.db is too long");
    }
    /* A stored data directory can have a second index, with the names of actors, which no erasure would remove. */
    (void)snprintf(old_path, sizeof old_path, "%s.old", path);
    remove_database(old_path);
    return open_index(path, ret_finder, problem);
}
