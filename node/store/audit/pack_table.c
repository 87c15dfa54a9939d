#include "node/store/audit/pack_table.h"

#include "node/model/actor.h"
#include "node/store/audit/blocks.h"
#include "node/store/sqlite/values.h"

#include <assert.h>
#include <string.h>

enum {
    PACK_BYTES = 3900, /* a pack of this size is complete: its row almost fills a page of 4 KiB */
    TRIM_PACKS = 256
};

enum { WRITE, NEWEST, OLDEST, DROP, STATEMENTS };

static_assert((int)STATEMENTS == (int)GS_AUDIT_PACK_STATEMENTS, "every statement has a slot");

static const char *const schema =
    "CREATE TABLE IF NOT EXISTS audit_packs (first INTEGER PRIMARY KEY, least INTEGER NOT NULL, greatest INTEGER NOT "
    "NULL, entries BLOB NOT NULL) STRICT;"
    "CREATE INDEX IF NOT EXISTS audit_packs_by_time ON audit_packs (least)";

static const char *const texts[STATEMENTS] = {
    [WRITE] = "INSERT OR REPLACE INTO audit_packs VALUES (?1, ?2, ?3, ?4)",
    [NEWEST] = "SELECT first, greatest, entries FROM audit_packs WHERE first >= ?1 AND first < ?2 AND greatest >= ?3 "
               "AND +least <= ?4 ORDER BY first DESC LIMIT 1",
    [OLDEST] = "SELECT first, greatest, entries FROM audit_packs WHERE least < ?1 ORDER BY least LIMIT 1",
    [DROP] = "DELETE FROM audit_packs WHERE first = ?1",
};

