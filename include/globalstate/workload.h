/* Estimates how much of an aggregate a read or a write has to process, without processing it.
 *
 * Sizes count values: fields, entries of collections, or other work that takes as long. Counting stops soon
 * after `limit`, which bounds the cost of the estimate. Paths use the names under which fields are stored. */
#ifndef GLOBALSTATE_WORKLOAD_H
#define GLOBALSTATE_WORKLOAD_H

#include <globalstate/aggregate.h>

enum { GS_WORKLOAD_VALUE_BYTES = 32 };

struct gs_workload {
    uint64_t replaced; /* the values that operations remove or overwrite */
    uint64_t scanned;  /* the values that they copy or compare */
};

/* Returns the size of the field at `path`, or of the whole aggregate for the empty path. A register at `path` counts
 * one value for every GS_WORKLOAD_VALUE_BYTES. */
uint64_t gs_workload_of_field(const struct gs_aggregate *aggregate, const struct gs_path *path, uint64_t limit);

/* Returns the most items that the search for a position visits in the map at a nonempty path. A block of packed members
 * (packer.h) is one item. */
uint64_t gs_workload_of_map_scan(const struct gs_aggregate *aggregate, const struct gs_path *path);

/* Adds the existing values that preparing and applying `ops` processes. */
void gs_workload_add_ops(struct gs_workload *workload, const struct gs_aggregate *aggregate, const struct gs_op *ops,
                         uint32_t count, uint64_t limit);

#endif
