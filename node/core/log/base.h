/* A log whose first records are gone: what a start finds beside it, and how that is believed. See
 * node/store/log/base.h. */
#ifndef GS_NODE_CORE_LOG_BASE_H
#define GS_NODE_CORE_LOG_BASE_H

#include "gossip/vector.h"

#include <globalstate/hlc.h>

struct gs_core;
struct gs_digest_tree;
struct gs_reader;

/* a log that begins at a base; see node/store/log/base.h */
int gs_base_restore(struct gs_core *core, const struct gs_vector *heads, uint64_t position);
/* Are kept states the only copy of anything, now or soon? Then checkpoints are attested. */
bool gs_base_matters(const struct gs_core *core);
/* The attestation of a checkpoint: by this region, of the states at core->origins.applied, which make `tree`; nil
 * without one. Reading: GS_ECORRUPT, GS_EUNTRUSTED, GS_ENOMEM. */
int gs_base_write_attestation(const struct gs_core *core, const struct gs_digest_tree *tree, struct gs_buffer *out);
int gs_base_read_attestation(struct gs_core *core, struct gs_reader *reader);
/* Memory is as it was at the checkpoint: does it make the root that was attested? GS_ECORRUPT, GS_ENOMEM. */
int gs_base_check_root(struct gs_core *core);
/* At START: does what was recovered go on from the base? GS_ECORRUPT. */
int gs_base_check_heads(const struct gs_core *core);
void gs_base_state_close(struct gs_core *core);

/* Returns the log position up to which records may have been removed, or 0 if the log is complete. */
uint64_t gs_base_position(const struct gs_core *core);
/* Returns the version vector at that position. */
const struct gs_vector *gs_base_heads(const struct gs_core *core);
/* True if the restored checkpoint attests this digest root and this number of states. */
bool gs_base_attests(const struct gs_core *core, const gs_hash *root, uint64_t count);

#endif
