#include "node/store/audit/subjects.h"

#include "gossip/actor.h"
#include "node/model/actor.h"
#include "node/store/audit/pack.h"
#include "node/store/sqlite/values.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>

enum { GROUP_BLOCKS = 64, GROUP_ENTRIES = GROUP_BLOCKS * GS_AUDIT_BLOCK, SEGMENT_GROUPS = 16 };

enum { COVERED, COVER, OLDEST, NEWEST, ROWS, PACKS, ADD, FIND, DROP, STATEMENTS };

static_assert((int)STATEMENTS == (int)GS_AUDIT_SUBJECT_STATEMENTS, "every statement has a slot");

static const char *const schema =
    "CREATE TABLE IF NOT EXISTS audit_subjects (segment INTEGER NOT NULL, hash INTEGER NOT NULL, "
    "group_number INTEGER NOT NULL, blocks INTEGER NOT NULL, PRIMARY KEY (segment, hash, group_number)) "
    "STRICT, WITHOUT ROWID;"
    "CREATE TABLE IF NOT EXISTS audit_subjects_covered (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), "
    "first_group INTEGER NOT NULL, end_group INTEGER NOT NULL) STRICT;"
    "INSERT OR IGNORE INTO audit_subjects_covered VALUES (1, 0, 0)";

/* A pack's entries belong to one block, so its key stands for all of them. */
static const char *const texts[STATEMENTS] = {
    [COVERED] = "SELECT first_group, end_group FROM audit_subjects_covered",
    [COVER] = "UPDATE audit_subjects_covered SET first_group = ?1, end_group = ?2",
    [OLDEST] = "SELECT coalesce(min(n), -1) FROM (SELECT min(number) AS n FROM audit_log WHERE number >= ?1 "
               "UNION ALL SELECT min(first) FROM audit_packs WHERE first >= ?1)",
    [NEWEST] = "SELECT coalesce(max(n), -1) FROM (SELECT max(number) AS n FROM audit_log "
               "UNION ALL SELECT max(first) FROM audit_packs)",
    [ROWS] = "SELECT number, subject FROM audit_log WHERE number >= ?1 AND number < ?2",
    [PACKS] = "SELECT first, entries FROM audit_packs WHERE first >= ?1 AND first < ?2",
    [ADD] = "INSERT INTO audit_subjects VALUES (?1, ?2, ?3, ?4) "
            "ON CONFLICT DO UPDATE SET blocks = blocks | excluded.blocks",
    [FIND] = "SELECT group_number, blocks FROM audit_subjects WHERE segment = ?1 AND hash = ?2 AND group_number <= ?3 "
             "ORDER BY group_number DESC LIMIT 1",
    [DROP] = "DELETE FROM audit_subjects WHERE segment <= ?1 AND group_number < ?2",
};

/* The indexed groups. No entry precedes them. */
struct covered {
    int64_t first, end;
};

/* Copies the columns of the statement's first row, if it has one, to `ret_row`. */
static int run(struct gs_audit_subjects *subjects, int which, const int64_t *numbers, int count, int64_t *ret_row) {
    sqlite3_stmt *statement = subjects->statements[which];
    const int result = gs_sqlite_step(statement, numbers, count);
    for (int i = 0; result == SQLITE_ROW && ret_row != NULL && i < sqlite3_column_count(statement); i++) {
        ret_row[i] = sqlite3_column_int64(statement, i);
    }
    (void)sqlite3_reset(statement); /* repeats the error of the step */
    return result == SQLITE_ROW || result == SQLITE_DONE ? SQLITE_OK : result;
}

static int read_covered(struct gs_audit_subjects *subjects, struct covered *ret_covered) {
    int64_t row[2] = {0};
    const int result = run(subjects, COVERED, NULL, 0, row);
    *ret_covered = (struct covered){row[0], row[1]};
    return result;
}

/* --- Hashes --- */

static int32_t hash_text(struct gs_slice text) {
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    uint8_t hash[crypto_shorthash_BYTES];
    (void)crypto_shorthash(hash, text.bytes, text.length, key); /* always 0 */
    return (int32_t)(hash[0] | hash[1] << 8 | hash[2] << 16 | (hash[3] & 127) << 24);
}

