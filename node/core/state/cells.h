/* The table of aggregates. A *cell* holds one aggregate's state, its bookkeeping and its cached view. */
#ifndef GS_NODE_CORE_STATE_CELLS_H
#define GS_NODE_CORE_STATE_CELLS_H

#include "gossip/batch.h"
#include "node/base/evict.h"
#include "node/base/order.h"
#include "node/base/table.h"
#include "node/model/keep.h"
#include "node/model/view.h"

#include <globalstate/aggregate.h>
#include <globalstate/packer.h>

struct gs_core;
struct gs_update;

/* gs_warm.check_seq of an aggregate that is erased, or that the batch erases. */
#define GS_CHECK_SEQ_ERASED UINT64_MAX

/* The part of a cell that exists only while its aggregate is in memory. */
struct gs_warm {
    struct gs_cell *cell;  /* the cell that owns this struct */
    uint64_t last_own_seq; /* this node's newest event on the aggregate, which may still be in the open batch */
    struct gs_view *view;  /* the cached view of the current version, or NULL; cells with one form the list below */
    struct gs_cell *shown_older, *shown_newer;
    uint64_t changed; /* digest.c: the number of its last change, which orders the list below; 0: none */
    struct gs_cell *changed_older, *changed_newer;
    struct gs_cell *dirty_older, *dirty_newer;     /* digest.c: a queue of cells whose leaves are out of date */
    size_t counted_bytes;                          /* its share of stats.aggregate_bytes */
    struct gs_cell *unclean_older, *unclean_newer; /* compact.c: the list of cells to compact, by last change */
    /* keep.c: the queue of cells that have changed since their checkpoint, ordered by the first such change. */
    uint64_t behind_position; /* the log position before its first event that is not checkpointed */
    uint64_t behind_changes;
    uint64_t behind_mono_ms;
    struct gs_cell *behind_older, *behind_newer;
    uint64_t kept_version; /* the version of its checkpointed state */
    uint64_t kept_in;      /* the number of that checkpoint (cold.h); 0: an earlier core wrote it */
    uint64_t check_round;  /* the call of gs_events_check for which `check_seq` is valid */
    uint64_t check_seq;    /* the seq that the batch's next event on this aggregate must name as previous */
    /* The cell's entry in the eviction queues (cold.h). */
    struct gs_evict_entry recent;
    uint64_t loaded_mono_ms; /* when the state was loaded; 0: it was not loaded, or has been used since */
    uint32_t kept_bytes;     /* the size of its checkpointed state */
    uint16_t dirty_kib;      /* digest.c: its share of the backlog */
    bool is_deferred;        /* digest.c: which queue it is in */
    uint8_t level;           /* the cache level from which the state was loaded */
};

/* One aggregate. Cells stay in memory when their states are evicted, so members that only a loaded state needs belong
 * in struct gs_warm. */
