/* Writes to types whose schema says "personal": their events are sealed (gossip/sealed.h).
 *
 * Only the schema waits for GS_FORM_PERSONAL. Once it is in force, every write is sealed, even if a region with an
 * older version joins later. That region quarantines such batches until it is upgraded. */
#ifndef GS_NODE_CORE_WRITE_PERSONAL_H
#define GS_NODE_CORE_WRITE_PERSONAL_H

#include "node/model/commands/write.h"

struct gs_core;

/* How the change is written. An erasure has no values, so it is never sealed. */
enum gs_seal gs_personal_seal(const struct gs_core *core, const struct gs_write_change *change);

/* The idempotency data with a salted request hash, and without `has_salt`. */
struct gs_idempotency gs_personal_add_salt(const struct gs_idempotency *plain);

/* The write's idempotency data as an event records it. If the write changes a personal type, the request hash is salted
 * with the Idempotency-Key, which no region stores. */
struct gs_idempotency gs_personal_idempotency(const struct gs_core *core, const struct gs_write *write);

/* True if `recorded` is the write's request hash, salted or not: the schema may have changed since the first try. */
bool gs_personal_same_request(const struct gs_idempotency *idempotency, const uint8_t recorded[16]);

#endif
