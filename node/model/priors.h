/* Priors: the version and vector clock that aggregates had before the events of a commit. Together with the commit's
 * records, they determine its entries in the history index. The encoding never leaves the process. */
#ifndef GS_NODE_MODEL_PRIORS_H
#define GS_NODE_MODEL_PRIORS_H

#include <globalstate/aggregate.h>

struct gs_prior_head {
    gs_origin origin;
    uint64_t seq;
};

/* The slices are borrowed from the encoding. */
struct gs_prior {
    struct gs_slice key; /* "type/id" */
    uint64_t version;
    struct gs_slice heads; /* the encoded vector clock, which gs_prior_next_head reads */
};

/* Appends an entry. If an aggregate has several entries, the first one is its prior. */
void gs_priors_add(struct gs_buffer *priors, struct gs_slice key, uint64_t version, const struct gs_context *context);
/* Each removes the first item from the slice. False if there is none. */
bool gs_priors_next(struct gs_slice *priors, struct gs_prior *ret_prior);
bool gs_prior_next_head(struct gs_slice *heads, struct gs_prior_head *ret_head);

#endif
