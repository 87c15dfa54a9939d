/* Reads a store's checkpoint on a separate thread while the core is being restored from it. A start therefore takes
 * only as long as the slower of the two tasks. */
#ifndef GS_NODE_SERVE_KEPT_READER_H
#define GS_NODE_SERVE_KEPT_READER_H

#include "node/store/store.h"

/* As gs_kept_visitor, but with many states at a time. */
struct gs_kept_taker {
    void *context;
    int (*checkpoint)(void *context, uint64_t low, uint64_t position, struct gs_slice core);
    int (*entries)(void *context, enum gs_keep_journal journal, uint64_t first, uint64_t last, struct gs_slice entries);
    int (*states)(void *context, const struct gs_keep_state *states, uint32_t count);
    bool marks_suffice; /* the bytes of states whose marks are known may be missing */
};

/* Calls back on the caller's thread. The results are those of gs_store_methods.visit_kept, and GS_ENOMEM. */
int gs_kept_read(struct gs_store *store, const struct gs_kept_taker *taker, struct gs_problem *problem);

#endif