struct gs_cell {
    struct gs_table_entry entry;    /* key: "type/id" */
    struct gs_aggregate *aggregate; /* owned, like `warm`; both are NULL while the state is evicted (cold.h) */
    struct gs_warm *warm;
    uint64_t version;       /* the number of events applied */
    gs_hlc updated;         /* the greatest clock of the applied events */
    uint64_t last_group;    /* the commit group of the newest change, which is visible once that group is stored */
    uint64_t kept_position; /* the log position of its checkpointed state */
    uint8_t kept_hash[GS_KEEP_HASH_SIZE]; /* gs_keep_state_hash of that state; zeros: unknown */
    uint32_t expiry;                      /* its index in an expiry heap plus 1; 0: not scheduled */
    uint32_t moves; /* the number of events since this core started that only transferred rights */
    uint8_t type_length;
    uint8_t spender;                         /* follow.h: the region that last created it or spent from it, or 0 */
    bool listed : 1;                         /* the cell is in core->cells.listed */
    bool behind : 1, dirty : 1, unclean : 1; /* the cell is in the list of that name (struct gs_warm) */
    /* The flags of gs_keep_marks at the time of eviction. For a cell in memory, `leaves_rights` may be a false
     * positive. */
    bool has_rights : 1, leaves_rights : 1;
    bool is_passing : 1;        /* the state has not been written since it was loaded */
    bool asked : 1;             /* a load of the state was requested */
    bool asked_by_index : 1;    /* only an index build needs that load */
    bool unreadable : 1;        /* the stored state is missing or damaged; work continues without it where possible */
    bool is_restored : 1;       /* allocated in core->cells.restored */
    bool has_fingerprint : 1;   /* the cell is in digest.fingerprinted */
    bool expired : 1;           /* expiry.h: it is hidden from readers and writers */
    bool expiry_came_late : 1;  /* its expiry time had passed when it arrived here */
    bool has_unaware_write : 1; /* a write arrived after the expiry time, from a region that lacked that time */
    bool has_tombstone : 1;     /* a tombstone records its deletion on expiry (expiry_races.h) */
    bool erased : 1;            /* the aggregate is erased (erasure.h); also set while the cell is cold */
    bool may_have_grants : 1;   /* its home record may have to follow the spender (follow.h) */
    bool follow_queued : 1;
    bool spender_holds : 1; /* the spender is known to hold the home record */
    char name[];
};

/* Background work on a whole aggregate (digest, checkpoint, compaction) is throttled for large aggregates, to this many
 * bytes per millisecond. It then takes about 1% of the time. */
enum { GS_LARGE_BYTES = 1024 * 1024, GS_LARGE_BYTES_A_MS = 500 };

/* Background work on an aggregate's parts (globalstate/parts.h) runs in steps of a few milliseconds, with pauses. */
enum { GS_PARTS_STEP_BYTES = 256 * 1024, GS_PARTS_BYTES_A_MS = 64 * 1024 };

/* The memory of aggregates that one step of a background task processes, which takes a millisecond or two. A step ends
 * with the aggregate that exceeds it. */
enum { GS_STEP_BYTES = 640 * 1024 };

/* Updates the memory statistics and the eviction policy with the present size of the cell's aggregate. */
void gs_cell_recount(struct gs_core *core, struct gs_cell *cell);
/* The same for an aggregate that is new or has changed, which may then be packed (packing.h). */
void gs_cell_account(struct gs_core *core, struct gs_cell *cell);
/* gs_aggregate_refresh, with the memory accounted for. */
int gs_cell_refresh(struct gs_core *core, struct gs_cell *cell, size_t most, size_t *spent);

/* True if the aggregate is large and `due_mono_ms` has not come, so that background work on it must wait. */
bool gs_cell_waits(const struct gs_core *core, const struct gs_cell *cell, uint64_t due_mono_ms);
/* Records that the whole aggregate is being processed. If it is large, sets the time at which the next large one may
 * be. */
void gs_cell_looked(const struct gs_core *core, const struct gs_cell *cell, uint64_t *due_mono_ms);

static inline struct gs_slice gs_cell_type(const struct gs_cell *cell) {
    return gs_slice_make(cell->name, cell->type_length);
}

static inline struct gs_slice gs_cell_id(const struct gs_cell *cell) {
    return gs_slice_make(cell->name + cell->type_length + 1, cell->entry.key.length - cell->type_length - 1);
}

enum { GS_CELL_KEY_MAX = 2 * GS_ID_BYTES_MAX + 1 };

/* All aggregates of the replica. */
struct gs_cells {
    struct gs_table table;
    struct gs_arena restored;     /* the cells that a start has loaded: there may be millions, and none is freed */
    struct gs_order listed;       /* the cells whose aggregates exist, by name */
    uint64_t unlisted_group;      /* the group of the newest deletion; a list is returned once that is stored */
    struct gs_cell *shown_oldest; /* the list of cells that cache a view */
    struct gs_cell *shown_newest;
    size_t shown_bytes;
    struct gs_packer packer;
    uint64_t packed_mono_ms;    /* when the packer's queue was last empty */
    bool names_changed;         /* cached views contain outdated names of origins, fields or owner regions */
    struct gs_aggregate *empty; /* stands for any aggregate that was never written */
};