/* A player's subject has the same hash as player:PLAYER_ID, so that one row serves both names. */
static int32_t hash_subject(struct gs_slice subject) {
    char name[GS_ACTOR_NAME_BY_ID_LENGTH];
    if (!gs_actor_is_player(subject)) {
        return hash_text(subject);
    }
    const struct gs_player_names player = gs_audit_hash_player(subject);
    return hash_text(gs_actor_name_by_id(gs_player_id(&player), name));
}

/* --- Indexing --- */

struct subject {
    struct gs_table_entry entry;
    uint64_t blocks;
};

struct group {
    int64_t number;
    struct gs_table subjects;
    struct gs_arena arena; /* holds the subjects and their rows */
};

struct row {
    int32_t hash;
    uint64_t blocks;
};

static int note_entry(struct group *group, int64_t number, struct gs_slice name) {
    if (name.length == 0) {
        return SQLITE_OK;
    }
    struct subject *subject = (struct subject *)gs_table_find(&group->subjects, name);
    if (subject == NULL) {
        const void *copy = gs_arena_copy(&group->arena, name.bytes, name.length);
        subject = gs_arena_alloc(&group->arena, sizeof *subject);
        *subject = (struct subject){.entry.key = gs_slice_make(copy, name.length)};
        gs_table_insert(&group->subjects, &subject->entry);
    }
    subject->blocks |= UINT64_C(1) << (number / GS_AUDIT_BLOCK % GROUP_BLOCKS);
    return SQLITE_OK;
}

static int note_pack(struct group *group, int64_t first, struct gs_slice bytes) {
    struct gs_audit_pack_cursor cursor = {0};
    int result = SQLITE_OK;
    while (result == SQLITE_OK && bytes.length > 0) {
        struct gs_audit_packed packed;
        result = gs_audit_pack_read(&cursor, &bytes, &packed) == 0 ? note_entry(group, first, packed.entry.subject)
                                                                   : SQLITE_CORRUPT;
    }
    return result;
}

