/* Authenticates received records, each by its own signature or by that of a later batch in its hash chain. */
#ifndef GS_NODE_CORE_RECEIVE_VOUCH_H
#define GS_NODE_CORE_RECEIVE_VOUCH_H

#include "gossip/batch.h"

struct gs_core;
struct gs_origin_state;

/* A parsed record from a peer. Its slices borrow from the message. */
struct gs_arrival {
    struct gs_slice bytes;
    struct gs_record record;
    struct gs_batch_head head; /* the parsed batch header; valid unless `error` is GS_EFORMAT */
    /* 0 if the record is authentic, or GS_EBUSY if it is a duplicate and was not verified. Otherwise GS_EFORMAT,
     * GS_ECLUSTER, GS_EUNTRUSTED or GS_ESIGNATURE. */
    int error;
    bool checked; /* this batch's own signature was verified, not only that of a later batch in its hash chain */
};

/* Parses and authenticates the records of a message. The caller frees the array. */
void gs_vouch(const struct gs_core *core, const struct gs_slice *records, uint32_t count,
              struct gs_arrival **ret_arrivals);
/* Records whether the signature of the origin's newly applied batch was verified. */
void gs_vouch_applied(struct gs_core *core, struct gs_origin_state *origin, bool checked);
/* Before a commit, verifies the signature of each origin's newest batch if that is still outstanding. */
void gs_vouch_seal(struct gs_core *core);
/* False if the newest batch of some origin was found to have an invalid signature. */
bool gs_vouch_whole(const struct gs_core *core);
/* Selects the records that a peer will be able to authenticate, and appends them to `ret_records`. It omits each
 * origin's records after the last one whose signature is known to be valid. If that would leave nothing, it omits only
 * the origins whose newest signature is corrupt. `*ret_arrivals` has the selected records parsed, and the caller frees
 * it. Returns 0 or the error of an invalid record. */
int gs_vouch_cut(const struct gs_core *core, struct gs_slice records, uint32_t count, struct gs_buffer *ret_records,
                 struct gs_arrival **ret_arrivals, uint32_t *ret_count);

#endif
