/* The table of aggregates. A *cell* holds one aggregate's state, its bookkeeping and its cached view. */
#ifndef GS_NODE_CORE_STATE_CELLS_H
#define GS_NODE_CORE_STATE_CELLS_H

#include "gossip/batch.h"
#include "node/base/evict.h"
#include "node/base/order.h"
#include "node/base/table.h"
#include "node/model/keep.h"
#include "node/model/largest.h"
#include "node/model/view.h"

#include <globalstate/aggregate.h>
#include <globalstate/packer.h>

struct gs_core;
struct gs_update;

/* The value of gs_warm.check_seq if the aggregate is already erased, or if the batch being validated erases it. */
#define GS_CHECK_SEQ_ERASED UINT64_MAX

/* The bookkeeping of an aggregate that exists only while its state is in memory. The rest is in struct gs_cell. */
struct gs_warm {
    struct gs_cell *cell; /* the cell that owns this struct */
    /* The sequence number of this node's newest event on the aggregate. The event may not be committed yet. */
    uint64_t last_own_seq;
    /* The cached view (rendered JSON) of the current version, or NULL. `shown_older` and `shown_newer` link the cells
     * that have one. */
    struct gs_view *view;
    struct gs_cell *shown_older, *shown_newer;
    /* The serial number that digest.c gave to the aggregate's last change, or 0. It orders the list of `changed_older`
     * and `changed_newer`. */
    uint64_t changed;
    struct gs_cell *changed_older, *changed_newer;
    /* The links in a queue of aggregates whose hashes in the digest are out of date (digest.c). */
    struct gs_cell *dirty_older, *dirty_newer;
    size_t counted_bytes; /* the aggregate's size as last counted in stats.aggregate_bytes */
    /* The links in the list of aggregates to compact, which is ordered by last change (compact.c). */
    struct gs_cell *unclean_older, *unclean_newer;
    /* The `behind_` members queue the aggregates that have changed since their last checkpoint, ordered by their oldest
     * unsaved change (keep.c). */
    uint64_t behind_position; /* the log position before the aggregate's first event that is in no checkpoint */
    uint64_t behind_changes;
    uint64_t behind_mono_ms;
    struct gs_cell *behind_older, *behind_newer;
    uint64_t kept_version; /* the aggregate's version in its last checkpoint */
    uint64_t kept_in;      /* the number of the aggregate's last checkpoint (cold.h); 0: it predates this core */
    uint64_t check_round;  /* the call of gs_events_check for which `check_seq` is valid */
    /* While a batch is validated: the sequence number that its next event on this aggregate must name as its
     * predecessor. */
    uint64_t check_seq;
    /* The aggregate's entry in the queues that select states to evict from memory (cold.h). */
    struct gs_evict_entry recent;
    uint64_t loaded_mono_ms; /* when the state was loaded; 0: it was not loaded, or has been used since */
    uint32_t kept_bytes;     /* the size of the aggregate's state in its last checkpoint */
    uint32_t behind_updated; /* the time of the last event in that checkpoint, in seconds; valid if `behind` */
    uint32_t behind_kib;     /* gs_keeping.logged_bytes in KiB at the first event that is in no checkpoint; it wraps */
    uint16_t dirty_kib;      /* the cost of rehashing the aggregate, as counted in gs_digest.backlog_kib */
    uint16_t path_start;     /* the first bits of its path in the digest's tree, once digest.c has computed them */
    uint8_t held_here;       /* belongs to home/record.c; any change of the state resets it to 0 */
    bool is_deferred;        /* the aggregate awaits rehashing in the digest's `deferred` queue, not in `prompt` */
    uint8_t readers_memo;    /* belongs to node/core/rules/readers.h; 0 after a load */
    uint8_t level;           /* where the state was loaded from: 2 for Redis, 3 for the store */
};

/* A cell is one aggregate's entry in the table of all aggregates. It stays in memory when the aggregate's state is
 * evicted, so members that only a loaded state needs belong in struct gs_warm. */
