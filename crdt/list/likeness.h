/* Comparisons that let the diffs of lists and logs recognize a value that a client has moved or edited. */
#ifndef GS_CRDT_LIST_LIKENESS_H
#define GS_CRDT_LIST_LIKENESS_H

#include <globalstate/codec.h>

struct gs_op;

/* Returns a hash of the value that ignores how numbers are written, so 1 and 1.0 hash alike (see gs_value_same). It is
 * not collision-resistant. */
uint64_t gs_value_hash(struct gs_slice value);
/* Measures the similarity of two objects: returns the number of non-boolean members that have the same name and value
 * in both. Returns 0 if `a` or `b` is not an object, or if they have different values for `id`. */
uint32_t gs_value_likeness(struct gs_slice a, struct gs_slice b);

/* An index that finds the positions of a value in an array by the value's hash. */
struct gs_value_index {
    struct gs_indexed_value {
        uint64_t hash;
        uint32_t position;
    } * items; /* sorted by (hash, position) */
    uint32_t count;
};

/* Builds a hash index of `values` in `arena`, skipping each value whose flag in `omitted` is true. Returns 0 or
 * GS_ENOMEM. */
int gs_value_index_build(const struct gs_slice *values, const bool *omitted, uint32_t count, struct gs_arena *arena,
                         struct gs_value_index *ret_index);
/* Returns the first indexed position at or after `from` whose value has the same hash as `value`, or UINT32_MAX if
 * there is none. */
uint32_t gs_value_index_find(const struct gs_value_index *index, struct gs_slice value, uint32_t from);

static inline bool gs_value_index_has(const struct gs_value_index *index, struct gs_slice value) {
    return index->count > 0 && gs_value_index_find(index, value, 0) != UINT32_MAX;
}

/* Sets `op->is_rewrite` for a diff's deletion of the `op->count` `values`, if some of them were moved. `op->value` then
 * has one byte for each, in `arena`, which is 0 if the value was only omitted. Returns 0 or GS_ENOMEM. */
int gs_value_index_mark_moved(const struct gs_value_index *moved, const struct gs_slice *values, struct gs_arena *arena,
                              struct gs_op *op);

#endif
