/* The store of a log: entries with dots, sorted by (clock, dot).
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

struct gs_log_entry {
    struct gs_log_place place;
    uint32_t keep; /* 0: no limit */
    uint32_t length;
    uint8_t bytes[]; /* the canonical value */
};

static inline struct gs_slice gs_log_entry_value(const struct gs_log_entry *entry) {
    return gs_slice_make(entry->bytes, entry->length);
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
bool gs_log_store_contains(const struct gs_log_store *log, const gs_dot *dot);

/* Adds an entry and copies `value`. Does nothing if the dot is stored already. 0 or GS_ENOMEM. */
int gs_log_store_add(struct gs_log_store *log, struct gs_memory *memory, const struct gs_log_place *place,
                     uint32_t keep, struct gs_slice value);
/* Removes the entries with these dots, which are sorted. 0, or GS_ENOMEM for a log that borrows. */
int gs_log_store_remove(struct gs_log_store *log, struct gs_memory *memory, const gs_dot *dots, uint32_t count);
void gs_log_store_remove_hidden(struct gs_log_store *log, struct gs_memory *memory);
/* As for a DotFun. `log` must not borrow. */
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
