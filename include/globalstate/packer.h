/* Packing: the fields of an aggregate that are not in use are held as bytes instead of as a tree of allocations.
 *
 * A packed field takes about a fifth of the memory, and is encoded or written as JSON without being decoded. No result
 * depends on whether a field is packed. Only aggregates that were added to a packer are ever packed.
 *
 * Any function that needs a packed field unpacks it, even through a const pointer. This has three consequences:
 * - One thread must own the packer and all of its aggregates.
 * - A read can change gs_aggregate_bytes.
 * - A read can run out of memory where it cannot return an error. It then sets gs_packer.error and proceeds as if the
 *   field were absent. The owner must check that member before it publishes any result.
 *
 * This header is not installed. */
#ifndef GLOBALSTATE_PACKER_H
#define GLOBALSTATE_PACKER_H

#include <globalstate/aggregate.h>

/* The queue of aggregates that are worth packing. Zero-initialize it. It must outlive its aggregates, which leave it
 * when they are freed. */
struct gs_packer {
    struct gs_packing *oldest, *newest;
    uint32_t count; /* The length of the queue. */
    /* Not 0: a field could not be unpacked. The aggregates may only be freed, and recent results are invalid. */
    int error;
    bool is_eager; /* for tests: pack aggregates and maps of any size, after every use */
};

/* To be called after each change of the aggregate. Queues it if it has grown enough since it was last packed; reads do
 * the same from then on. `owner` is not NULL, and is only handed back. Without memory, the aggregate stays unpacked. */
void gs_packer_add(struct gs_packer *packer, struct gs_aggregate *aggregate, void *owner);

/* Packs the aggregate that has waited longest, and returns its owner, or NULL if the queue is empty. Invalidates
 * everything that was borrowed from that aggregate. Adds the size of the processed memory, at most a few MiB, to
 * `*spent`. Without memory, it packs less. */
void *gs_packer_pack_oldest(struct gs_packer *packer, size_t *spent);

/* An estimate of what gs_aggregate_bytes would return if no field were packed. */
size_t gs_aggregate_unpacked_bytes(const struct gs_aggregate *aggregate);

#endif