struct gs_cell {
    struct gs_table_entry entry;    /* key: "type/id" */
    struct gs_aggregate *aggregate; /* owned, like `warm`; both are NULL while the state is evicted (cold.h) */
    struct gs_warm *warm;
    uint64_t version; /* the number of events applied */
    gs_hlc updated;   /* the greatest clock of the applied events */
    /* The number of the group commit with the aggregate's newest change. The change is visible once that commit is on
     * disk. */
    uint64_t last_group;
    uint64_t kept_position;               /* the log position of the aggregate's last checkpoint */
    uint8_t kept_hash[GS_KEEP_HASH_SIZE]; /* gs_keep_state_hash of the checkpointed state; zeros: unknown */
    uint32_t expiry; /* 1 + the aggregate's index in a heap of expiry times (expiry.h); 0: not scheduled */
    uint32_t moves;  /* the number of events since this core started that only transferred rights */
    uint8_t type_length;
    /* The number of the newest events that have only completed an announced expiry, and so have notified nobody. */
    uint8_t silent_versions;
    /* The region that last created the aggregate or spent from its bounded counters, or 0 (home/follow.h). */
    uint8_t spender;
    bool listed : 1; /* the aggregate exists for clients, and so is in core->cells.listed */
    /* True while the aggregate is queued for a checkpoint (`behind`), for rehashing (`dirty`), or for compaction
     * (`unclean`). */
    bool behind : 1, dirty : 1, unclean : 1;
    /* Whether the aggregate has rights of bounded counters, and whether removed counters still have unspent rights.
     * Both are recorded when the state is evicted (gs_keep_marks). While the state is in memory, `leaves_rights` may be
     * a false positive. */
    bool has_rights : 1, leaves_rights : 1;
    bool is_passing : 1;      /* the state has not been written since it was loaded */
    bool asked : 1;           /* a load of the state was requested */
    bool asked_by_index : 1;  /* only an index build needs the requested load of the state */
    bool has_redo_list : 1;   /* the stored state lacks deltas, which its load applies (cold/redo.h) */
    bool unreadable : 1;      /* the stored state is missing or damaged; work continues without it where possible */
    bool is_restored : 1;     /* the cell was allocated at startup, in the arena core->cells.restored */
    bool has_fingerprint : 1; /* the aggregate is hashed in parts, and is listed in gs_digest.fingerprinted */
    bool expired : 1;         /* the aggregate has expired, and is hidden from readers and writers (expiry.h) */
    bool announced : 1;       /* an announcement of its expiry is in effect; false until a restored state is loaded */
    bool awaits_acks : 1;     /* its deletion waits for the acknowledgments of other regions (expiry_acks.h) */
    bool erased : 1;          /* the aggregate is erased (erasure.h); also valid while its state is evicted */
    /* The aggregate has a bounded counter, or its schema declares one. The permission to draw its grants may therefore
     * have to move to the region that last spent from it (home/follow.h). */
    bool may_have_grants : 1;
    bool may_have_timers : 1; /* false if the schedule has no timer of the aggregate (timers/timers.h) */
    bool follow_queued : 1;
    /* The region in `spender` is known to hold the aggregate's home record, which lets it draw the grants. */
    bool spender_holds : 1;
    bool may_be_largest : 1; /* false if the aggregate has no place in gs_cells.largest */
    char name[];
};

/* Background work on a whole aggregate (digest, checkpoint, compaction) is throttled for large aggregates, to this many
 * bytes per millisecond. It then takes about 1% of the time. */
enum { GS_LARGE_BYTES = 1024 * 1024, GS_LARGE_BYTES_A_MS = 500 };

/* A large aggregate is hashed and encoded in parts (globalstate/parts.h). These limits divide that background work into
 * steps of a few milliseconds, with pauses. */
enum { GS_PARTS_STEP_BYTES = 256 * 1024, GS_PARTS_BYTES_A_MS = 64 * 1024 };

/* The bytes of aggregates that a background task processes in one step, which takes a millisecond or two. The step ends
 * after the aggregate that exceeds this limit. */
enum { GS_STEP_BYTES = 640 * 1024 };

/* Updates the memory statistics and the eviction policy with the present size of the cell's aggregate. */
void gs_cell_recount(struct gs_core *core, struct gs_cell *cell);
/* Updates the memory statistics for an aggregate that is new or has changed, and queues it for conversion to a compact
 * form in memory (packing.h). */
void gs_cell_account(struct gs_core *core, struct gs_cell *cell);
/* Updates the cached parts in which a large aggregate is hashed and encoded, and then the memory statistics. Adds the
 * encoded bytes to `*spent`, and stops when it reaches `most`. Returns 0, or GS_EBUSY if work remains. */
int gs_cell_refresh(struct gs_core *core, struct gs_cell *cell, size_t most, size_t *spent);

/* True if the aggregate is large and `due_mono_ms` has not come, so that background work on it must wait. */
bool gs_cell_waits(const struct gs_core *core, const struct gs_cell *cell, uint64_t due_mono_ms);
/* Throttles a background task that processes the whole aggregate. If the aggregate is large, sets `*due_mono_ms` to the
 * earliest time at which the task may process another large one. */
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
    struct gs_arena restored; /* holds the cells loaded at startup; there may be millions, and none is freed singly */
    struct gs_order listed;   /* the cells whose aggregates exist, by name */
    /* The number of the group commit with the newest deletion. Responses that list aggregates wait until it is on
     * disk. */
    uint64_t unlisted_group;
    struct gs_cell *shown_oldest; /* the list of cells that cache a view */
    struct gs_cell *shown_newest;
    size_t shown_bytes;
    struct gs_largest largest;
    struct gs_packer packer;
    uint64_t packed_mono_ms;    /* when the queue of aggregates to pack (packing.h) was last empty */
    bool names_changed;         /* cached views contain outdated names of origins, fields or owner regions */
    bool is_abandoned;          /* see gs_cells_abandon */
    struct gs_aggregate *empty; /* stands for any aggregate that was never written */
};

