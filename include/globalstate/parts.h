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
    /* An aggregate whose gs_aggregate_bytes is below this value has fewer than GS_PARTS_ENTRIES entries. */
    GS_PARTS_BYTES_MIN = 32 * GS_PARTS_ENTRIES
};

/* True if the aggregate has more than GS_PARTS_ENTRIES entries. Replicas with the same events return the same
 * result. */
bool gs_aggregate_has_fingerprint(const struct gs_aggregate *aggregate);
bool gs_aggregate_has_parts(const struct gs_aggregate *aggregate);

/* Updates the cached encodings and hashes (the *parts*) of an aggregate with more than GS_PARTS_ENTRIES entries. Adds
 * the number of encoded bytes to `*spent`, and stops when that reaches `most`. Returns 0 when done, GS_EBUSY if work
 * remains, or GS_ENOMEM. */
int gs_aggregate_refresh(struct gs_aggregate *aggregate, size_t most, size_t *spent);

/* Appends bytes that identify the aggregate's state to `out`: a short, hash-based fingerprint if it has more than
 * GS_PARTS_ENTRIES entries, and otherwise its canonical encoding. Equal bytes imply equal states. Scans all entries
 * unless gs_aggregate_refresh has brought the cached hashes up to date. Returns 0 or GS_ENOMEM. */
int gs_aggregate_fingerprint(const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* Encodes the aggregate into `out`, for gs_aggregate_decode. Uses the bytes cached by gs_aggregate_refresh if they are
 * up to date, and otherwise encodes as GS_ENCODE_FULL. Equal states may give different bytes, but data that is
 * unchanged between two calls gives the same bytes. Returns 0 or GS_ENOMEM. */
int gs_aggregate_encode_parts(const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* Removes obsolete metadata like gs_aggregate_compact, but only from the changed parts of a large aggregate, and
 * retains retired origins. All applied events must be stable. `keep_places` retains the tombstones of list elements.
 * Adds the processed bytes to `*spent`, and stops when that reaches `most`. Returns 0, GS_EBUSY if work remains, or
 * GS_ENOMEM. An aggregate that is not divided into parts is compacted in one call. */
int gs_aggregate_compact_parts(struct gs_aggregate *aggregate, bool keep_places, size_t most, size_t *spent);

/* Marks `count` parts of the aggregate's cached encoding as stale, round-robin, so that they are rebuilt. Otherwise the
 * cache could hide memory corruption in the aggregate. */
void gs_aggregate_doubt(struct gs_aggregate *aggregate, uint32_t count);

#endif
