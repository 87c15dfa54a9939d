#include "node/store/audit/blocks.h"

#include "gossip/actor.h"
#include "node/base/id_subjects.h"
#include "node/model/actor.h"
#include "node/store/sqlite/values.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

enum {
    GO_ON_BLOCKS = 8, /* The number of old blocks indexed in one step. */
    PROBES = 4,       /* bits of the filter for each name */
    TEXT = 'x',       /* what a name in the filter is */
    PATH = 'p',
    PLAYER_ID = 'i',
    HAS_PLAYER_IDS = 1 << 30 /* a bit of `kinds` */
};

enum { READ, WRITE, COVER, FIND, ENTRIES, DROP, STATEMENTS };

static const char *const schema =
    "CREATE TABLE IF NOT EXISTS audit_blocks (number INTEGER PRIMARY KEY, least INTEGER NOT NULL, greatest INTEGER NOT "
    "NULL, kinds INTEGER NOT NULL, names BLOB NOT NULL) STRICT;"
    "CREATE TABLE IF NOT EXISTS audit_covered (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), covered INTEGER NOT "
    "NULL, last INTEGER NOT NULL) STRICT;"
    "INSERT OR IGNORE INTO audit_covered VALUES (1, 0, 0)";

static const char *const texts[STATEMENTS] = {
    [READ] = "SELECT least, greatest, kinds, names FROM audit_blocks WHERE number = ?1",
    [WRITE] = "INSERT OR REPLACE INTO audit_blocks VALUES (?1, ?2, ?3, ?4, ?5)",
    [COVER] = "UPDATE audit_covered SET covered = ?1, last = ?2",
    [FIND] = "SELECT number, names, kinds FROM audit_blocks WHERE number <= ?1 AND number >= ?2 AND greatest >= ?3 AND "
             "least <= ?4 AND kinds & ?5 ORDER BY number DESC",
    [ENTRIES] = "SELECT number, time, last, kind, subject, target FROM audit_log WHERE number >= ?1 AND number < ?2",
    [DROP] = "DELETE FROM audit_blocks WHERE number < (SELECT min(lowest) FROM (SELECT min(number) AS lowest FROM "
             "audit_log UNION ALL SELECT min(first) FROM audit_packs)) / ?1",
};

static_assert((int)STATEMENTS <= (int)GS_AUDIT_BLOCK_STATEMENTS, "each has its place");

static int run(struct gs_audit_blocks *blocks, int which) {
    return gs_sqlite_execute(blocks->statements[which], SQLITE_OK);
}

static int bind(struct gs_audit_blocks *blocks, int which, const int64_t *numbers, int count) {
    int result = SQLITE_OK;
    for (int i = 0; i < count && result == SQLITE_OK; i++) {
        result = sqlite3_bind_int64(blocks->statements[which], i + 1, numbers[i]);
    }
    return result;
}

/* --- the filter --- */

/* Adds a name, or looks whether it may be there. */
static bool probe(uint8_t names[GS_AUDIT_NAMES], uint8_t kind, struct gs_slice name, bool adds) {
    uint8_t key[crypto_shorthash_KEYBYTES] = {kind};
    uint8_t hash[crypto_shorthash_BYTES];
    bool there = true;
    (void)crypto_shorthash(hash, name.bytes, name.length, key); /* always 0 */
    for (size_t i = 0; i < PROBES; i++) {
        uint32_t bit = (uint32_t)(hash[2 * i] | hash[2 * i + 1] << 8) % (GS_AUDIT_NAMES * 8);
        uint8_t mask = (uint8_t)(1 << bit % 8);
        there = there && (names[bit / 8] & mask) != 0;
        names[bit / 8] = adds ? names[bit / 8] | mask : names[bit / 8];
    }
    return there;
}

/* The filter holds a path's directories and the start of its last segment. Returns the length of the longest such
 * prefix within `length` bytes, or 0. */