/* Writes "type/id" to `ret_key`, which must be large enough. Both names must be valid, and so contain no slash. */
struct gs_slice gs_cell_key(struct gs_slice type, struct gs_slice id, uint8_t *ret_key);
/* "type/id" as two parts; false if it is not that. */
bool gs_name_split(struct gs_slice name, struct gs_slice *ret_type, struct gs_slice *ret_id);

/* Creates a cell (an aggregate's table entry) without adding it to a table. Takes ownership of `aggregate`, even on
 * failure. Returns NULL when `aggregate` is NULL. */
struct gs_cell *gs_cell_new(struct gs_slice type, struct gs_slice id, struct gs_aggregate *aggregate);
void gs_cell_free(struct gs_cell *cell); /* the cell must not be in any table or list */
struct gs_cell *gs_cell_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Returns the aggregate's table entry, which is created with an empty state if there is none. Returns NULL when out of
 * memory, if the type or id is invalid, or if the aggregate is foreign (foreign.h). */
struct gs_cell *gs_cell_get(struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Attaches a loaded state to a table entry that has none in memory, and takes ownership of `aggregate`. */
void gs_cell_warm_up(struct gs_cell *cell, struct gs_aggregate *aggregate);
/* Frees the aggregate's state in memory and `cell->warm`. The table entry itself remains. */
void gs_cell_cool(struct gs_cell *cell);
/* Adds a table entry for each checkpointed aggregate in `states`, without loading its state. The names must be valid.
 * Returns 0 or GS_EINVAL if an entry already exists. */
int gs_cells_add_cold(struct gs_core *core, const struct gs_keep_state *states, uint32_t count,
                      struct gs_cell **ret_cells);
/* Applies an event's delta to an aggregate in memory, and increments its version. Records the change as part of the
 * next group commit. */
int gs_cell_apply(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                  const struct gs_delta *delta);
/* Notifies those modules of a delta in a redo list (cold/redo.h) that derive something from the delta alone. */
void gs_cell_note_postponed(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                            const struct gs_delta *delta);
void gs_cell_drop_view(struct gs_core *core, struct gs_cell *cell);
/* Returns a reference to a view (the rendered JSON and ETag) of the aggregate's current state. Pass a NULL `cell` for
 * an aggregate that was never written. */
struct gs_view *gs_cell_view(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id);
/* Returns a view (rendered JSON) of the aggregate like gs_cell_view, but with only the selected fields. */
struct gs_view *gs_cell_show(struct gs_core *core, struct gs_cell *cell, struct gs_slice type, struct gs_slice id,
                             const struct gs_view_fields *fields);
/* Returns a new, unshared view with the aggregate's version and ETag but without its JSON document, which may be
 * large. */
struct gs_view *gs_cell_tag(const struct gs_core *core, const struct gs_cell *cell);
/* Replaces an aggregate's state and version, and takes ownership of `aggregate`. All earlier changes of the aggregate
 * must already be on disk. */
int gs_cell_replace(struct gs_core *core, struct gs_cell *cell, struct gs_aggregate *aggregate, uint64_t version,
                    struct gs_update *update);
/* Updates the digest, the bookkeeping and the list of existing aggregates. Call it after each change of an aggregate's
 * state. Returns 0 or GS_ENOMEM. */
int gs_cell_changed(struct gs_core *core, struct gs_cell *cell);
/* Updates the aggregate's entries in the indexes and in the list of existing aggregates, or removes them if it is
 * deleted or expired. The state must be in memory unless `cell->expired` is set. */
void gs_cell_relist(struct gs_core *core, struct gs_cell *cell);
/* Updates the indexes and the list of existing aggregates like gs_cell_relist, given that `delta` is the aggregate's
 * only change since the last update. Pass NULL if anything may have changed. */
void gs_cell_relist_delta(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
void gs_cell_etag(const struct gs_cell *cell, char ret_etag[GS_ETAG_SIZE]);
/* Drops the cached JSON views of all aggregates. Call it when the origin names in them have changed. */
void gs_cells_forget_views(struct gs_core *core);
/* Removes an aggregate's table entry that was created for a rejected batch. No event may have been applied to it. */
void gs_cell_discard(struct gs_core *core, struct gs_cell *cell);
void gs_cells_close(struct gs_core *core);
/* Makes gs_core_free leave the aggregates allocated, for a process that is about to exit. Freeing them one by one takes
 * seconds for each gigabyte. It has no effect with AddressSanitizer, which checks for leaks. */
void gs_cells_abandon(struct gs_core *core);

/* Marks all cached views as outdated, because a name, an owner region or an access rule in them has changed. */
void gs_cells_invalidate_views(struct gs_core *core);
/* Adds an aggregate to the sorted list of existing aggregates at startup, without loading its state from disk. */
void gs_cells_list_restored(struct gs_core *core, struct gs_cell *cell);

#endif
