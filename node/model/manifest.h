/* The manifest of a checkpoint (keep.h) summarizes the rows that the checkpoint builds on. A row's own hash reveals
 * altered bytes. The manifest reveals a row that is missing, outdated or surplus, without reading any state.
 *
 * It is stored as one msgpack binary in front of the checkpoint, and is never sent to peers. Checkpoints of releases up
 * to 0.3 and those from snapshots have none. It detects accidents, and does not authenticate the rows. */
#ifndef GS_NODE_MODEL_MANIFEST_H
#define GS_NODE_MODEL_MANIFEST_H

#include "node/model/keep.h"

/* The manifest has the sum, modulo 2^64, of this hash over the newest state of every aggregate. */
uint64_t gs_manifest_term(struct gs_slice type, struct gs_slice id, uint64_t version, uint64_t position);

/* A *census* is the sum, modulo 2^64, of this term over all aggregates. The term is linear in the number of events, so
 * the census of a log can also be summed event by event. */
uint64_t gs_census_term(struct gs_slice type, struct gs_slice id, uint64_t events);

/* Prepends the manifest to `keep->core`. The journals of `keep` must be filled in. 0 or GS_ENOMEM. */
int gs_manifest_prepend(struct gs_keep *keep, uint64_t state_sum);

/* Compares stored rows with a manifest. A zeroed check has no manifest, and passes. It owns no memory. */
struct gs_manifest_check {
    bool has_manifest;
    uint64_t expected_sum, found_sum;
    struct {
        uint64_t next, last; /* the entries that have not been found yet */
    } journals[GS_KEEP_JOURNALS];
};

/* Begins a check, and returns the part of `checkpoint` that follows the manifest. */
struct gs_slice gs_manifest_check_begin(struct gs_manifest_check *check, struct gs_slice checkpoint);
/* Counts a row of a journal. The rows must come in ascending order. */
void gs_manifest_check_entries(struct gs_manifest_check *check, enum gs_keep_journal journal, uint64_t first,
                               uint64_t last);
/* Counts the newest state of an aggregate, in any order. */
void gs_manifest_check_state(struct gs_manifest_check *check, const struct gs_keep_state *state);
/* True if the manifest lists entries of the journal that were not counted. */
bool gs_manifest_lacks_entries(const struct gs_manifest_check *check, enum gs_keep_journal journal);
/* Returns NULL if the counted rows match the manifest, and otherwise a static message. */
const char *gs_manifest_check_end(const struct gs_manifest_check *check);

#endif
