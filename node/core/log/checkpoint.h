/* Encodes and decodes the data that a checkpoint holds besides the aggregates' states. */
#ifndef GS_NODE_CORE_LOG_CHECKPOINT_H
#define GS_NODE_CORE_LOG_CHECKPOINT_H

#include "node/model/keep.h"

struct gs_cell;
struct gs_core;
struct gs_digest_tree;

/* These write and read a checkpoint. Unless `attested` is NULL, the checkpoint includes the signed root hash of that
 * Merkle tree. Reading can fail with GS_ECORRUPT, GS_EUNTRUSTED or GS_EVERSION. */
void gs_checkpoint_write(struct gs_core *core, const struct gs_digest_tree *attested, struct gs_keep *keep);
int gs_checkpoint_read(struct gs_core *core, uint64_t low, uint64_t position, struct gs_slice bytes);
int gs_checkpoint_read_journal(struct gs_core *core, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                               struct gs_slice entries);
int gs_checkpoint_read_states(struct gs_core *core, const struct gs_keep_state *states, uint32_t count);

/* Returns a static error message if the checkpoint's stored rows do not match its manifest (a checksum over the rows),
 * and otherwise NULL. Call after all rows are read.
 *
 * Always returns NULL if the log is truncated. The checkpoint cannot be rebuilt then, so its attestation alone decides
 * whether the states are valid. The attestation does not cover the version number of an erased aggregate, whose state
 * is final. Correcting only that number would not justify loading a snapshot, which costs the region its history.
 * The exception is an inherited checkpoint (gs_keep_is_inherited), whose attestation this core cannot verify. */
const char *gs_checkpoint_mismatch(const struct gs_core *core);
/* True if the loaded checkpoint has lost some of its idempotency keys, which its attestation would not reveal. Call
 * after all of its rows are read from the store. */
bool gs_checkpoint_lacks_keys(const struct gs_core *core);
/* True if the loaded checkpoint has a manifest (a checksum over its stored rows) or an attestation. Otherwise, a
 * missing or outdated row can only be detected by comparing gs_checkpoint_census with the log. */
bool gs_checkpoint_is_verifiable(const struct gs_core *core);
/* Returns a checksum of the names and event counts of all aggregates (the sum of gs_census_term), for comparison with
 * the same sum over the log. */
uint64_t gs_checkpoint_census(const struct gs_core *core);
/* Loads a state for the replay before the checkpoint's position, with the deltas that were postponed for it. Returns 0
 * or an error of gs_cold_fetch. */
int gs_checkpoint_load_state(struct gs_core *core, struct gs_cell *cell);
/* Verifies the loaded checkpoint against its manifest (a checksum over its stored rows). If the log replay is at the
 * checkpoint's position, also verifies the state against the attestation. Call before each replayed record and after
 * the last. Returns 0, GS_ECORRUPT, GS_ENOMEM or the error of a load. */
int gs_checkpoint_verify(struct gs_core *core);

/* Encodes a checkpoint like gs_checkpoint_write, but for a snapshot that is sent to a peer. It includes the whole
 * conflict ledger and the newest `keys_max` idempotency keys, and does not affect the next local checkpoint. */
void gs_checkpoint_write_snapshot(struct gs_core *core, const struct gs_digest_tree *attested, uint32_t keys_max,
                                  struct gs_keep *keep);

#endif
