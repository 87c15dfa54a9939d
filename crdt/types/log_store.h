/* The in-memory data of a log field: its entries, sorted by (clock, id).
 *
 * Each write is stored as a *record* with a unique id, its *dot*. An append creates a record whose dot is the entry's
 * id. A rollback restores an entry by creating a record with a new dot and the old id and clock. Records with the same
 * id and clock form one entry. An update is a record that is attached to an appended or restored record and is removed
 * with it, so that a deletion wins and leaves nothing behind.
 *
 * Records merge as in dots/dot_fun.h. An entry whose `keep` is k *hides* every entry that is k or more positions before
 * it, so the hidden entries are always the oldest ones. Whether an entry is hidden depends only on the stored entries,
 * and merging ignores it. A writer's next change removes the entries that are hidden in its replica.
 *
 * Appending and removing the oldest entries cost O(log n). An entry that arrives late can also cost a scan of the
 * entries after it, but only if the entries have different limits. Functions that only read a log treat NULL as empty.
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

/* A record of one write to a log field: the append, restoration or update of an entry. If several records append or
 * restore the same entry, the one with the greatest dot (write id) represents the entry. */
struct gs_log_entry {
    struct gs_log_place place; /* For an update, this holds the update's clock and the dot of the updated record. */
    uint32_t keep;             /* The number of newest entries that the log retains, or 0 for no limit. */
    uint32_t length : 30;
    uint32_t role : 2;
    /* Holds the record's dot (write id), followed by its canonical value. An append has only the value, because its dot
     * is in `place`. */
    gs_dot rest[];
};

/* Describes an append, restoration or update of a log entry, as input for gs_log_store_add. */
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
/* Returns a copy-on-write copy of the log `base`, in O(1). `base` must stay unchanged while the copy exists, and must
 * not itself come from this function. The entries are copied only if a change does more than append entries and remove
 * the oldest ones. */
struct gs_log_store *gs_log_store_borrow(const struct gs_log_store *base, struct gs_memory *memory);
void gs_log_store_free(struct gs_log_store *log, struct gs_memory *memory);

/* These return the number of stored log entries, and how many of them are hidden because they exceed a `keep` limit. */
uint32_t gs_log_store_count(const struct gs_log_store *log);
uint32_t gs_log_store_hidden(const struct gs_log_store *log);
/* The number of stored entries before `place`. */
uint32_t gs_log_store_before(const struct gs_log_store *log, const struct gs_log_place *place);
/* Returns the visible log entry with this id, or NULL. Sets `*ret_index` to its index among the visible entries. */
const struct gs_log_entry *gs_log_store_find(const struct gs_log_store *log, const gs_dot *id, uint32_t *ret_index);
/* gs_log_store_shown returns the record with a log entry's current value: its latest update, or else the entry itself.
 * gs_log_store_value returns the value. */
const struct gs_log_entry *gs_log_store_shown(const struct gs_log_store *log, const struct gs_log_entry *entry);
struct gs_slice gs_log_store_value(const struct gs_log_store *log, const struct gs_log_entry *entry);
/* Returns true if `record` holds the current value of a visible log entry. `*ret_index` is then that entry's index
 * among the visible entries. */
bool gs_log_store_shows(const struct gs_log_store *log, const struct gs_log_entry *record, uint32_t *ret_index);
/* gs_log_store_dots returns the dots (write ids) to remove in order to delete two ranges of stored entries: the first
 * `oldest` entries, and `count` entries starting at index `from`. gs_log_store_updates returns the dots of the updates
 * of `entry`. Both return a sorted array in `arena`, or NULL when out of memory. */
const gs_dot *gs_log_store_dots(const struct gs_log_store *log, uint32_t oldest, uint32_t from, uint32_t count,
                                struct gs_arena *arena, uint32_t *ret_count);
const gs_dot *gs_log_store_updates(const struct gs_log_store *log, const struct gs_log_entry *entry,
                                   struct gs_arena *arena, uint32_t *ret_count);

/* Returns true if the log stores the write that `dot` identifies. */
bool gs_log_store_contains(const struct gs_log_store *log, const gs_dot *dot);
/* Returns the record of the entry's original append, or NULL if the entry exists only because a rollback restored
 * it. */
const struct gs_log_entry *gs_log_store_appended(const struct gs_log_store *log, const struct gs_log_entry *entry);
/* Returns the number of stored records that restore or update a log entry, as opposed to appending one. */
uint32_t gs_log_store_count_revisions(const struct gs_log_store *log);
/* gs_log_store_count_records returns the number of stored appends, restorations and updates. gs_log_store_next_revision
 * iterates over the restorations and updates, ordered by place.dot and then by their own dot (write id). Pass NULL to
 * start; it returns NULL at the end. The log must not come from gs_log_store_borrow. */
uint32_t gs_log_store_count_records(const struct gs_log_store *log);
const struct gs_log_entry *gs_log_store_next_revision(const struct gs_log_store *log, const struct gs_log_entry *after);
/* gs_log_store_record_after returns the record with the smallest dot (write id) greater than `dot`, or NULL.
 * gs_log_store_last_dot returns the greatest dot of `origin`, which must have a record in the log. The log must not
 * come from gs_log_store_borrow. */
const struct gs_log_entry *gs_log_store_record_after(const struct gs_log_store *log, const gs_dot *dot);
const gs_dot *gs_log_store_last_dot(const struct gs_log_store *log, const gs_origin *origin);

/* Adds a record of a write to the log, and copies its value. Does nothing if a record with the same dot (write id)
 * exists. Returns 0 or GS_ENOMEM. */
int gs_log_store_add(struct gs_log_store *log, struct gs_memory *memory, const struct gs_log_record *record);
/* Removes the records whose write ids are in the sorted array `dots`, and the updates of those records. Returns 0 or
 * GS_ENOMEM. It can fail only if the log comes from gs_log_store_borrow. */
int gs_log_store_remove(struct gs_log_store *log, struct gs_memory *memory, const gs_dot *dots, uint32_t count);
void gs_log_store_remove_hidden(struct gs_log_store *log, struct gs_memory *memory);
/* gs_log_store_join merges `other` into `log`, and gs_log_store_retain drops the writes that `seen` does not include,
 * as in dots/dot_fun.h. Neither log may come from gs_log_store_borrow. */
int gs_log_store_join(struct gs_log_store *log, const struct gs_log_store *other, const struct gs_joining *joining);
void gs_log_store_retain(struct gs_log_store *log, struct gs_memory *memory, const struct gs_context *seen);

/* Iterates over the stored entries, oldest first. The log must not change meanwhile. */
struct gs_log_cursor {
    const struct gs_log_store *log;
    const struct gs_ordered *ordered;
    uint32_t chunk, index;
};

/* Returns a cursor whose next entry is the stored entry at `index`. `index` must not exceed the number of stored
 * entries. */
struct gs_log_cursor gs_log_cursor_at(const struct gs_log_store *log, uint32_t index);
/* Returns the next log entry and advances the cursor, or returns NULL at the end. */
const struct gs_log_entry *gs_log_cursor_next(struct gs_log_cursor *cursor);

#endif
