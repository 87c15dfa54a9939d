/* The state of an aggregate after the first operations of a change, for operations that are resolved against it. */
#ifndef GS_NODE_CORE_WRITE_OPS_PREVIEW_H
#define GS_NODE_CORE_WRITE_OPS_PREVIEW_H

#include <globalstate/aggregate.h>

struct gs_ops_preview {
    struct gs_aggregate *state; /* a copy, which the caller frees; NULL before the first advance */
    struct gs_stamp stamp;
    uint32_t applied; /* the number of operations that were applied to `state` */
    bool has_failed;  /* an operation was rejected; preparing the change reports why */
};

/* Returns a preview for the event of `stamp`, in which this region holds all rights. It allocates nothing. */
struct gs_ops_preview gs_ops_preview_begin(const struct gs_stamp *stamp);
/* Applies those of the `count` operations that earlier calls have not applied. */
void gs_ops_preview_advance(struct gs_ops_preview *preview, const struct gs_aggregate *aggregate,
                            const struct gs_op *ops, uint32_t count);

#endif