static size_t stem_of(struct gs_slice path, size_t length) {
    static const size_t stems[] = {1, 2, 3, 4, 6, 8, 12, 16, 24, 32, 48};
    size_t folder = length;
    size_t stem = 0;
    while (folder > 0 && path.bytes[folder - 1] != '/') {
        folder--;
    }
    for (size_t i = 0; i < sizeof stems / sizeof stems[0]; i++) {
        stem = folder + stems[i] <= length ? folder + stems[i] : stem;
    }
    return stem > 0 ? stem : folder;
}

/* Replaces the recent text, and returns the length of the prefix that the two have in common. */
static size_t replace_recent(struct gs_audit_recent *recent, struct gs_slice text) {
    size_t shared = 0;
    while (shared < text.length && shared < recent->length && text.bytes[shared] == recent->bytes[shared]) {
        shared++;
    }
    recent->length = text.length <= sizeof recent->bytes ? text.length : 0;
    if (recent->length > shared) {
        memcpy(recent->bytes + shared, text.bytes + shared, text.length - shared);
    }
    return shared;
}

static struct gs_slice without_player_prefix(struct gs_slice subject) {
    return gs_slice_make(subject.bytes + strlen(GS_PLAYER_PREFIX), subject.length - strlen(GS_PLAYER_PREFIX));
}

struct gs_player_names gs_audit_hash_player(struct gs_slice subject) {
    return gs_id_subjects_hash(without_player_prefix(subject));
}

static void add_subject(uint8_t names[GS_AUDIT_NAMES], struct gs_slice subject) {
    (void)probe(names, TEXT, subject, true);
    if (gs_actor_is_player(subject)) {
        const struct gs_player_names player = gs_audit_hash_player(subject);
        (void)probe(names, PLAYER_ID, gs_player_id(&player), true);
    }
}

static bool may_have_subject(uint8_t names[GS_AUDIT_NAMES], int64_t kinds, struct gs_slice name) {
    return probe(names, TEXT, name, false) ||
           (gs_actor_names_player_id(name) &&
            ((kinds & HAS_PLAYER_IDS) == 0 || probe(names, PLAYER_ID, without_player_prefix(name), false)));
}

static void add_names(struct gs_audit_blocks *blocks, struct gs_slice subject, struct gs_slice path,
                      bool is_reference) {
    const bool same_length = subject.length == blocks->subject.length;
    if (replace_recent(&blocks->subject, subject) < subject.length || !same_length) {
        add_subject(blocks->block.names, subject);
    }
    const size_t shared = replace_recent(&blocks->paths[is_reference], path);
    for (size_t length = stem_of(path, path.length); length > shared; length = stem_of(path, length - 1)) {
        (void)probe(blocks->block.names, PATH, gs_slice_make(path.bytes, length), true);
    }
}

/* --- Indexing --- */

void gs_audit_blocks_forget(struct gs_audit_blocks *blocks) {
    blocks->block.number = -1;
    blocks->changed = false;
}

int gs_audit_blocks_write(struct gs_audit_blocks *blocks) {
    const struct gs_audit_block *block = &blocks->block;
    const int64_t numbers[] = {block->number, block->least, block->greatest, block->kinds};
    if (!blocks->changed) {
        return SQLITE_OK;
    }
    int result = bind(blocks, WRITE, numbers, 4);
    if (result == SQLITE_OK) {
        result = sqlite3_bind_blob(blocks->statements[WRITE], 5, block->names, sizeof block->names, SQLITE_STATIC);
    }
    result = result == SQLITE_OK ? run(blocks, WRITE) : result;
    result = result == SQLITE_OK ? bind(blocks, COVER, (const int64_t[]){blocks->covered, blocks->last}, 2) : result;
    blocks->changed = result != SQLITE_OK;
    return result == SQLITE_OK ? run(blocks, COVER) : result;
}

