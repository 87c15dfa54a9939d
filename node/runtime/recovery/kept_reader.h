/* Reads a store's checkpoint on a separate thread while the core is being restored from it. Startup therefore waits
 * only for the slower of the two tasks. */
#ifndef GS_NODE_SERVE_KEPT_READER_H
#define GS_NODE_SERVE_KEPT_READER_H

#include "node/store/store.h"

/* The callbacks that receive the contents of a checkpoint. Unlike gs_kept_visitor, they receive many aggregate states
 * in one call. */
struct gs_kept_taker {
    void *context;
    int (*checkpoint)(void *context, uint64_t low, uint64_t position, struct gs_slice core);
    int (*entries)(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last, struct gs_slice entries);
    int (*states)(void *context, const struct gs_keep_state *states, uint32_t count);
    bool marks_suffice; /* the callback needs no bytes of a state whose summary (gs_keep_marks) is stored */
};

/* Reads the store's checkpoint, and passes it to the callbacks of `taker` on the caller's thread. Returns the result of
 * gs_store_methods.visit_kept, or GS_ENOMEM if the thread cannot start. */
int gs_kept_read(struct gs_store *store, const struct gs_kept_taker *taker, struct gs_problem *problem);

#endif
