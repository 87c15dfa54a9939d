/* The rewind point is a copy of an earlier checkpoint (keep.h), without its states and journals. Another region has all
 * of this region's events up to its position, so a suspension removes none of them.
 *
 * When the end of the log is removed, the newest checkpoint usually includes removed events. The store then returns to
 * the rewind point (node/history/rewind.h) instead of replaying its whole log.
 *
 *   rewind point := [low, position, is_attested, last key, last conflict, checkpoint] */
#ifndef GS_NODE_MODEL_REWIND_POINT_H
#define GS_NODE_MODEL_REWIND_POINT_H

#include "node/model/keep.h"

struct gs_rewind_point {
    uint64_t low, position; /* as in gs_keep */
    bool is_attested;
    uint64_t last[GS_KEEP_JOURNALS]; /* the number of each journal's last entry */
    struct gs_slice core;            /* borrowed; the checkpoint with its scope, but without a manifest */
};

void gs_rewind_point_write(const struct gs_rewind_point *point, struct gs_buffer *out);
/* `ret_point->core` borrows from `bytes`. Returns false if they are malformed. */
bool gs_rewind_point_read(struct gs_slice bytes, struct gs_rewind_point *ret_point);

#endif