static int load(struct gs_audit_blocks *blocks, int64_t number) {
    sqlite3_stmt *read = blocks->statements[READ];
    struct gs_audit_block *block = &blocks->block;
    int result = gs_audit_blocks_write(blocks);
    result = result == SQLITE_OK ? bind(blocks, READ, &number, 1) : result;
    result = result == SQLITE_OK ? sqlite3_step(read) : result;
    *block = (struct gs_audit_block){.number = number, .least = INT64_MAX};
    blocks->subject.length = blocks->paths[0].length = blocks->paths[1].length = 0;
    if (result == SQLITE_ROW && sqlite3_column_bytes(read, 3) == GS_AUDIT_NAMES) {
        block->least = sqlite3_column_int64(read, 0);
        block->greatest = sqlite3_column_int64(read, 1);
        block->kinds = sqlite3_column_int64(read, 2);
        memcpy(block->names, sqlite3_column_blob(read, 3), GS_AUDIT_NAMES);
    }
    (void)sqlite3_reset(read); /* repeats the error of the step */
    return result == SQLITE_ROW || result == SQLITE_DONE ? SQLITE_OK : result;
}

int gs_audit_blocks_note(struct gs_audit_blocks *blocks, int64_t number, int64_t last_ms,
                         const struct gs_audit_entry *entry) {
    struct gs_audit_block *block = &blocks->block;
    int result = number / GS_AUDIT_BLOCK != block->number ? load(blocks, number / GS_AUDIT_BLOCK) : SQLITE_OK;
    if (result != SQLITE_OK) {
        gs_audit_blocks_forget(blocks);
        return result;
    }
    int64_t time_ms = (int64_t)entry->time_ms;
    block->least = time_ms < block->least ? time_ms : block->least;
    block->greatest = last_ms > block->greatest ? last_ms : block->greatest;
    block->kinds |= INT64_C(1) << entry->kind;
    /* Releases up to 0.5 add no ids, so only a block that this process has written from start to end has them all. */
    if (block->number > blocks->inherited && number % GS_AUDIT_BLOCK == GS_AUDIT_BLOCK - 1) {
        block->kinds |= HAS_PLAYER_IDS;
    }
    add_names(blocks, entry->subject, entry->target, entry->is_reference);
    blocks->last = number > blocks->last ? number : blocks->last;
    blocks->changed = true;
    return SQLITE_OK;
}

static int note_entries(struct gs_audit_blocks *blocks, int64_t from, int64_t end) {
    sqlite3_stmt *entries = blocks->statements[ENTRIES];
    int result = bind(blocks, ENTRIES, (const int64_t[]){from, end}, 2);
    int noted = SQLITE_OK;
    while (result == SQLITE_OK && noted == SQLITE_OK && (result = sqlite3_step(entries)) == SQLITE_ROW) {
        const struct gs_audit_entry entry = {.time_ms = (uint64_t)sqlite3_column_int64(entries, 1),
                                             .kind = (enum gs_audit_kind)(sqlite3_column_int(entries, 3) & 31),
                                             .subject = gs_sqlite_text(entries, 4),
                                             .target = gs_sqlite_text(entries, 5)};
        noted =
            gs_audit_blocks_note(blocks, sqlite3_column_int64(entries, 0), sqlite3_column_int64(entries, 2), &entry);
        result = SQLITE_OK;
    }
    (void)sqlite3_reset(entries); /* repeats the error of the step */
    return noted != SQLITE_OK ? noted : result == SQLITE_DONE ? SQLITE_OK : result;
}

bool gs_audit_blocks_go_on(struct gs_audit_blocks *blocks) {
    int64_t before = blocks->covered;
    int64_t from = before - (int64_t)GO_ON_BLOCKS * GS_AUDIT_BLOCK;
    if (before == 0) {
        return false;
    }
    from = from > 0 ? from : 0;
    int result = sqlite3_exec(blocks->db, "BEGIN IMMEDIATE", NULL, NULL, NULL);
    result = result == SQLITE_OK ? note_entries(blocks, from, before) : result;
    blocks->covered = from;
    result = result == SQLITE_OK ? bind(blocks, COVER, (const int64_t[]){from, blocks->last}, 2) : result;
    result = result == SQLITE_OK ? run(blocks, COVER) : result;
    result = result == SQLITE_OK ? gs_audit_blocks_write(blocks) : result;
    result = result == SQLITE_OK ? sqlite3_exec(blocks->db, "COMMIT", NULL, NULL, NULL) : result;
    if (result != SQLITE_OK) {
        blocks->covered = before;
        gs_audit_blocks_forget(blocks);
        if (!sqlite3_get_autocommit(blocks->db)) {
            (void)sqlite3_exec(blocks->db, "ROLLBACK", NULL, NULL, NULL); /* the next BEGIN tells if it failed */
        }
    }
    return result == SQLITE_OK && from > 0;
}

