/* Reads the derived columns that no method of a history reader returns, for a verification of the store. */
#ifndef GS_NODE_STORE_DERIVED_ROWS_H
#define GS_NODE_STORE_DERIVED_ROWS_H

#include "node/model/keep.h"

struct gs_derived_visitor {
    /* If true, each row is a checkpointed state, and `bytes` are its marks (index/kept_hash.h), which may be empty.
     * Otherwise it is an aggregate of the history index, of which only the name and the version are set, and `bytes`
     * are its vector clock (index/version_list.h). */
    bool wants_marks;
    /* Nothing is validated, and everything is borrowed. The function may use the reader. A non-zero result ends the
     * visit, which returns it. */
    int (*visit)(void *context, struct gs_keep_state *row, struct gs_slice bytes);
    void *context;
};

#endif
