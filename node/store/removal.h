/* The methods with which a store removes the values of erased aggregates (node/runtime/jobs/remover.h has the order).
 *
 * Each call does a bounded amount of work in one transaction, and can be repeated. A transaction may be lost in a
 * crash, but only together with all later ones. All methods return 0, GS_ESTORE or GS_EBUSY (nothing was done; try
 * again), GS_ECORRUPT, or GS_EIO (the store has failed). */
#ifndef GS_NODE_STORE_REMOVAL_H
#define GS_NODE_STORE_REMOVAL_H

#include "gossip/sealed.h"
#include "node/model/keep.h"

struct gs_store;

enum { GS_REMOVAL_STATES_AT_ONCE = 4, GS_REMOVAL_CONFLICTS_AT_ONCE = 500 };

/* An erased aggregate. Its checkpointed state at `version` is the erased state. The names are borrowed. */
struct gs_erased_state {
    struct gs_slice type;
    struct gs_slice id;
    uint64_t version;
    /* The aggregate belongs to another shard, and has no erased state here. `version` is that of its gs.erasure record.
     */
    bool is_foreign;
    bool is_unsealed; /* The removal has found signed values of the aggregate, which stay in the log. */
};

struct gs_removal_methods {
    /* Deletes some of the erased aggregate's older checkpointed states, and some of its rows in the reporting tables.
     * Sets `*ret_more` if others may remain. The separately stored pieces of large states are deleted later, by
     * gs_store_methods.sweep_pieces. */
    int (*drop_older)(struct gs_store *store, const struct gs_erased_state *state, bool *ret_more);

    /* Reads the first stored row of the conflict ledger that has entries numbered above `after`, and appends the row's
     * entries to `ret_row->entries`. Returns GS_ENOTFOUND if there is no such row. */
    int (*read_ledger)(struct gs_store *store, uint64_t after, struct gs_keep_entries *ret_row);
    /* Replaces the entries in a row of the conflict ledger that `read_ledger` returned. */
    int (*replace_ledger)(struct gs_store *store, const struct gs_keep_entries *row);

    /* Replaces log records with their new versions in the list `rewrites` (node/store/log/rewrite.h). Rows that
     * are derived from them lose all operations on the aggregates in `states`, even if a record stays as it is. Returns
     * the errors of gs_store_methods.rewrite. */
    int (*rewrite_list)(struct gs_store *store, struct gs_slice rewrites, const struct gs_erased_state *states,
                        uint32_t count);

    /* Records that each of these erased aggregates has had its values removed from the store, up to the given version.
     * gs_history_methods.removed_version returns that version and `is_unsealed`. GS_EBUSY means that the engine is
     * still working on the last `scrub`. */
    int (*mark)(struct gs_store *store, const struct gs_erased_state *states, uint32_t count);
};

/* The erased data that gs_store_engine.strip_asides removes from archived copies of the log. */
struct gs_aside_removal {
    const struct gs_erased_state *states;
    uint32_t count;
    /* Appends the record without the erased data to `out`, or nothing if it has none. A record for which it returns an
     * error is skipped. */
    int (*strip)(void *context, struct gs_slice record, struct gs_buffer *out);
    void *context;
};

/* The progress of removing erased data from archived copies of the log. Zero it before the first step. */
struct gs_aside_cursor {
    uint64_t made_ms;  /* The creation time of the log copy in progress. Older copies are finished. */
    uint64_t position; /* The position of the last finished record in the copy made at `made_ms`. */
};

enum { GS_ASIDE_ROWS_AT_ONCE = 1024, GS_ASIDE_BYTES_AT_ONCE = 1024 * 1024 };

#endif