void gs_audit_blocks_trim(struct gs_audit_blocks *blocks) {
    const int64_t size = GS_AUDIT_BLOCK;
    if (bind(blocks, DROP, &size, 1) == SQLITE_OK) {
        (void)run(blocks, DROP); /* The next call retries. */
    }
}

/* --- Searching --- */

int gs_audit_blocks_find(struct gs_audit_blocks *blocks, const struct gs_audit_query *query, struct gs_audit_run range,
                         int64_t *ret_number) {
    sqlite3_stmt *find = blocks->statements[FIND];
    const int64_t first =
        blocks->covered / GS_AUDIT_BLOCK > range.first ? blocks->covered / GS_AUDIT_BLOCK : range.first;
    const int64_t numbers[] = {range.last, first, gs_sqlite_clamp(query->since_ms), gs_sqlite_clamp(query->until_ms),
                               query->kind >= 0 ? INT64_C(1) << query->kind : INT64_MAX};
    size_t stem = query->target.length > 0 ? stem_of(query->target, query->target.length) : 0;
    int result = bind(blocks, FIND, numbers, 5);
    bool found = false;
    while (!found && result == SQLITE_OK && (result = sqlite3_step(find)) == SQLITE_ROW) {
        uint8_t *names = (uint8_t *)(uintptr_t)sqlite3_column_blob(find, 1); /* only looked at */
        found =
            sqlite3_column_bytes(find, 1) != GS_AUDIT_NAMES ||
            ((query->subject.length == 0 || may_have_subject(names, sqlite3_column_int64(find, 2), query->subject)) &&
             (stem == 0 || probe(names, PATH, gs_slice_make(query->target.bytes, stem), false)));
        result = SQLITE_OK;
    }
    *ret_number = found ? sqlite3_column_int64(find, 0) : range.last < first ? range.last : first - 1;
    (void)sqlite3_reset(find); /* repeats the error of the step */
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

/* --- Opening and closing --- */

int gs_audit_blocks_open(struct gs_audit_blocks *blocks, sqlite3 *db) {
    int64_t newest = 0;
    blocks->db = db;
    gs_audit_blocks_forget(blocks);
    int result = sqlite3_exec(db, schema, NULL, NULL, NULL);
    result = result == SQLITE_OK ? gs_sqlite_prepare_all(db, texts, blocks->statements, STATEMENTS) : result;
    result = result == SQLITE_OK ? gs_sqlite_query_number(db, "SELECT coalesce(max(number), 0) FROM audit_log", &newest)
                                 : result;
    result = result == SQLITE_OK ? gs_sqlite_query_number(db, "SELECT covered FROM audit_covered", &blocks->covered)
                                 : result;
    result = result == SQLITE_OK ? gs_sqlite_query_number(db, "SELECT last FROM audit_covered", &blocks->last) : result;
    blocks->inherited = (newest > blocks->last ? newest : blocks->last) / GS_AUDIT_BLOCK;
    if (newest > blocks->last) { /* A version without the block index wrote these entries. */
        blocks->covered = (newest / GS_AUDIT_BLOCK + 1) * GS_AUDIT_BLOCK;
    }
    return result;
}

void gs_audit_blocks_close(struct gs_audit_blocks *blocks) {
    gs_sqlite_finalize_all(blocks->statements, STATEMENTS);
}
