/* Aggregates by name, and their views. */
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

/* What a cell has while its aggregate is in memory. */
struct gs_warm {
    struct gs_cell *cell;  /* whose it is */
    uint64_t last_own_seq; /* our newest event on it: it is in the open batch if that begins no later */
    struct gs_view *view;  /* a picture of the current version, or NULL; then the cell is in the list of shown cells */
    struct gs_cell *shown_older, *shown_newer;
    uint64_t changed; /* digest.c: number of its last change, 0: none yet; the list of cells by it */
    struct gs_cell *changed_older, *changed_newer;
    struct gs_cell *dirty_older, *dirty_newer;     /* digest.c: a queue of cells whose leaves are out of date */
    size_t counted_bytes;                          /* its share of stats.aggregate_bytes */
    struct gs_cell *unclean_older, *unclean_newer; /* compact.c: those that changed since, by their last change */
    /* keep.c: the list of cells that are ahead of what is kept of them, by when they came to be. */
    uint64_t behind_position; /* the first event that is not kept comes after it */
    uint64_t behind_changes;
    uint64_t behind_mono_ms;
    struct gs_cell *behind_older, *behind_newer;
    uint64_t kept_version; /* what of it is kept */
    uint64_t kept_in;      /* which keep of this core it was (cold.h); 0: an earlier core's */
    uint64_t check_round;  /* of gs_events_check, which walks a batch without applying it: */
    uint64_t check_seq;    /* the seq that the batch's next event on this aggregate must name as previous */
    /* cold.h: its place among those that may leave */
    struct gs_evict_entry recent;
    uint64_t loaded_mono_ms; /* 0: it was not, or has been used since */
    uint32_t kept_bytes;     /* of its kept state */
    uint16_t dirty_kib;      /* digest.c: its share of the backlog */
    bool is_deferred;        /* digest.c: which queue it is in */
    uint8_t level;           /* where it came from */
};

/* One aggregate. There may be many more of them than there is memory for: what only matters while it is in memory
 * belongs into struct gs_warm. */
struct gs_cell {
    struct gs_table_entry entry;    /* key: "type/id" */
    struct gs_aggregate *aggregate; /* owned, as is `warm`; both NULL: cold, see cold.h */
    struct gs_warm *warm;
    uint64_t version;                     /* events applied */
    gs_hlc updated;                       /* the greatest clock among them */
    uint64_t last_group;                  /* group of the newest change; shown once that group is stored */
    uint64_t kept_position;               /* of what of it is kept */
    uint8_t kept_hash[GS_KEEP_HASH_SIZE]; /* gs_keep_state_hash; zeros: not known */
    uint32_t expiry;                      /* expiry.c: its place among those that end, from 1 on; 0: none */
    uint32_t moves;                       /* events, since this core began, that did nothing but transfer rights */
    uint8_t type_length;
    uint8_t spender;                         /* follow.h: the region that last created it or spent from it, or 0 */
    bool listed : 1;                         /* in core->cells.listed */
    bool behind : 1, dirty : 1, unclean : 1; /* it is in the list of that */
    bool has_rights : 1, leaves_rights : 1;  /* gs_keep_marks, as of when it became cold; `leaves_rights` of a cell in
                                                memory: it may be so */
    bool is_passing : 1;                     /* it was loaded, and nobody has written to it since */
    bool asked : 1;                          /* its state is to be loaded … */
    bool asked_by_index : 1;                 /* … to be indexed, and for nobody else */
    bool unreadable : 1;                     /* it is not there, or damaged: whoever can goes on without it */
    bool is_restored : 1;                    /* allocated in core->cells.restored */
    bool has_fingerprint : 1;                /* in digest.fingerprinted */
    bool expired : 1;                        /* expiry.h: it is hidden from readers and writers */
    bool expiry_came_late : 1;               /* its expiry time had passed when it arrived here */
    bool has_unaware_write : 1;              /* a write whose region did not know that time has arrived after it */
    bool has_tombstone : 1;                  /* expiry_races.h */
    bool erased : 1;                         /* erasure.h; also set while the cell is cold */
    bool may_have_grants : 1;                /* follow.h */
    bool follow_queued : 1;
    bool spender_holds : 1; /* the spender is known to hold the home record */
    char name[];
};

