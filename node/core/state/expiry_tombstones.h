/* The table of recent deletions of expired aggregates, by which expiry_races.h recognizes late writes.
 *
 * A tombstone is dropped when every member has applied its deletion and no heir or merge needs it, or beyond
 * GS_TOMBSTONES_MAX. A note carries it over a restart if a write has reused the id, or if a pending merge needs it
 * (forks/merge.h). The core owns all tombstones. */
#ifndef GS_NODE_CORE_STATE_EXPIRY_TOMBSTONES_H
#define GS_NODE_CORE_STATE_EXPIRY_TOMBSTONES_H

#include "node/base/table.h"
#include "node/core/state/expiry_grants.h"

struct gs_expiry;
struct gs_rights_holder;
struct gs_update;

#define GS_NOTE_TOMBSTONES "expired-before-merge"

enum {
    GS_TOMBSTONES_MAX = 65536,
    GS_TOMBSTONE_ENDS_MAX = 8 /* concurrent deletions and postponements; with more, the tombstone is not used */
};

struct gs_tombstone_event {
    gs_origin origin;
    uint64_t seq;
};

struct gs_tombstone {
    struct gs_table_entry entry; /* key: the cell's */
    struct gs_cell *cell;        /* borrowed; a cell that has had an event is never freed */
    struct gs_tombstone *newer, *next_queued, *next_waiting;
    struct gs_aggregate *late;    /* owned: the join of the late writes that are not deleted yet; or NULL */
    struct gs_late_grants grants; /* among those writes */
    gs_hlc replaced;              /* the timestamp of the deletion if it was made to reuse the id, and otherwise 0 */
    gs_hlc set_clock;             /* the timestamp of `set` */
    bool is_queued, is_waiting;
    uint32_t end_count; /* may pass GS_TOMBSTONE_ENDS_MAX; 0 until the deletion, while only `own_set` counts */
    struct gs_tombstone_event set; /* the event that set the expiry time */
    /* What takes the place of `set` for the writes that this region merges after a suspension. A partition deletes them
     * also if their writer knew only an earlier time, which `set` has replaced. */
    struct gs_tombstone_event own_set;
    /* The events that deleted the aggregate or changed that time. A writer that had applied one of them did not write
     * to the aggregate that expired. */
    struct gs_tombstone_event ends[GS_TOMBSTONE_ENDS_MAX];
};

/* All int functions return 0 or GS_ENOMEM. */

struct gs_tombstone *gs_tombstone_find(const struct gs_core *core, const struct gs_cell *cell);
/* Records the deletion of an aggregate that had `expiry`. `is_early` is as in gs_expiry_delete. */
int gs_tombstone_add(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry,
                     const struct gs_delta *deletion, bool is_early);
/* Call it before `delta` is applied to an aggregate that a pending merge changes. `expiry` is NULL if it has none. */
int gs_tombstone_prepare(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry,
                         const struct gs_delta *delta);
/* Records a further deletion or postponement. */
void gs_tombstone_add_end(struct gs_core *core, struct gs_tombstone *tombstone, const struct gs_delta *delta);
/* Returns how much of a closed origin's share belongs to the predecessor of an aggregate whose id was reused. That
 * origin ended before it could discard those rights, so its heir must. The aggregate must be in memory. */
int64_t gs_tombstone_late_rights(const struct gs_core *core, const struct gs_cell *cell, const struct gs_path *path,
                                 const struct gs_rights_holder *share);
/* Lets the next step remove the late writes and grants. */
void gs_tombstone_queue(struct gs_core *core, struct gs_tombstone *tombstone);
/* Removes the first tombstone from that queue. If it still has grants, gs_tombstones_retry queues it again. */
void gs_tombstones_dequeue(struct gs_core *core);
void gs_tombstones_retry(struct gs_core *core);
void gs_tombstone_clear_late(struct gs_tombstone *tombstone);

/* Drops a limited number of tombstones that are no longer needed, at most once a second. */
int gs_tombstones_prune(struct gs_core *core);
/* Writes the metadata file. Call it with each checkpoint, because a start does not replay the events before it. */
int gs_tombstones_save(struct gs_core *core, struct gs_update *update);
/* Takes the contents of the metadata file. */
int gs_tombstones_recover(struct gs_core *core, struct gs_slice bytes);
/* Adds the tombstones of that file, once. Call it when the recovery has reached the checkpoint's position. */
int gs_tombstones_restore(struct gs_core *core);
void gs_tombstones_close(struct gs_core *core);

#endif
