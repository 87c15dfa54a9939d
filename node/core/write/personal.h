/* Prepares a write so that an erasure can remove its values. Its changes are *sealed*: the signed batch has only hashes
 * of the values (gossip/sealed.h). */
#ifndef GS_NODE_CORE_WRITE_PERSONAL_H
#define GS_NODE_CORE_WRITE_PERSONAL_H

#include "node/model/commands/write.h"

struct gs_core;

/* Returns GS_SEAL_NONE for an erasure, which has no values, for the node's own types, which cannot be erased, and for a
 * type whose schema says "personal":false. Otherwise it returns GS_SEAL_OPEN. */
enum gs_seal gs_personal_seal(const struct gs_core *core, const struct gs_write_change *change);

/* Returns the idempotency data to record in an event: a copy of `plain` whose request hash is salted with the
 * Idempotency-Key, which no region stores. The copy's `has_salt` is false, so a second call changes nothing. */
struct gs_idempotency gs_personal_add_salt(const struct gs_idempotency *plain);

/* True if `recorded` is the write's request hash. Releases before 0.9 recorded most hashes without a salt. */
bool gs_personal_same_request(const struct gs_idempotency *idempotency, const uint8_t recorded[16]);

#endif
