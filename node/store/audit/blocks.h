/* What blocks of the audit log in SQLite hold, in a few kilobytes each: between which times, of which kinds, and a
 * Bloom filter of subjects and of how paths begin. A question reads the blocks alone that may have what it asks for.
 *
 * Entries that were there before are noted by and by, the newest first; those of an earlier program, too. */
#ifndef GS_NODE_STORE_AUDIT_BLOCKS_H
#define GS_NODE_STORE_AUDIT_BLOCKS_H

#include "node/store/audit/audit.h"

#include <sqlite3.h>

enum { GS_AUDIT_BLOCK = 1024 /* numbers of entries */, GS_AUDIT_NAMES = 4096 /* bytes of the filter */ };

struct gs_audit_block {
    int64_t number; /* −1: none */
    int64_t least, greatest, kinds;
    uint8_t names[GS_AUDIT_NAMES];
};

enum { GS_AUDIT_BLOCK_STATEMENTS = 8 };

struct gs_audit_blocks {
    sqlite3 *db; /* borrowed */
    sqlite3_stmt *statements[GS_AUDIT_BLOCK_STATEMENTS];
    int64_t covered;             /* entries from this number on are noted */
    int64_t last;                /* the last entry that is */
    struct gs_audit_block block; /* the one that was noted last; written when another one is, or before a commit */
    bool changed;
    /* The subject and path that were added to `block` last. Their names need not be hashed again. */
    struct gs_audit_recent {
        size_t length; /* 0: none */
        uint8_t bytes[GS_AUDIT_TEXT_MAX];
    } subject, path;
};

/* Results of all are SQLite's. The tables audit_log and audit_packs are there. */
int gs_audit_blocks_open(struct gs_audit_blocks *blocks, sqlite3 *db);
void gs_audit_blocks_close(struct gs_audit_blocks *blocks);

/* Within the transaction that has written the entry, or has added to it. */
int gs_audit_blocks_note(struct gs_audit_blocks *blocks, int64_t number, int64_t last_ms,
                         const struct gs_audit_entry *entry);
/* Before its commit. After a rollback, gs_audit_blocks_forget. */
int gs_audit_blocks_write(struct gs_audit_blocks *blocks);
void gs_audit_blocks_forget(struct gs_audit_blocks *blocks);
/* Notes some of what was there before, in a transaction of its own; true: there is more. */
bool gs_audit_blocks_go_on(struct gs_audit_blocks *blocks);
/* Those without entries go. */
void gs_audit_blocks_trim(struct gs_audit_blocks *blocks);

/* The newest block up to `number` that may have what is asked for; −1: none of those that are noted. */
int gs_audit_blocks_find(struct gs_audit_blocks *blocks, const struct gs_audit_query *query, int64_t number,
                         int64_t *ret_number);

#endif