/* What looks at all of an aggregate behind the writes (its digest, its kept state, its cleaning) does so rarely if that
 * is large: at so many of its bytes in a millisecond, which takes about a hundredth of the time. */
enum { GS_LARGE_BYTES = 1024 * 1024, GS_LARGE_BYTES_A_MS = 500 };

/* What works on its parts (globalstate/parts.h) does so in steps of a few milliseconds, and rests after each. */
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

/* True if it is large, and is to wait until then. */
bool gs_cell_waits(const struct gs_core *core, const struct gs_cell *cell, uint64_t due_mono_ms);
/* All of it is looked at now: when the next large one may be. */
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
    uint64_t packed_mono_ms;    /* when its queue was last empty */
    bool names_changed;         /* cached views contain outdated names of origins, fields or owner regions */
    struct gs_aggregate *empty; /* stands for any aggregate that was never written */
};

/* "type/id" of two valid names, which never hold a slash, in `ret_key`: it has room for that. */
struct gs_slice gs_cell_key(struct gs_slice type, struct gs_slice id, uint8_t *ret_key);

/* One that is in no core yet; takes the aggregate. NULL when out of memory, or without an aggregate. */
struct gs_cell *gs_cell_new(struct gs_slice type, struct gs_slice id, struct gs_aggregate *aggregate);
void gs_cell_free(struct gs_cell *cell); /* one that is in no table and no list */
struct gs_cell *gs_cell_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Finds or creates. NULL when out of memory, or for a name that is none. */
struct gs_cell *gs_cell_get(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Its aggregate (taken) is in memory from now on. 0 or GS_ENOMEM: then it is freed. */
int gs_cell_warm_up(struct gs_cell *cell, struct gs_aggregate *aggregate);
/* … and is not any more: frees it. */
void gs_cell_cool(struct gs_cell *cell);
/* New ones without aggregates, cold from the beginning, for kept states with valid names. 0; GS_ENOMEM; GS_EINVAL: one
 * was there. */
int gs_cells_add_cold(struct gs_core *core, const struct gs_keep_state *states, uint32_t count,
                      struct gs_cell **ret_cells);
/* Joins a delta into a cell and counts the event; the cell is marked as touched by the open group. */
int gs_cell_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                  const struct gs_delta *delta);
void gs_cell_drop_view(struct gs_core *core, struct gs_cell *cell);
/* A reference to a view of the aggregate as it is now; `cell` NULL: of one that was never written. NULL when out of
 * memory. */
struct gs_view *gs_cell_view(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id);
/* The same for a reader who wants these fields. */
struct gs_view *gs_cell_show(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id,
                             const struct gs_view_fields *fields);
/* The same without its document, which may be large: nobody else gets it. */
struct gs_view *gs_cell_tag(const struct gs_core *core, const struct gs_cell *cell);
/* Puts `aggregate` (taken), made of `version` events, in the place of the cell's; nothing of the cell may be on its way
 * to the store. */
int gs_cell_replace(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *aggregate, uint64_t version,
                    struct gs_update *update);
/* To be called after each change of a cell's aggregate: its digest, its bookkeeping and its place among the names that
 * lists show follow. 0 or GS_ENOMEM. */
int gs_cell_changed(struct gs_core *core, struct gs_cell *cell);
/* The part of that which follows whether clients see the aggregate: lists and indexes. The state of a cell that is
 * marked `expired` need not be in memory. 0 or GS_ENOMEM. */
int gs_cell_relist(struct gs_core *core, struct gs_cell *cell);
/* The same if `delta` is the only change of the state; NULL: anything may have changed. */
int gs_cell_relist_delta(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
void gs_cell_etag(const struct gs_cell *cell, char ret_etag[GS_ETAG_SIZE]);
/* Forgets all views: the names of origins that they show have changed. */
void gs_cells_forget_views(struct gs_core *core);
/* Takes out a cell that a refused batch has left behind: one that no event was ever applied to. */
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
