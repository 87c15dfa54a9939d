/* The manifest of a checkpoint (keep.h) summarizes the rows that the checkpoint builds on. A row's own hash reveals
 * altered bytes. The manifest reveals a row that is missing, outdated or surplus, without reading any state.
 *
 * It is stored as one msgpack binary in front of the checkpoint, and is never sent to peers. Checkpoints of releases up
 * to 0.3 and those from snapshots have none. It detects accidents, and does not authenticate the rows.
 *
 * The checkpoint of a successor (split.h) also has a *scope*: the shard whose aggregates it covers. Rows of other
 * aggregates are no part of it, and may be outdated or missing. A checkpoint without a scope covers all rows. */
#ifndef GS_NODE_MODEL_MANIFEST_H
#define GS_NODE_MODEL_MANIFEST_H

#include "node/base/shard.h"
#include "node/model/keep.h"

/* Returns the hash that identifies one aggregate's state in a checkpoint. The checkpoint's manifest stores the sum of
 * these hashes, modulo 2^64, over the newest state of every aggregate. */
uint64_t gs_manifest_term(struct gs_slice type, struct gs_slice id, uint64_t version, uint64_t position);

/* Returns one aggregate's contribution to a *census*, a checksum of how many events each aggregate has. The census is
 * the sum of all contributions, modulo 2^64. The result is proportional to `events`, so the census of a log can also be
 * summed event by event. */
uint64_t gs_census_term(struct gs_slice type, struct gs_slice id, uint64_t events);

/* Prepends a manifest (a summary of the checkpoint's rows) to the encoded checkpoint in `keep->core`. `state_sum` is
 * the sum of gs_manifest_term over all aggregates. `keep->journals` must be filled in. */
void gs_manifest_prepend(struct gs_keep *keep, uint64_t state_sum);

/* Writes the scope with which an encoded checkpoint begins. Writes nothing for a zeroed shard. */
void gs_manifest_write_scope(struct gs_shard scope, struct gs_buffer *out);

/* Compares a checkpoint's stored rows with its manifest, which summarizes the expected rows. A zeroed struct has no
 * manifest, and accepts any rows. It owns no memory. */
struct gs_manifest_check {
    bool has_manifest;
    struct gs_shard scope;
    uint64_t expected_sum, found_sum;
    struct {
        uint64_t next, last; /* the range of entry numbers that the manifest expects and that were not found yet */
    } journals[GS_KEEP_JOURNALS];
};

/* Initializes `check` from the optional manifest and scope at the front of `checkpoint`. Returns the rest. */
struct gs_slice gs_manifest_check_begin(struct gs_manifest_check *check, struct gs_slice checkpoint);
/* Records that a stored row has the entries `first` to `last` of a journal (the idempotency keys or the conflict
 * ledger). Pass the rows in ascending order. */
void gs_manifest_check_entries(struct gs_manifest_check *check, enum gs_keep_journal journal, uint64_t first,
                               uint64_t last);
/* Adds an aggregate's newest stored state to the checksum that is compared with the manifest. The aggregates may come
 * in any order. Those outside the scope are ignored. */
void gs_manifest_check_state(struct gs_manifest_check *check, const struct gs_keep_state *state);
/* Returns true if the checkpoint's manifest expects entries of a journal (the idempotency keys or the conflict ledger)
 * that were not passed to gs_manifest_check_entries. */
bool gs_manifest_lacks_entries(const struct gs_manifest_check *check, enum gs_keep_journal journal);
/* Returns NULL if the rows that `check` received match the checkpoint's manifest, and otherwise a static error
 * message. */
const char *gs_manifest_check_end(const struct gs_manifest_check *check);

#endif
