/* Priors: the version and vector clock that aggregates had before the events of a commit. Together with the commit's
 * records, they determine its entries in the history index. The encoding never leaves the process. */
#ifndef GS_NODE_MODEL_PRIORS_H
#define GS_NODE_MODEL_PRIORS_H

#include <globalstate/aggregate.h>

struct gs_prior_head {
    gs_origin origin;
    uint64_t seq;
};

/* An aggregate's version and vector clock before a commit. The slices borrow from the buffer that gs_priors_add
 * wrote. */
struct gs_prior {
    struct gs_slice key; /* the aggregate's name, as "type/id" */
    uint64_t version;
    struct gs_slice heads; /* the encoded vector clock, which gs_prior_next_head reads */
};

/* Appends to `priors` the version and vector clock that the aggregate `key` has before an event. If a commit has
 * several entries for an aggregate, the first one describes it before the commit. */
void gs_priors_add(struct gs_buffer *priors, struct gs_slice key, uint64_t version, const struct gs_context *context);
/* These functions decode the output of gs_priors_add: gs_priors_next reads one aggregate's entry, and
 * gs_prior_next_head one element of its vector clock. Each advances its slice, and returns false at the end. */
bool gs_priors_next(struct gs_slice *priors, struct gs_prior *ret_prior);
bool gs_prior_next_head(struct gs_slice *heads, struct gs_prior_head *ret_head);

#endif
