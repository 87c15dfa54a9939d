/* The placement of aggregates on shards. The node, the command line, the router and the client libraries all apply this
 * rule; tests/data/placement.json has test vectors.
 *
 * The tag of an aggregate is its id up to the first "::", or the whole id. Its shard is the CRC-32 of the tag, as zlib
 * computes it, modulo the number of shards. The type plays no part. */
#ifndef GS_NODE_BASE_SHARD_H
#define GS_NODE_BASE_SHARD_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

enum { GS_SHARDS_MAX = 64, GS_SHARD_TEXT_SIZE = sizeof "63/64" };

/* Identifies shard number `index` among `count` shards. A zeroed struct means an unsharded deployment, which differs
 * from a deployment with one shard (index 0, count 1). */
struct gs_shard {
    uint32_t index;
    uint32_t count;
};

static inline bool gs_shard_equal(struct gs_shard a, struct gs_shard b) {
    return a.index == b.index && a.count == b.count;
}

/* Returns the id's tag, which points into `id`. It is shorter than `id` if and only if the id contains "::". */
struct gs_slice gs_shard_tag(struct gs_slice id);

/* Returns which of `count` shards owns the aggregate id, or 0 if `count` is 0. */
uint32_t gs_shard_of(struct gs_slice id, uint32_t count);

/* Parses "I/N": decimal numbers without signs, spaces or leading zeros, with I < N <= GS_SHARDS_MAX. */
bool gs_shard_parse(struct gs_slice text, struct gs_shard *ret_shard);

/* Parses a shard number below GS_SHARDS_MAX. It must be decimal, without a sign, spaces or leading zeros. */
bool gs_shard_parse_index(struct gs_slice text, uint32_t *ret_index);

/* Formats the shard as "INDEX/COUNT", or as an empty string if the deployment has no shards. */
void gs_shard_format(struct gs_shard shard, char ret_text[GS_SHARD_TEXT_SIZE]);

#endif