static int note_all(sqlite3_stmt *rows, struct group *group, int (*note)(struct group *, int64_t, struct gs_slice)) {
    int result =
        gs_sqlite_step(rows, (const int64_t[]){group->number * GROUP_ENTRIES, (group->number + 1) * GROUP_ENTRIES}, 2);
    while (result == SQLITE_ROW) {
        result = note(group, sqlite3_column_int64(rows, 0), gs_sqlite_bytes(rows, 1));
        result = result == SQLITE_OK ? sqlite3_step(rows) : result;
    }
    (void)sqlite3_reset(rows); /* repeats the error of the step */
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

static int compare_rows(const void *left, const void *right) {
    const struct row *a = left;
    const struct row *b = right;
    return (a->hash > b->hash) - (a->hash < b->hash);
}

/* Inserts the rows in the index's order, so that each page is written once. */
static int write_group(struct gs_audit_subjects *subjects, struct group *group) {
    struct row *rows = gs_arena_alloc(&group->arena, (2 * group->subjects.count + 1) * sizeof *rows);
    size_t count = 0;
    for (struct gs_table_entry *entry = NULL; (entry = gs_table_next(&group->subjects, entry)) != NULL;) {
        const uint64_t blocks = ((const struct subject *)entry)->blocks;
        rows[count++] = (struct row){hash_subject(entry->key), blocks};
        if (gs_actor_names_player_id(entry->key)) { /* With GS_PLAYER_ID_SUBJECTS, it is its own id. */
            rows[count++] = (struct row){hash_text(entry->key), blocks};
        }
    }
    qsort(rows, count, sizeof *rows, compare_rows);
    int result = SQLITE_OK;
    for (size_t i = 0; i < count && result == SQLITE_OK; i++) {
        const int64_t row[] = {group->number / SEGMENT_GROUPS, rows[i].hash, group->number, (int64_t)rows[i].blocks};
        result = run(subjects, ADD, row, 4, NULL);
    }
    return result;
}

static int index_group(struct gs_audit_subjects *subjects, int64_t number) {
    struct group group = {.number = number};
    randombytes_buf(group.subjects.secret, sizeof group.subjects.secret);
    int result = note_all(subjects->statements[ROWS], &group, note_entry);
    result = result == SQLITE_OK ? note_all(subjects->statements[PACKS], &group, note_pack) : result;
    result = result == SQLITE_OK ? write_group(subjects, &group) : result;
    gs_table_close(&group.subjects);
    gs_arena_close(&group.arena);
    return result;
}

int gs_audit_subjects_extend(struct gs_audit_subjects *subjects, bool *ret_found) {
    struct covered covered;
    int64_t next = -1;
    int64_t newest = -1;
    int result = read_covered(subjects, &covered);
    result = result == SQLITE_OK ? run(subjects, OLDEST, &(int64_t){covered.end * GROUP_ENTRIES}, 1, &next) : result;
    result = result == SQLITE_OK ? run(subjects, NEWEST, NULL, 0, &newest) : result;
    const int64_t group = next / GROUP_ENTRIES;
    *ret_found = result == SQLITE_OK && next >= 0 && group < newest / GROUP_ENTRIES;
    if (!*ret_found) {
        return result;
    }
    const int64_t extended[] = {covered.first == covered.end ? group : covered.first, group + 1};
    result = index_group(subjects, group);
    return result == SQLITE_OK ? run(subjects, COVER, extended, 2, NULL) : result;
}

int gs_audit_subjects_trim(struct gs_audit_subjects *subjects) {
    struct covered covered;
    int64_t oldest = -1;
    int result = read_covered(subjects, &covered);
    result = result == SQLITE_OK ? run(subjects, OLDEST, &(int64_t){0}, 1, &oldest) : result;
    const int64_t first = oldest >= 0 && oldest / GROUP_ENTRIES < covered.end ? oldest / GROUP_ENTRIES : covered.end;
    if (result != SQLITE_OK || first <= covered.first) {
        return result;
    }
    /* An empty index starts again at 0, because a restore empties the log and then writes earlier numbers. */
    const int64_t rest[] = {first < covered.end ? first : 0, first < covered.end ? covered.end : 0};
    result = run(subjects, DROP, (const int64_t[]){first / SEGMENT_GROUPS, first}, 2, NULL);
    return result == SQLITE_OK ? run(subjects, COVER, rest, 2, NULL) : result;
}

/* --- Searching --- */

static bool has_block(uint64_t blocks, int64_t bit) {
    return bit >= 0 && (blocks >> bit & 1) != 0;
}

/* Returns the newest run of the group's `blocks` up to `last`. Without one, the run is empty, and precedes the group.
 */
static struct gs_audit_run run_in_group(int64_t group, uint64_t blocks, int64_t last) {
    const int64_t start = group * GROUP_BLOCKS;
    int64_t high = last - start < GROUP_BLOCKS ? last - start : GROUP_BLOCKS - 1;
    while (high >= 0 && !has_block(blocks, high)) {
        high--;
    }
    int64_t low = high + 1;
    while (has_block(blocks, low - 1)) {
        low--;
    }
    return (struct gs_audit_run){start + low, start + high};
}

int gs_audit_subjects_narrow(struct gs_audit_subjects *subjects, struct gs_slice name, int64_t last,
                             struct gs_audit_run *ret_run) {
    struct covered covered;
    int result = read_covered(subjects, &covered);
    if (result != SQLITE_OK || last >= covered.end * GROUP_BLOCKS) {
        *ret_run = (struct gs_audit_run){covered.end * GROUP_BLOCKS, last};
        return result;
    }
    const int32_t hash = gs_actor_names_player_id(name) ? hash_text(name) : hash_subject(name);
    while (result == SQLITE_OK && last >= covered.first * GROUP_BLOCKS) {
        const int64_t segment = last / GROUP_BLOCKS / SEGMENT_GROUPS;
        int64_t row[] = {segment * SEGMENT_GROUPS, 0}; /* Without a row, the search continues before the segment. */
        result = run(subjects, FIND, (const int64_t[]){segment, hash, last / GROUP_BLOCKS}, 3, row);
        *ret_run = run_in_group(row[0], (uint64_t)row[1], last);
        if (ret_run->first <= ret_run->last) {
            return result;
        }
        last = ret_run->last;
    }
    *ret_run = (struct gs_audit_run){0, -1};
    return result;
}

/* --- Opening and closing --- */

int gs_audit_subjects_open(struct gs_audit_subjects *subjects, sqlite3 *db) {
    int result = sqlite3_exec(db, schema, NULL, NULL, NULL);
    return result == SQLITE_OK ? gs_sqlite_prepare_all(db, texts, subjects->statements, STATEMENTS) : result;
}

void gs_audit_subjects_close(struct gs_audit_subjects *subjects) {
    gs_sqlite_finalize_all(subjects->statements, STATEMENTS);
}
