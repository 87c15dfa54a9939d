/* A block index for the SQLite audit log. Each block's summary takes a few kilobytes: a time range, the entry kinds,
 * and a Bloom filter of subjects, player ids and path prefixes. A query reads only the blocks that may match.
 *
 * Existing entries, including those that an older version wrote, are indexed gradually, newest first. */
#ifndef GS_NODE_STORE_AUDIT_BLOCKS_H
#define GS_NODE_STORE_AUDIT_BLOCKS_H

#include "node/base/player_id.h"
#include "node/store/audit/audit.h"

#include <sqlite3.h>

enum { GS_AUDIT_BLOCK = 1024 /* entries per block */, GS_AUDIT_NAMES = 4096 /* bytes of the filter */ };

struct gs_audit_block {
    int64_t number; /* The block's number, or −1 if there is none. */
    int64_t least, greatest, kinds;
    uint8_t names[GS_AUDIT_NAMES];
};

enum { GS_AUDIT_BLOCK_STATEMENTS = 8 };

struct gs_audit_blocks {
    sqlite3 *db; /* The audit log's database; borrowed. */
    sqlite3_stmt *statements[GS_AUDIT_BLOCK_STATEMENTS];
    int64_t covered;   /* The entries from this number on are indexed. */
    int64_t last;      /* The last indexed entry. */
    int64_t inherited; /* The newest block that existed before this process. */
    /* The summary that is being updated. It is saved before a commit, and before another block's summary is loaded. */
    struct gs_audit_block block;
    bool changed;
    /* The subject and path of the entry that was indexed last. If the next entry repeats them, they need not be added
     * to the Bloom filter again. */
    struct gs_audit_recent {
        size_t length; /* The length of the text in `bytes`, or 0 if there is none. */
        uint8_t bytes[GS_AUDIT_TEXT_MAX];
    } subject, paths[2]; /* References have their own path, because they alternate with their requests. */
};

/* Opens the audit log's block index in `db`, where the tables audit_log and audit_packs must exist. Returns an SQLite
 * result code, as do all int functions in this header. */
int gs_audit_blocks_open(struct gs_audit_blocks *blocks, sqlite3 *db);
void gs_audit_blocks_close(struct gs_audit_blocks *blocks);

/* Indexes an entry. Call it in the transaction that inserted or updated the entry. */
int gs_audit_blocks_note(struct gs_audit_blocks *blocks, int64_t number, int64_t last_ms,
                         const struct gs_audit_entry *entry);
/* Saves the changed block summary to the database. Call it before the commit, and call gs_audit_blocks_forget after a
 * rollback. */
int gs_audit_blocks_write(struct gs_audit_blocks *blocks);
void gs_audit_blocks_forget(struct gs_audit_blocks *blocks);
/* Indexes some of the older entries in a separate transaction. Returns true if more remain. */
bool gs_audit_blocks_go_on(struct gs_audit_blocks *blocks);
/* Deletes the blocks that no longer have entries. */
void gs_audit_blocks_trim(struct gs_audit_blocks *blocks);

/* Consecutive blocks, including both ends. */
struct gs_audit_run {
    int64_t first, last;
};

/* Finds the newest block of `range` that may match the query, or else the block before `range`. A block that is not
 * indexed yet may always match. */
int gs_audit_blocks_find(struct gs_audit_blocks *blocks, const struct gs_audit_query *query, struct gs_audit_run range,
                         int64_t *ret_number);

/* Hashes a player's subject. The indexes hold this id, which does not depend on GS_PLAYER_ID_SUBJECTS. */
struct gs_player_names gs_audit_hash_player(struct gs_slice subject);

#endif
