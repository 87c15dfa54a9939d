/* What a store records about splits. A split divides shard I of N into its *successors*: the shards J of M with
 * J mod N = I. Each successor begins as a copy of the *predecessor's* store. shards.md has the procedure. */
#ifndef GS_NODE_MODEL_SPLIT_H
#define GS_NODE_MODEL_SPLIT_H

#include "node/base/shard.h"

#include <string.h>

enum { GS_SPLIT_NAME_MAX = 32 }; /* the maximum length in bytes of a split's name, which uses [a-z0-9-] */

static inline bool gs_split_name_valid(const char *name) {
    const size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");
    return length >= 1 && length <= GS_SPLIT_NAME_MAX && name[length] == '\0';
}

/* The split that created a shard. The struct is zeroed for a shard or unsharded cluster that no split created. */
struct gs_lineage {
    char name[GS_SPLIT_NAME_MAX + 1];
    struct gs_shard root;                         /* the shard that began the log, and whose cluster id the log signs */
    struct gs_shard predecessor;                  /* the shard that this split divided */
    char predecessor_name[GS_SPLIT_NAME_MAX + 1]; /* the split that created the predecessor, or "" */
};

static inline bool gs_lineage_is_successor(const struct gs_lineage *lineage) {
    return lineage->name[0] != '\0';
}

/* True if one or more splits of `ancestor` can create `shard`. A cluster without shards counts as shard 0 of 1. */
static inline bool gs_shard_descends(struct gs_shard shard, struct gs_shard ancestor) {
    const uint32_t count = ancestor.count > 0 ? ancestor.count : 1;
    return shard.count > count && shard.count % count == 0 && shard.index % count == ancestor.index;
}

#endif
