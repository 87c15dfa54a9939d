/* What an engine provides for the sweep of older checkpointed states (node/runtime/repair/sweeper.h). Both methods run
 * on the store's thread. They return 0, GS_ESTORE, GS_EIO, GS_ENOMEM, or GS_ECORRUPT if the table cannot be read. */
#ifndef GS_NODE_STORE_STATE_SWEEP_H
#define GS_NODE_STORE_STATE_SWEEP_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_store;

enum { GS_STATE_PAGE_KEYS = 256 };

struct gs_state_key {
    struct gs_slice type;
    struct gs_slice id;
    uint64_t version;
};

/* Receives the key of one checkpointed state. The key is valid only during the call. */
typedef int (*gs_state_key_fn)(void *context, const struct gs_state_key *key);

struct gs_state_sweep_methods {
    /* Visits the keys of up to GS_STATE_PAGE_KEYS checkpointed states in order, starting at the first key that is not
     * less than `from`. */
    int (*list)(struct gs_store *store, const struct gs_state_key *from, gs_state_key_fn visit, void *context);
    /* Deletes the row if it does not match its hash. Adds the size of the state to `*bytes`. */
    int (*drop_if_damaged)(struct gs_store *store, const struct gs_state_key *key, size_t *bytes, bool *ret_dropped);
};

#endif
