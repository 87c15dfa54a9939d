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
    GS_PENDING_BYTES = 24 * 1024 * 1024, /* a generation is full at this size; one slice may exceed it */
    GS_PENDING_PART = 256                /* entries of one aggregate that are merged at a time */
};

struct gs_pending;
struct gs_generation;

/* Returns an empty index with one reference, or NULL. */
struct gs_pending *gs_pending_new(void);
struct gs_pending *gs_pending_hold(struct gs_pending *pending);
/* Drops a reference. NULL is allowed. */
void gs_pending_release(struct gs_pending *pending);

/* --- Adding entries. A slice consists of these calls and ends with gs_pending_end_slice. --- */

/* An aggregate's row in the database. */
struct gs_pending_row {
    uint64_t number; /* 0: the row does not exist, or its number is unknown */
    uint64_t version;
    struct gs_slice vector; /* encoded (version_list.h) */
};

/* Starts work on an aggregate, at most once in a slice; `ret_handle` names it for the rest of the slice. If the
 * aggregate has pending entries, `ret_row` describes it after the last one, and the vector is borrowed until the next
 * call. Otherwise its version is 0, and the caller reads the row and passes its number to gs_pending_set_number.
 * GS_ENOMEM. */
int gs_pending_touch(struct gs_pending *pending, struct gs_slice type, struct gs_slice id, uint64_t *ret_handle,
                     struct gs_pending_row *ret_row);
void gs_pending_set_number(struct gs_pending *pending, uint64_t handle, uint64_t number);
/* Adds an entry to the aggregate that `handle` identifies. Returns 0 or GS_ENOMEM. */
int gs_pending_add(struct gs_pending *pending, uint64_t handle, const struct gs_history_entry *entry);
/* Sets the aggregate's vector clock after its last entry of the slice. GS_ENOMEM. */
int gs_pending_set_vector(struct gs_pending *pending, uint64_t handle, const struct gs_version_vector *vector);
/* Removes the slice's entries after the position `indexed`, which is the old one if the slice has failed. */
void gs_pending_end_slice(struct gs_pending *pending, uint64_t indexed);
/* Declares that every record up to `position` is pending or merged. Views are limited to it; it starts at 0. */
void gs_pending_set_complete(struct gs_pending *pending, uint64_t position);
/* Discards all entries, and sets the complete position to 0. */
void gs_pending_clear(struct gs_pending *pending);

/* --- Merging, between slices --- */

bool gs_pending_is_full(const struct gs_pending *pending);
bool gs_pending_is_merging(const struct gs_pending *pending);
/* Seals the generation that is filling, which covers the log up to `indexed`. No merge is in progress. GS_ENOMEM. */
int gs_pending_seal(struct gs_pending *pending, uint64_t indexed);

/* Consecutive entries of one aggregate. The slices are borrowed until the merge ends. */
struct gs_pending_part {
    struct gs_slice type, id;
    struct gs_pending_row row; /* The row after the aggregate's last entry in the generation. */
    bool is_first;             /* This is the first of the aggregate's consecutive parts. */
    uint32_t count;
    struct gs_history_entry entries[GS_PENDING_PART];
};

/* Returns the next part of the sealed generation: known rows by number, then the others by name. GS_ENOTFOUND: no part
 * is left. GS_ENOMEM, GS_ECORRUPT (the versions have a gap). */
int gs_pending_next_part(struct gs_pending *pending, struct gs_pending_part *ret_part);
/* The position up to which the index is merged once all parts are written. */
uint64_t gs_pending_sealed_at(const struct gs_pending *pending);
/* Starts again with the first part, after a transaction has failed. */
void gs_pending_rewind(struct gs_pending *pending);
/* Drops the sealed generation, after its last part and gs_pending_sealed_at have been committed. */
void gs_pending_end_merge(struct gs_pending *pending);

/* --- Reading --- */

/* The pending entries that belong to one read transaction. A zeroed view has none. */
struct gs_pending_view {
    struct gs_pending *pending;
    struct gs_generation *generations[2]; /* The referenced generations, older first. Either may be NULL. */
    uint64_t epoch;
    uint64_t indexed; /* later entries are hidden */
};

/* Call this before the read transaction takes its snapshot. */
void gs_pending_view_open(struct gs_pending *pending, struct gs_pending_view *ret_view);
/* Call this afterwards, with the snapshot's positions: `listed` is its last version list. Sets `view->indexed`. Returns
 * false if a generation was sealed in between; then close the view, and repeat with a new snapshot. */
bool gs_pending_view_fit(struct gs_pending_view *view, uint64_t merged, uint64_t listed);
void gs_pending_view_close(struct gs_pending_view *view);

/* Returns the aggregate's pending versions as an ascending range, or false if it has none. */
bool gs_pending_versions(const struct gs_pending_view *view, struct gs_slice type, struct gs_slice id,
                         struct gs_history_range *ret_range);
/* Copies all entries of a range that lies within gs_pending_versions, in the range's order. GS_ECORRUPT. */
int gs_pending_read(const struct gs_pending_view *view, struct gs_slice type, struct gs_slice id,
                    const struct gs_history_range *range, struct gs_history_entry *ret_entries);

#endif
