/* The store of a log: entries, sorted by (clock, id).
 *
 * The store holds records, each with a dot. An append makes a record whose dot is the id of its entry. A rollback
 * restores an entry by a record with a new dot and the old id and clock; records that agree in both are one entry. An
 * update is a record that is attached to one of those, and is removed with it, so that a deletion wins and leaves
 * nothing behind.
 *
 * It is a DotFun (dots/dot_fun.h) with a view. An entry whose `keep` is k hides every entry that is k or more positions
 * before it, so the hidden entries are always the oldest ones. Whether an entry is hidden depends only on the stored
 * entries, and the join ignores it. The next change that a writer makes supersedes the entries that it sees as hidden.
 *
 * Appending and removing the oldest entries cost O(log n). An entry that arrives late can also cost a scan of the
 * entries after it, but only if the entries have different limits. NULL is the empty log wherever a log is only read.
 * A function that fails with GS_ENOMEM leaves a valid log, and can be repeated. */
#ifndef GS_CRDT_LOG_STORE_H
#define GS_CRDT_LOG_STORE_H

#include "crdt/dots/dot_set.h"

#include <globalstate/codec.h>
#include <globalstate/hlc.h>

struct gs_ordered;
struct gs_log_store;

struct gs_log_place {
    gs_hlc clock;
    gs_dot dot;
};

enum gs_log_role { GS_LOG_APPENDED, GS_LOG_RESTORED, GS_LOG_UPDATED };

/* A record. Of the appended and restored records of an entry, the one with the greatest dot stands for the entry. */
struct gs_log_entry {
    struct gs_log_place place; /* For an update, this holds the update's clock and the dot of the updated record. */
    uint32_t keep;             /* 0: no limit */
    uint32_t length : 30;
    uint32_t role : 2;
    gs_dot rest[]; /* the record's dot, unless it is an append; then the canonical value */
};

/* The input for creating a record. */
struct gs_log_record {
    enum gs_log_role role;
    uint32_t keep;
    gs_dot dot;
    struct gs_log_place place;
    struct gs_slice value;
};

static inline const gs_dot *gs_log_record_dot(const struct gs_log_entry *record) {
    return record->role == GS_LOG_APPENDED ? &record->place.dot : record->rest;
}

static inline struct gs_slice gs_log_record_value(const struct gs_log_entry *record) {
    return gs_slice_make(record->rest + (record->role != GS_LOG_APPENDED), record->length);
}

int gs_log_place_compare(const struct gs_log_place *a, const struct gs_log_place *b);

/* An empty log, or NULL when out of memory. */
struct gs_log_store *gs_log_store_new(struct gs_memory *memory);
/* A copy in O(1) that borrows the entries of `base`, which must outlive it unchanged and must not be such a copy
 * itself. The entries are copied only if a change does more than append entries and remove the oldest ones. */
struct gs_log_store *gs_log_store_borrow(const struct gs_log_store *base, struct gs_memory *memory);
void gs_log_store_free(struct gs_log_store *log, struct gs_memory *memory);

/* The number of stored entries, and how many of them are hidden. */
uint32_t gs_log_store_count(const struct gs_log_store *log);
uint32_t gs_log_store_hidden(const struct gs_log_store *log);
/* The number of stored entries before `place`. */
uint32_t gs_log_store_before(const struct gs_log_store *log, const struct gs_log_place *place);
/* The visible entry with this id and its index among the visible ones, or NULL. */
const struct gs_log_entry *gs_log_store_find(const struct gs_log_store *log, const gs_dot *id, uint32_t *ret_index);
/* These return the record that holds an entry's value (its latest update, or the entry itself), and that value. */
const struct gs_log_entry *gs_log_store_shown(const struct gs_log_store *log, const struct gs_log_entry *entry);
struct gs_slice gs_log_store_value(const struct gs_log_store *log, const struct gs_log_entry *entry);
/* True, with the index, if the record has the value of a visible entry. */
bool gs_log_store_shows(const struct gs_log_store *log, const struct gs_log_entry *record, uint32_t *ret_index);
/* The sorted dots that delete the `oldest` first stored entries and `count` stored entries from `from` on; and those of
 * an entry's updates. Both are in `arena`, or NULL when out of memory. */
const gs_dot *gs_log_store_dots(const struct gs_log_store *log, uint32_t oldest, uint32_t from, uint32_t count,
                                struct gs_arena *arena, uint32_t *ret_count);
const gs_dot *gs_log_store_updates(const struct gs_log_store *log, const struct gs_log_entry *entry,
                                   struct gs_arena *arena, uint32_t *ret_count);

/* True if a record has this dot. */
bool gs_log_store_contains(const struct gs_log_store *log, const gs_dot *dot);
/* The record that appended the entry, or NULL if only restored ones are left. */
const struct gs_log_entry *gs_log_store_appended(const struct gs_log_store *log, const struct gs_log_entry *entry);
/* The number of records that restore or update. */
uint32_t gs_log_store_count_revisions(const struct gs_log_store *log);
/* For a log that does not borrow: the number of all records; and those that restore or update, in the order of
 * (place.dot, dot), where NULL is before the first and after the last. */
uint32_t gs_log_store_count_records(const struct gs_log_store *log);
const struct gs_log_entry *gs_log_store_next_revision(const struct gs_log_store *log, const struct gs_log_entry *after);
/* For a log that does not borrow: the record with the next greater dot, or NULL; and the greatest dot of an origin that
 * has records. */
const struct gs_log_entry *gs_log_store_record_after(const struct gs_log_store *log, const gs_dot *dot);
const gs_dot *gs_log_store_last_dot(const struct gs_log_store *log, const gs_origin *origin);

/* Adds a record and copies its value. Does nothing if the dot is stored already. 0 or GS_ENOMEM. */
int gs_log_store_add(struct gs_log_store *log, struct gs_memory *memory, const struct gs_log_record *record);
/* Removes the records with these dots, which are sorted, and their updates. 0, or GS_ENOMEM for a log that borrows. */
int gs_log_store_remove(struct gs_log_store *log, struct gs_memory *memory, const gs_dot *dots, uint32_t count);
void gs_log_store_remove_hidden(struct gs_log_store *log, struct gs_memory *memory);
/* These behave like their counterparts in dots/dot_fun.h. Neither log may come from gs_log_store_borrow. */
int gs_log_store_join(struct gs_log_store *log, const struct gs_log_store *other, const struct gs_joining *joining);
void gs_log_store_retain(struct gs_log_store *log, struct gs_memory *memory, const struct gs_context *seen);

/* Iterates over the stored entries, oldest first. The log must not change meanwhile. */
struct gs_log_cursor {
    const struct gs_log_store *log;
    const struct gs_ordered *ordered;
    uint32_t chunk, index;
};

/* The cursor before the stored entry `index`, which is at most the count. */
struct gs_log_cursor gs_log_cursor_at(const struct gs_log_store *log, uint32_t index);
/* NULL at the end. */
const struct gs_log_entry *gs_log_cursor_next(struct gs_log_cursor *cursor);

#endif
