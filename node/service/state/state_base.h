/* What a client had read when it made its document: the header Base-Version.
 *
 * The client read a state, changed it and sends the whole back. What differs between the two is what it wants; what
 * others wrote since is none of its business, and the core merges the two as if they had been written at once
 * (gs_write_change.base). The state that it read is rebuilt from the log: of a version, which counts in this region, or
 * of an ETag, which says in every region what its reader had seen. */
#ifndef GS_NODE_SERVICE_STATE_BASE_H
#define GS_NODE_SERVICE_STATE_BASE_H

#include "node/history/past.h"
#include "node/service/context.h"

struct gs_state_base {
    bool present;
    struct gs_slice token; /* of an ETag: what its reader had seen; empty: a version, or a tag without it */
    bool is_tag;
    char etag[GS_ETAG_SIZE];
    uint64_t version;
};

/* From the header, if there is one, and as a precondition: the core needs no base if the aggregate is still there.
 * GS_EINVAL. */
int gs_state_base_read(struct gs_request *request, struct gs_state_base *ret_base, struct gs_precondition *precondition,
                       struct gs_fault *fault);

/* Rebuilds the state that the base names, and continues with `next`. The arguments must outlive the wait, and the
 * caller closes `ret_state` whatever the outcome. For an ETag it first waits, as for a causal token, until this region
 * has all events that the reader had seen: GS_ENOTCAUGHTUP. GS_ENOTFOUND: the aggregate has not reached this version,
 * or the tag has no causal context. GS_EINVAL: the tag belongs to another aggregate. Also the errors of gs_look_open
 * and gs_past_rebuild. */
int gs_await_state_base(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                        const struct gs_state_base *base, struct gs_past_state *ret_state, gs_step_fn next);

#endif
