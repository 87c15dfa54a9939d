/* Handles writes to types whose schema says "personal". Their events are *sealed*: the signed batch has only hashes of
 * the values, so that an erasure can remove the values (gossip/sealed.h). */
#ifndef GS_NODE_CORE_WRITE_PERSONAL_H
#define GS_NODE_CORE_WRITE_PERSONAL_H

#include "node/model/commands/write.h"

struct gs_core;

/* Returns GS_SEAL_OPEN if the change's type is personal, so that its values must be stored outside the signed batch,
 * where they can be erased. Returns GS_SEAL_NONE for other types, and for an erasure, which has no values. */
enum gs_seal gs_personal_seal(const struct gs_core *core, const struct gs_write_change *change);

/* Returns a copy of `plain` whose request hash is salted with `plain->salt`. The copy's `has_salt` is false. */
struct gs_idempotency gs_personal_add_salt(const struct gs_idempotency *plain);

/* Returns the idempotency data to record in the write's event. If the write changes a type with personal data, the
 * request hash is salted with the Idempotency-Key, which no region stores. */
struct gs_idempotency gs_personal_idempotency(const struct gs_core *core, const struct gs_write *write);

/* True if `recorded` is the write's request hash, salted or not: the schema may have changed since the first try. */
bool gs_personal_same_request(const struct gs_idempotency *idempotency, const uint8_t recorded[16]);

#endif
