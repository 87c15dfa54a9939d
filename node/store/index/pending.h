/* The pending index: the newest entries of the history index, held in memory until they are merged into the database.
 *
 * Events arrive in log order, but the index is ordered by aggregate, so writing each entry at once would change a
 * different database page for almost every event. Entries are therefore collected in a *generation*. A full generation
 * is sealed and merged in the order of the table, in small steps, while the next one fills. This is the write buffer of
 * a log-structured merge tree (O'Neil et al., Acta Informatica 33, 1996). After a crash, the entries are rebuilt from
 * the log.
 *
 * One thread writes. Any thread may read through a view. At most two generations exist, plus those that views hold. */
#ifndef GS_NODE_STORE_INDEX_PENDING_H
#define GS_NODE_STORE_INDEX_PENDING_H

#include "node/store/history.h"

enum {
    /* The size at which a generation (a buffer of index entries) is full. The last indexing step may exceed it. */
    GS_PENDING_BYTES = 24 * 1024 * 1024,
    GS_PENDING_PART = 256 /* entries of one aggregate that are merged at a time */
};

struct gs_pending;
struct gs_generation;

/* Returns an empty index with one reference. */
struct gs_pending *gs_pending_new(void);
struct gs_pending *gs_pending_hold(struct gs_pending *pending);
/* Drops a reference. NULL is allowed. */
void gs_pending_release(struct gs_pending *pending);

/* --- Adding entries. They are added in indexing steps ("slices"), each ended by gs_pending_end_slice. --- */

/* An aggregate's row in the database. */
struct gs_pending_row {
    uint64_t number; /* The row's number, or 0 if the row does not exist or its number is unknown. */
    uint64_t version;
    struct gs_slice vector; /* The aggregate's vector clock, encoded as in version_list.h. */
};

/* Prepares to add index entries for an aggregate. Call it at most once per aggregate in an indexing step; `ret_handle`
 * is valid until gs_pending_end_slice. If the aggregate has entries in memory, `ret_row` has its latest version and
 * vector clock, which is borrowed until the next call. Otherwise the version is 0, and the caller must read the
 * database row and pass its number to gs_pending_set_number. */
void gs_pending_touch(struct gs_pending *pending, struct gs_slice type, struct gs_slice id, uint64_t *ret_handle,
                      struct gs_pending_row *ret_row);
void gs_pending_set_number(struct gs_pending *pending, uint64_t handle, uint64_t number);
/* Adds an entry to the aggregate that `handle` identifies. */
void gs_pending_add(struct gs_pending *pending, uint64_t handle, const struct gs_history_entry *entry);
/* Records the aggregate's vector clock. Call it after adding the aggregate's last entry of the current indexing step.
 * Returns 0, or GS_ENOMEM if the buffered vector clocks would exceed 4 GiB. */
int gs_pending_set_vector(struct gs_pending *pending, uint64_t handle, const struct gs_version_vector *vector);
/* Ends an indexing step, and discards its entries after the log position `indexed`. To undo a failed step, pass the
 * position at which it began. */
void gs_pending_end_slice(struct gs_pending *pending, uint64_t indexed);
/* Declares that all log records up to `position` are indexed, in memory or in the database. Readers do not see
 * in-memory entries beyond this position, which is initially 0. */
void gs_pending_set_complete(struct gs_pending *pending, uint64_t position);
/* Discards all in-memory index entries, and resets the position of gs_pending_set_complete to 0. */
void gs_pending_clear(struct gs_pending *pending);

/* --- Merging entries into the database, between indexing steps --- */

bool gs_pending_is_full(const struct gs_pending *pending);
bool gs_pending_is_merging(const struct gs_pending *pending);
/* Freezes the current buffer of index entries for merging into the database, and starts a new buffer. The frozen
 * entries cover the log up to the position `indexed`. No other merge may be in progress. */
void gs_pending_seal(struct gs_pending *pending, uint64_t indexed);

/* Consecutive index entries of one aggregate, to be merged into the database. The names and the vector clock are
 * borrowed until the merge ends. */
struct gs_pending_part {
    struct gs_slice type, id;
    struct gs_pending_row row; /* The aggregate's database row as it will be after the whole merge. */
    bool is_first;             /* This part has the aggregate's first entries in the current merge. */
    uint32_t count;
    struct gs_history_entry entries[GS_PENDING_PART];
};

/* Returns the next index entries to merge into the database. Aggregates with a known row number come first, ordered by
 * number, and the others follow by name. Errors: GS_ENOTFOUND (no entries are left), GS_ECORRUPT (the versions have a
 * gap). */
int gs_pending_next_part(struct gs_pending *pending, struct gs_pending_part *ret_part);
/* Returns the log position up to which the database's index will be complete after the current merge. */
uint64_t gs_pending_sealed_at(const struct gs_pending *pending);
/* Restarts the current merge from its first entries. Call it after a database transaction has failed. */
void gs_pending_rewind(struct gs_pending *pending);
/* Ends a merge and releases its in-memory entries. Call it after committing all of them, and the position
 * gs_pending_sealed_at, to the database. */
void gs_pending_end_merge(struct gs_pending *pending);

/* --- Reading --- */

/* The pending entries that belong to one read transaction. A zeroed view has none. */
struct gs_pending_view {
    struct gs_pending *pending;
    /* References to the entry buffer being merged [0] and the one being filled [1]. Each may be NULL. */
    struct gs_generation *generations[2];
    uint64_t epoch;
    uint64_t indexed; /* The view hides the entries after this log position. */
};

/* Opens a view of the in-memory index entries. Call it before the read transaction takes its database snapshot. */
void gs_pending_view_open(struct gs_pending *pending, struct gs_pending_view *ret_view);
/* Limits an open view to the read transaction's database snapshot, by setting `view->indexed`. `merged` and `listed`
 * are the log positions up to which the snapshot has index entries and version lists (version_list.h). Returns false if
 * a merge began or the entries were cleared after gs_pending_view_open; then close the view, and retry with a new
 * snapshot. */
bool gs_pending_view_fit(struct gs_pending_view *view, uint64_t merged, uint64_t listed);
void gs_pending_view_close(struct gs_pending_view *view);

/* Sets `ret_range` to the ascending range of the aggregate's versions whose index entries are in memory. Returns false
 * if there are none. */
bool gs_pending_versions(const struct gs_pending_view *view, struct gs_slice type, struct gs_slice id,
                         struct gs_history_range *ret_range);
/* Copies the aggregate's in-memory index entries for the versions in `range`, in the range's order. The range must lie
 * within the result of gs_pending_versions. Returns 0, or GS_ECORRUPT if an entry is missing. */
int gs_pending_read(const struct gs_pending_view *view, struct gs_slice type, struct gs_slice id,
                    const struct gs_history_range *range, struct gs_history_entry *ret_entries);

#endif
