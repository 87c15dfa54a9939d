/* Restores and verifies the state at startup if old records were purged from the log. The log's *base* is the point up
 * to which its records are purged; see node/store/log/base.h. */
#ifndef GS_NODE_CORE_LOG_BASE_H
#define GS_NODE_CORE_LOG_BASE_H

#include "gossip/vector.h"

#include <globalstate/hlc.h>

struct gs_core;
struct gs_digest_tree;
struct gs_reader;

/* During recovery, sets the log's base: the position up to which records were purged, and the version vector at that
 * position. */
void gs_base_restore(struct gs_core *core, const struct gs_vector *heads, uint64_t position, gs_hlc clock);
/* Returns the `clock` of that call, or 0. This node has applied all later events itself, and not loaded their snapshot.
 */
gs_hlc gs_base_restored_clock(const struct gs_core *core);
/* True if checkpoints must carry an attestation. That is the case if log truncation has made them, or may make them,
 * the only copy of some data, or if config.attest_keeps is set. */
bool gs_base_matters(const struct gs_core *core);
/* These write and read a checkpoint's attestation, which is the signed root hash of the state's Merkle tree. `tree`
 * must reflect core->origins.applied; if it is NULL, a MessagePack nil is written. Reading can fail with GS_ECORRUPT or
 * GS_EUNTRUSTED. */
void gs_base_write_attestation(const struct gs_core *core, const struct gs_digest_tree *tree, struct gs_buffer *out);
int gs_base_read_attestation(struct gs_core *core, struct gs_reader *reader);
/* Verifies the digest of the state in memory against the attestation of the loaded checkpoint. Call when the replay is
 * at that checkpoint's position. While deltas are postponed, cold/redo.h completes the check. A missing attestation is
 * an error only if the log is truncated. Returns 0 or GS_ECORRUPT. */
int gs_base_check_root(struct gs_core *core);
/* Verifies at startup that the checkpoint and the recovered state include all records that were purged from the log.
 * Returns 0 or GS_ECORRUPT. */
int gs_base_check_heads(const struct gs_core *core);
void gs_base_state_close(struct gs_core *core);

/* Returns the log position up to which records may have been removed, or 0 if the log is complete. */
uint64_t gs_base_position(const struct gs_core *core);
/* Returns the version vector at the log position up to which records may have been purged (gs_base_position). */
const struct gs_vector *gs_base_heads(const struct gs_core *core);
/* True if the restored checkpoint attests this digest root and this number of states. */
bool gs_base_attests(const struct gs_core *core, const gs_hash *root, uint64_t count);

#endif
