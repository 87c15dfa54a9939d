/* Packing: the fields of an aggregate that are not in use are held as bytes instead of as a tree of allocations.
 *
 * A packed field takes about a fifth of the memory, and is encoded or written as JSON without being decoded. No result
 * depends on whether a field is packed. Only aggregates that were added to a packer are ever packed.
 * They also cache the JSON of the collections that cannot be packed.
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

/* The queue of aggregates that wait to be packed, which stores their idle fields as bytes to save memory.
 * Zero-initialize it. It must outlive its aggregates, which leave it when they are freed. */
struct gs_packer {
    struct gs_packing *oldest, *newest;
    uint32_t count; /* The length of the queue. */
    /* How many aggregates at the front of the queue should be packed at once, while they are in the processor's cache:
     * those that were never packed, and those with only a few fields to return to their pages. */
    uint32_t prompt_count;
    /* Nonzero if a packed field could not be decoded. The packer's aggregates may then only be freed, and recent
     * results from them are invalid. */
    int error;
    bool is_eager; /* for tests: pack aggregates and maps of any size, after every use */
};

/* Queues the aggregate for packing if its memory use has grown enough since it was last packed, or if a field can
 * return to its page. Call it after each change of the aggregate. Later reads that unpack fields can queue the
 * aggregate too. `owner` is an opaque, non-NULL pointer that gs_packer_pack_oldest returns. If memory runs out, the
 * aggregate stays unpacked. */
void gs_packer_add(struct gs_packer *packer, struct gs_aggregate *aggregate, void *owner);

/* Equivalent to gs_aggregate_apply, but the large maps of a new aggregate are packed at once. The aggregate may then
 * belong to the packer. Call gs_packer_add afterward, as after any change. */
int gs_packer_apply(struct gs_packer *packer, struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    void *owner);

/* Packs the aggregate at the front of the queue: stores its idle fields as bytes. Returns the `owner` passed to
 * gs_packer_add, or NULL if the queue is empty. Invalidates everything borrowed from that aggregate. Adds the size of
 * the processed memory, at most a few MiB, to `*spent`. If memory runs out, it packs fewer fields. */
void *gs_packer_pack_oldest(struct gs_packer *packer, size_t *spent);

/* Packs an aggregate that is in no packer, on any thread. The next call for it must be gs_packer_add or
 * gs_aggregate_free. If memory runs out, it packs fewer fields. */
void gs_aggregate_pack(struct gs_aggregate *aggregate);

/* An estimate of what gs_aggregate_bytes would return if no field were packed. */
size_t gs_aggregate_unpacked_bytes(const struct gs_aggregate *aggregate);

#endif
