/* Comparisons that let the diffs of lists and logs recognize a value that a client has moved or edited. */
#ifndef GS_CRDT_LIST_LIKENESS_H
#define GS_CRDT_LIST_LIKENESS_H

#include <globalstate/codec.h>

/* Equal for values that are the same (gs_value_same). It is not collision-resistant. */
uint64_t gs_value_hash(struct gs_slice value);
/* The number of members that two objects have in common, except booleans. 0 for other values, and if their members `id`
 * differ. */
uint32_t gs_value_likeness(struct gs_slice a, struct gs_slice b);

/* The positions of values by their hashes. */
struct gs_value_index {
    struct gs_indexed_value {
        uint64_t hash;
        uint32_t position;
    } * items; /* sorted by (hash, position) */
    uint32_t count;
};

/* Indexes the values that are not `omitted`, in `arena`. 0 or GS_ENOMEM. */
int gs_value_index_build(const struct gs_slice *values, const bool *omitted, uint32_t count, struct gs_arena *arena,
                         struct gs_value_index *ret_index);
/* The first position from `from` on whose value has the hash of this one, or UINT32_MAX. */
uint32_t gs_value_index_find(const struct gs_value_index *index, struct gs_slice value, uint32_t from);

static inline bool gs_value_index_has(const struct gs_value_index *index, struct gs_slice value) {
    return index->count > 0 && gs_value_index_find(index, value, 0) != UINT32_MAX;
}

#endif
