/* Aggregates of many entries, in parts: to hash, encode or clean one after a change costs what has changed.
 *
 * An *entry* is a field that is no collection, a score of a leaderboard, or an element of a set, however deep it lies.
 * Lists and remove-wins sets are one entry each. An aggregate of more than GS_PARTS_ENTRIES has a *fingerprint*: a few
 * bytes that stand for its canonical form, made of the hashes of runs of entries (crdt/FORMAT.md).
 *
 * Parts are a cache within the aggregate's memory, about a third of it. Only gs_aggregate_refresh makes them; a delta
 * marks those that it touches; a join, gs_aggregate_compact and a lack of memory drop them. No result depends on them.
 */
#ifndef GLOBALSTATE_PARTS_H
#define GLOBALSTATE_PARTS_H

#include <globalstate/aggregate.h>

enum {
    GS_PARTS_ENTRIES = 4096,
    GS_PARTS_BYTES_MIN = 32 * GS_PARTS_ENTRIES /* with less memory (gs_aggregate_bytes) there are fewer entries */
};

/* True if it has more than GS_PARTS_ENTRIES: the same for all who have applied the same. */
bool gs_aggregate_has_fingerprint(const struct gs_aggregate *aggregate);
bool gs_aggregate_has_parts(const struct gs_aggregate *aggregate);

/* Brings the parts up to date, if it has a fingerprint. Adds the bytes that it has encoded to `*spent`, and stops when
 * these are `most`. 0: all is done; GS_EBUSY: there is more; GS_ENOMEM. */
int gs_aggregate_refresh(struct gs_aggregate *aggregate, size_t most, size_t *spent);

/* Appends the fingerprint; of an aggregate without one, the canonical form. Equal bytes: equal states. Looks at all
 * entries unless the parts are up to date. 0 or GS_ENOMEM. */
int gs_aggregate_fingerprint(const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* Appends what gs_aggregate_decode reads: a copy of the parts' bytes if they are up to date, else GS_ENCODE_FULL. Equal
 * states need not give equal bytes; what has not changed between two calls does. 0 or GS_ENOMEM. */
int gs_aggregate_encode_parts(const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* gs_aggregate_compact for the parts that have changed since, when all that the aggregate has applied is stable;
 * retired origins stay. `most`, `spent` and results as of gs_aggregate_refresh. Without parts it cleans all at once. */
int gs_aggregate_compact_parts(struct gs_aggregate *aggregate, bool keep_places, size_t most, size_t *spent);

/* Has the next `count` parts made anew by the next refresh, in a round through all of them: memory may change by
 * itself. */
void gs_aggregate_doubt(struct gs_aggregate *aggregate, uint32_t count);

#endif