/* Writes "type/id" to `ret_key`, which must be large enough. Both names must be valid, and so contain no slash. */
struct gs_slice gs_cell_key(struct gs_slice type, struct gs_slice id, uint8_t *ret_key);

/* Creates a cell that belongs to no core, and takes the aggregate. Returns NULL when out of memory or if `aggregate` is
 * NULL. */
struct gs_cell *gs_cell_new(struct gs_slice type, struct gs_slice id, struct gs_aggregate *aggregate);
void gs_cell_free(struct gs_cell *cell); /* the cell must not be in any table or list */
struct gs_cell *gs_cell_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Finds or creates a cell. Returns NULL when out of memory, or if a name is invalid. */
struct gs_cell *gs_cell_get(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Gives a cold cell its state, and takes `aggregate`. Returns 0, or GS_ENOMEM after freeing the aggregate. */
int gs_cell_warm_up(struct gs_cell *cell, struct gs_aggregate *aggregate);
/* Frees the cell's state, which makes the cell cold. */
void gs_cell_cool(struct gs_cell *cell);
/* Creates cold cells for checkpointed states, whose names must be valid. Returns 0, GS_ENOMEM, or GS_EINVAL if a cell
 * already exists. */
int gs_cells_add_cold(struct gs_core *core, const struct gs_keep_state *states, uint32_t count,
                      struct gs_cell **ret_cells);
/* Joins a delta into a cell and counts the event; the cell is marked as touched by the open group. */
int gs_cell_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                  const struct gs_delta *delta);
void gs_cell_drop_view(struct gs_core *core, struct gs_cell *cell);
/* Returns a reference to a view of the current state, or NULL when out of memory. Pass a NULL `cell` for an aggregate
 * that was never written. */
struct gs_view *gs_cell_view(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id);
/* Like gs_cell_view, but with only the selected fields. */
struct gs_view *gs_cell_show(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id,
                             const struct gs_view_fields *fields);
/* Like gs_cell_view, but the view omits the document, which may be large, and is not shared. */
struct gs_view *gs_cell_tag(const struct gs_core *core, const struct gs_cell *cell);
/* Replaces the cell's state and version, and takes `aggregate`. All changes of the cell must already be stored. */
int gs_cell_replace(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *aggregate, uint64_t version,
                    struct gs_update *update);
/* Updates the digest, the bookkeeping and the lists. Call after each change of a cell's aggregate. Returns 0 or
 * GS_ENOMEM. */
int gs_cell_changed(struct gs_core *core, struct gs_cell *cell);
/* Updates only the lists and indexes, according to whether clients can see the aggregate. The state of a cell that is
 * marked `expired` need not be in memory. Returns 0 or GS_ENOMEM. */
int gs_cell_relist(struct gs_core *core, struct gs_cell *cell);
/* The same if `delta` is the only change of the state; NULL: anything may have changed. */
int gs_cell_relist_delta(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
void gs_cell_etag(const struct gs_cell *cell, char ret_etag[GS_ETAG_SIZE]);
/* Drops all cached views, because the origin names in them have changed. */
void gs_cells_forget_views(struct gs_core *core);
/* Removes a cell that was created for a rejected batch, and to which no event was ever applied. */
void gs_cell_discard(struct gs_core *core, struct gs_cell *cell);
/* Frees a table with the cells in it. */
void gs_cells_free(struct gs_table *cells);
void gs_cells_close(struct gs_core *core);

/* Marks all cached views as outdated, because a name, an owner region or an access rule in them has changed. */
void gs_cells_invalidate_views(struct gs_core *core);
/* Takes the cells of a snapshot, and leaves their table empty. The core must have no cells yet. */
void gs_cells_adopt(struct gs_core *core, struct gs_table *cells);
/* Lists an existing aggregate whose state the start left on disk. Returns 0 or GS_ENOMEM. */
int gs_cells_list_restored(struct gs_core *core, struct gs_cell *cell);

#endif