static int run(sqlite3_stmt *statement, const int64_t *numbers, int count) {
    int result = gs_sqlite_step(statement, numbers, count);
    gs_sqlite_release(statement);
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

static struct gs_slice entries_of(sqlite3_stmt *row) {
    return gs_sqlite_bytes(row, 2);
}

/* --- writing --- */

static void append(struct gs_audit_open_pack *pack, const struct gs_audit_packed *packed) {
    const int64_t time_ms = gs_sqlite_clamp(packed->entry.time_ms);
    if (pack->bytes.length == 0) {
        memset(&pack->cursor, 0, sizeof pack->cursor);
        pack->first = (int64_t)packed->number;
        pack->least_ms = pack->greatest_ms = time_ms;
    }
    pack->least_ms = time_ms < pack->least_ms ? time_ms : pack->least_ms;
    pack->greatest_ms = time_ms > pack->greatest_ms ? time_ms : pack->greatest_ms;
    gs_audit_pack_write(&pack->cursor, packed, &pack->bytes);
}

static int write_row(struct gs_audit_packs *packs, const struct gs_audit_open_pack *pack) {
    sqlite3_stmt *write = packs->statements[WRITE];
    int result = sqlite3_bind_blob(write, 4, pack->bytes.bytes, (int)pack->bytes.length, SQLITE_STATIC);
    return result == SQLITE_OK ? run(write, (const int64_t[]){pack->first, pack->least_ms, pack->greatest_ms}, 3)
                               : result;
}

int gs_audit_packs_write(struct gs_audit_packs *packs) {
    int result = packs->changed ? write_row(packs, &packs->newest) : SQLITE_OK;
    packs->changed = false;
    return result;
}

void gs_audit_packs_forget(struct gs_audit_packs *packs) {
    gs_buffer_close(&packs->newest.bytes);
    packs->changed = false;
}

int gs_audit_packs_add(struct gs_audit_packs *packs, const struct gs_audit_packed *packed) {
    struct gs_audit_open_pack *pack = &packs->newest;
    int result = SQLITE_OK;
    if (pack->bytes.length >= PACK_BYTES || pack->first / GS_AUDIT_BLOCK != (int64_t)packed->number / GS_AUDIT_BLOCK) {
        result = gs_audit_packs_write(packs);
        pack->bytes.length = 0;
    }
    append(pack, packed);
    packs->changed = true;
    return result;
}

/* --- retention --- */

/* A malformed pack ends at its last readable entry, so that it cannot block retention. */
static void copy_retained(struct gs_slice bytes, int64_t before_ms, struct gs_audit_open_pack *to) {
    struct gs_audit_pack_cursor cursor = {0};
    struct gs_audit_packed packed;
    while (bytes.length > 0 && gs_audit_pack_read(&cursor, &bytes, &packed) == 0) {
        if (gs_sqlite_clamp(packed.entry.time_ms) >= before_ms) {
            append(to, &packed);
        }
    }
}

/* SQLITE_DONE: no pack has an expired entry. */
static int trim_oldest(struct gs_audit_packs *packs, int64_t before_ms) {
    sqlite3_stmt *oldest = packs->statements[OLDEST];
    struct gs_audit_open_pack rest = {0};
    int result = gs_sqlite_step(oldest, &before_ms, 1);
    const int64_t first = result == SQLITE_ROW ? sqlite3_column_int64(oldest, 0) : 0;
    if (result == SQLITE_ROW && sqlite3_column_int64(oldest, 1) >= before_ms) {
        copy_retained(entries_of(oldest), before_ms, &rest);
    }
    (void)sqlite3_reset(oldest); /* repeats the error of the step */
    if (result != SQLITE_ROW) {
        return result;
    }
    if (first == packs->newest.first) {
        gs_audit_packs_forget(packs); /* otherwise the next write would bring the expired entries back */
    }
    rest.first = first;
    result = rest.bytes.length > 0 ? write_row(packs, &rest) : run(packs->statements[DROP], &first, 1);
    gs_buffer_close(&rest.bytes);
    return result;
}

int gs_audit_packs_trim(struct gs_audit_packs *packs, int64_t before_ms, bool *ret_more) {
    int result = SQLITE_OK;
    for (int i = 0; i < TRIM_PACKS && result == SQLITE_OK; i++) {
        result = trim_oldest(packs, before_ms);
    }
    *ret_more = result == SQLITE_OK;
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

/* --- erasure --- */

/* Returns true if the copy differs. */
static bool copy_blanked(struct gs_slice bytes, struct gs_erased *erased, struct gs_audit_open_pack *to,
                         bool *ret_is_damaged) {
    struct gs_audit_pack_cursor cursor = {0};
    struct gs_audit_packed packed;
    char target[GS_AUDIT_TARGET_SIZE];
    bool has_changed = false;
    while (bytes.length > 0) {
        if (gs_audit_pack_read(&cursor, &bytes, &packed) != 0) {
            return *ret_is_damaged = true;
        }
        has_changed |= gs_audit_entry_blank(erased, &packed.entry, target);
        append(to, &packed);
    }
    return has_changed;
}

int gs_audit_packs_blank(struct gs_audit_packs *packs, struct gs_erased *erased, int64_t block, bool *ret_is_damaged) {
    sqlite3_stmt *newest = packs->statements[NEWEST];
    int64_t end = (block + 1) * GS_AUDIT_BLOCK;
    int result = SQLITE_OK;
    while (result == SQLITE_OK) {
        struct gs_audit_open_pack copy = {0};
        result = gs_sqlite_step(newest, (const int64_t[]){block * GS_AUDIT_BLOCK, end, INT64_MIN, INT64_MAX}, 4);
        const bool has_changed =
            result == SQLITE_ROW && copy_blanked(entries_of(newest), erased, &copy, ret_is_damaged);
        copy.first = end = result == SQLITE_ROW ? sqlite3_column_int64(newest, 0) : end;
        (void)sqlite3_reset(newest); /* repeats the error of the step */
        if (has_changed && end == packs->newest.first) {
            gs_audit_packs_forget(packs); /* otherwise the next write would bring the names back */
        }
        if (has_changed) {
            result = copy.bytes.length > 0 ? write_row(packs, &copy) : run(packs->statements[DROP], &end, 1);
        }
        result = result == SQLITE_ROW ? SQLITE_OK : result;
        gs_buffer_close(&copy.bytes);
    }
    return result == SQLITE_DONE ? SQLITE_OK : result;
}

/* --- queries --- */

static bool starts_with(struct gs_slice text, struct gs_slice prefix) {
    if (prefix.length == 0) {
        return true;
    }
    bool splits_a_character = text.length > prefix.length && (text.bytes[prefix.length] & 0xc0) == 0x80;
    return text.length >= prefix.length && !splits_a_character && memcmp(text.bytes, prefix.bytes, prefix.length) == 0;
}

static bool is_match(const struct gs_audit_query *query, const struct gs_audit_entry *entry) {
    return (query->kind < 0 || query->kind == (int)entry->kind) && entry->time_ms >= query->since_ms &&
           entry->time_ms <= query->until_ms && starts_with(entry->target, query->target) &&
           (query->subject.length == 0 || gs_actor_has_name(entry->subject, query->subject));
}

static void add_match(struct gs_audit_matches *matches, struct gs_audit_packed packed) {
    struct gs_audit_entry *entry = &packed.entry;
    struct gs_slice *const members[] = {&entry->subject, &entry->address, &entry->action,
                                        &entry->target,  &entry->code,    &entry->request_id};
    for (size_t i = 0; i < GS_AUDIT_PACK_TEXTS; i++) {
        members[i]->bytes = gs_arena_copy(&matches->arena, members[i]->bytes, members[i]->length);
    }
    gs_arena_grow(&matches->arena, (void *)&matches->entries, matches->count, &matches->capacity, 16, sizeof packed);
    matches->entries[matches->count++] = packed;
}

static int read_matches(struct gs_slice bytes, const struct gs_audit_query *query, int64_t end,
                        struct gs_audit_matches *matches) {
    struct gs_audit_pack_cursor cursor = {0};
    for (int count = 0; bytes.length > 0; count++) {
        struct gs_audit_packed packed;
        if (count == GS_AUDIT_BLOCK || gs_audit_pack_read(&cursor, &bytes, &packed) != 0) {
            return SQLITE_CORRUPT;
        }
        if ((int64_t)packed.number < end && is_match(query, &packed.entry) &&
            (packed.count > 0 || gs_audit_query_has_references(query))) {
            add_match(matches, packed);
        }
    }
    return SQLITE_OK;
}

int gs_audit_packs_find(struct gs_audit_packs *packs, const struct gs_audit_query *query, int64_t from, int64_t *end,
                        struct gs_audit_matches *matches) {
    sqlite3_stmt *newest = packs->statements[NEWEST];
    int result = SQLITE_OK;
    gs_arena_close(&matches->arena);
    *matches = (struct gs_audit_matches){0};
    while (result == SQLITE_OK && matches->count == 0 && *end > from) {
        result = gs_sqlite_step(
            newest, (const int64_t[]){from, *end, gs_sqlite_clamp(query->since_ms), gs_sqlite_clamp(query->until_ms)},
            4);
        if (result == SQLITE_ROW) {
            result = read_matches(entries_of(newest), query, *end, matches);
            *end = sqlite3_column_int64(newest, 0);
        } else if (result == SQLITE_DONE) {
            result = SQLITE_OK;
            *end = from;
        }
        (void)sqlite3_reset(newest); /* repeats the error of the step */
    }
    return result;
}

int gs_audit_packs_open(struct gs_audit_packs *packs, sqlite3 *db) {
    int result = sqlite3_exec(db, schema, NULL, NULL, NULL);
    return result == SQLITE_OK ? gs_sqlite_prepare_all(db, texts, packs->statements, STATEMENTS) : result;
}

void gs_audit_packs_close(struct gs_audit_packs *packs) {
    gs_sqlite_finalize_all(packs->statements, STATEMENTS);
    gs_buffer_close(&packs->newest.bytes);
}
