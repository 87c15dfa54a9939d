/* Divides a large aggregate into parts, so that hashing, encoding and compaction process only what has changed.
 *
 * An *entry* is a non-collection field, a leaderboard score or a set element, at any depth. Lists and remove-wins sets
 * are one entry each. An aggregate with more than GS_PARTS_ENTRIES entries has a *fingerprint*: a short substitute for
 * its canonical form, computed from the hashes of runs of entries (crdt/FORMAT.md).
 *
 * Parts are a cache that takes about a third of the aggregate's memory, and no result depends on them. Only
 * gs_aggregate_refresh builds them. A delta marks the parts that it touches as stale. A join, gs_aggregate_compact or a
 * failed allocation discards them. */
#ifndef GLOBALSTATE_PARTS_H
#define GLOBALSTATE_PARTS_H

#include <globalstate/aggregate.h>

enum {
    GS_PARTS_ENTRIES = 4096,
    /* An aggregate with less memory (gs_aggregate_bytes) has fewer than GS_PARTS_ENTRIES entries. */
    GS_PARTS_BYTES_MIN = 32 * GS_PARTS_ENTRIES
};

/* True if the aggregate has more than GS_PARTS_ENTRIES entries. Replicas with the same events return the same
 * result. */
bool gs_aggregate_has_fingerprint(const struct gs_aggregate *aggregate);
bool gs_aggregate_has_parts(const struct gs_aggregate *aggregate);

/* Updates the parts of an aggregate that has a fingerprint. Adds the encoded bytes to `*spent`, and stops when that
 * reaches `most`. Returns 0 when done, GS_EBUSY if work remains, or GS_ENOMEM. */
int gs_aggregate_refresh(struct gs_aggregate *aggregate, size_t most, size_t *spent);

/* Appends the fingerprint, or the canonical form if the aggregate has none. Equal bytes imply equal states. Scans all
 * entries unless the parts are up to date. Returns 0 or GS_ENOMEM. */
int gs_aggregate_fingerprint(const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* Appends an encoding for gs_aggregate_decode: the parts' bytes if they are up to date, otherwise GS_ENCODE_FULL. Equal
 * states may give different bytes, but data that is unchanged between two calls gives the same bytes. Returns 0 or
 * GS_ENOMEM. */
int gs_aggregate_encode_parts(const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* Like gs_aggregate_compact, but processes only the changed parts and retains retired origins. All applied events must
 * be stable. `most`, `spent` and the result are as for gs_aggregate_refresh. An aggregate without parts is compacted in
 * one call. */
int gs_aggregate_compact_parts(struct gs_aggregate *aggregate, bool keep_places, size_t most, size_t *spent);

/* Marks the next `count` parts as stale, round-robin, so that the cache cannot hide memory corruption. */
void gs_aggregate_doubt(struct gs_aggregate *aggregate, uint32_t count);

#endif
