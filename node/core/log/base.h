/* Restores and verifies the state of a truncated log at a start. The log's *base* is the point up to which its records
 * are purged; see node/store/log/base.h. */
#ifndef GS_NODE_CORE_LOG_BASE_H
#define GS_NODE_CORE_LOG_BASE_H

#include "gossip/vector.h"

#include <globalstate/hlc.h>

struct gs_core;
struct gs_digest_tree;
struct gs_reader;

/* Sets the base of a truncated log during recovery. */
int gs_base_restore(struct gs_core *core, const struct gs_vector *heads, uint64_t position);
/* True if checkpoints are, or will soon be, the only copy of some data. They must then be attested. */
bool gs_base_matters(const struct gs_core *core);
/* These write and read a checkpoint's attestation: this region's signed root of `tree`, the digest tree at
 * core->origins.applied. Without a tree, nil is written. Reading can fail with GS_ECORRUPT, GS_EUNTRUSTED or
 * GS_ENOMEM. */
int gs_base_write_attestation(const struct gs_core *core, const struct gs_digest_tree *tree, struct gs_buffer *out);
int gs_base_read_attestation(struct gs_core *core, struct gs_reader *reader);
/* Verifies the state, which must be that of the checkpoint, against the attested root. Returns 0, GS_ECORRUPT or
 * GS_ENOMEM. */
int gs_base_check_root(struct gs_core *core);
/* Verifies at GS_CORE_START that the recovered log continues from the base. Returns 0 or GS_ECORRUPT. */
int gs_base_check_heads(const struct gs_core *core);
void gs_base_state_close(struct gs_core *core);

/* Returns the log position up to which records may have been removed, or 0 if the log is complete. */
uint64_t gs_base_position(const struct gs_core *core);
/* Returns the version vector at that position. */
const struct gs_vector *gs_base_heads(const struct gs_core *core);
/* True if the restored checkpoint attests this digest root and this number of states. */
bool gs_base_attests(const struct gs_core *core, const gs_hash *root, uint64_t count);

#endif
