/* The table audit_packs of the SQLite audit log. Each row is one pack (pack.h) of about a database page. A pack's
 * entries belong to one block (blocks.h). The newest pack is rewritten as it grows, so entries that arrive one at a
 * time are stored as compactly as a burst.
 *
 * Functions return SQLite's result codes; a malformed pack is SQLITE_CORRUPT. */
#ifndef GS_NODE_STORE_AUDIT_PACK_TABLE_H
#define GS_NODE_STORE_AUDIT_PACK_TABLE_H

#include "node/store/audit/pack.h"

#include <sqlite3.h>

enum { GS_AUDIT_PACK_STATEMENTS = 4 };

/* A pack (a string of encoded audit entries) that is being filled. It has no entries if `bytes` is empty. */
struct gs_audit_open_pack {
    int64_t first; /* the row's key: no entry of the pack has a lower number */
    int64_t least_ms, greatest_ms;
    struct gs_buffer bytes;
    struct gs_audit_pack_cursor cursor;
};

struct gs_audit_packs {
    sqlite3_stmt *statements[GS_AUDIT_PACK_STATEMENTS];
    struct gs_audit_open_pack newest;
    bool changed; /* The pack `newest` has entries that are not yet written to the database. */
};

/* Opens the table audit_packs, and creates it if it is absent. `packs` must be zeroed, and must be closed even after a
 * failure. */
int gs_audit_packs_open(struct gs_audit_packs *packs, sqlite3 *db);
void gs_audit_packs_close(struct gs_audit_packs *packs);

/* Adds an entry within a transaction. Call gs_audit_packs_write before the commit, and gs_audit_packs_forget after a
 * rollback. */
int gs_audit_packs_add(struct gs_audit_packs *packs, const struct gs_audit_packed *packed);
int gs_audit_packs_write(struct gs_audit_packs *packs);
void gs_audit_packs_forget(struct gs_audit_packs *packs);

/* Removes entries older than `before_ms` from a bounded number of packs, within a transaction. Sets `ret_more` if
 * other packs may have such entries. */
int gs_audit_packs_trim(struct gs_audit_packs *packs, int64_t before_ms, bool *ret_more);

/* Blanks erased subjects (erasure.h) in the packs of a block, within a transaction. A malformed pack then ends at its
 * last readable entry, and sets `*ret_is_damaged`. */
int gs_audit_packs_blank(struct gs_audit_packs *packs, struct gs_erased *erased, int64_t block, bool *ret_is_damaged);

/* The entries of one pack that match a query, in ascending order. Zero it before its first use, and close its arena. */
struct gs_audit_matches {
    struct gs_arena arena; /* holds the entries and their texts */
    struct gs_audit_packed *entries;
    uint32_t count, capacity;
};

/* Finds the newest pack (a row of audit entries) in which entries with numbers in [from, *end) match the query.
 * Replaces `matches` with these entries, and lowers `*end` to the start of the pack. `matches` is empty if there is no
 * such pack. `from` must be a multiple of GS_AUDIT_BLOCK. The query's `before` and `limit` are ignored. */
int gs_audit_packs_find(struct gs_audit_packs *packs, const struct gs_audit_query *query, int64_t from, int64_t *end,
                        struct gs_audit_matches *matches);

#endif
