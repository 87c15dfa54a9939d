/* Encodes and decodes the data that a checkpoint holds besides the aggregates' states. */
#ifndef GS_NODE_CORE_LOG_CHECKPOINT_H
#define GS_NODE_CORE_LOG_CHECKPOINT_H

#include "node/model/keep.h"

struct gs_core;
struct gs_digest_tree;

/* These write and read a checkpoint. It includes the root of `attested` unless that is NULL. Reading can fail with
 * GS_ECORRUPT, GS_EUNTRUSTED, GS_EVERSION or GS_ENOMEM. */
int gs_checkpoint_write(struct gs_core *core, const struct gs_digest_tree *attested, struct gs_keep *keep);
int gs_checkpoint_read(struct gs_core *core, uint64_t low, uint64_t position, struct gs_slice bytes);
int gs_checkpoint_read_journal(struct gs_core *core, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                               struct gs_slice entries);
int gs_checkpoint_read_states(struct gs_core *core, const struct gs_keep_state *states, uint32_t count);

/* Once all rows are read: a static message if they do not match the manifest, and otherwise NULL. A truncated log
 * cannot rebuild the checkpoint, so there the attested root alone decides whether the states are valid. The root
 * does not cover the version of an erased aggregate, whose state is final. Correcting only that number would not
 * justify a snapshot, which costs the region its history. */
const char *gs_checkpoint_mismatch(const struct gs_core *core);
/* Once all rows are read: true if idempotency keys are missing, which the attested root does not cover. */
bool gs_checkpoint_lacks_keys(const struct gs_core *core);
/* True if the checkpoint has a manifest or an attested root. Otherwise, a missing or outdated row can only be detected
 * by comparing gs_checkpoint_census with the log. */
bool gs_checkpoint_is_verifiable(const struct gs_core *core);
/* The sum of gs_census_term over all aggregates. */
uint64_t gs_checkpoint_census(const struct gs_core *core);
/* Checks the manifest, and the attested root if the replay is at the checkpoint's position. Call before each replayed
 * record and after the last. Returns 0, GS_ECORRUPT or GS_ENOMEM. */
int gs_checkpoint_verify(struct gs_core *core);

/* As gs_checkpoint_write, for a peer: it includes the whole conflict ledger and the newest `keys_max` idempotency keys,
 * and does not affect the next checkpoint. */
int gs_checkpoint_write_snapshot(struct gs_core *core, const struct gs_digest_tree *attested, uint32_t keys_max,
                                 struct gs_keep *keep);

#endif
