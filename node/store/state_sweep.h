/* What an engine provides for deleting damaged states (node/runtime/repair/sweeper.h) and foreign ones
 * (node/runtime/jobs/pruner.h). The methods run on the store's thread. They return 0, GS_ESTORE, GS_EIO, or GS_ECORRUPT
 * if the table cannot be read. */
#ifndef GS_NODE_STORE_STATE_SWEEP_H
#define GS_NODE_STORE_STATE_SWEEP_H

#include "node/base/shard.h"

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_store;

enum { GS_STATE_PAGE_KEYS = 256 };

struct gs_state_key {
    struct gs_slice type;
    struct gs_slice id;
    uint64_t version;
};

struct gs_state_page {
    struct gs_arena names;
    struct gs_state_key keys[GS_STATE_PAGE_KEYS];
    uint32_t count;
};

struct gs_state_sweep_methods {
    /* Adds the keys of up to GS_STATE_PAGE_KEYS checkpointed states to `page` in order, starting at the first key that
     * is not less than `from`. */
    int (*list)(struct gs_store *store, const struct gs_state_key *from, struct gs_state_page *page);
    /* Deletes the row if it does not match its hash. Adds the size of the state to `*bytes`. */
    int (*drop_if_damaged)(struct gs_store *store, const struct gs_state_key *key, size_t *bytes, bool *ret_dropped);
    /* Deletes these states in one transaction, which a crash may undo. Their pieces are left to `sweep_pieces`. */
    int (*drop)(struct gs_store *store, const struct gs_state_key *keys, uint32_t count);
    /* Does one step of the work that must precede the deletion of the states that are foreign to `own`, such as
     * deleting foreign rows of the reporting tables. `*cursor` is 0 at first, and belongs to the engine. */
    int (*prepare_pruning)(struct gs_store *store, struct gs_shard own, uint64_t *cursor, bool *ret_done);
};

/* Copies the result of `list` into a zeroed page, which stays empty if the engine has no such method. The caller closes
 * `page->names`, also after an error. */
int gs_state_page_read(struct gs_store *store, const struct gs_state_key *from, struct gs_state_page *page);
/* For the engines: appends a copy of `key` to a page that is not full. */
void gs_state_page_add(struct gs_state_page *page, const struct gs_state_key *key);

#endif
