/* Explains why this node does not replicate with a relative (gossip/family.h): the operator has made a mistake in a
 * split that no single store could reveal. This module does no I/O. */
#ifndef GS_NODE_RUNTIME_HEALTH_RELATIVES_H
#define GS_NODE_RUNTIME_HEALTH_RELATIVES_H

#include "gossip/family.h"
#include "node/core/show/trouble.h"
#include "node/runtime/recovery/shard_settings.h"

enum { GS_RELATIVES_MAX = 8 };

/* The latest mistake of each region. A zeroed struct is empty. If it is full, the oldest entry is replaced. */
struct gs_relatives {
    struct gs_mismatch {
        struct gs_trouble condition;
        uint64_t until_mono_ms; /* when the condition ends, unless another handshake renews it */
    } mismatches[GS_RELATIVES_MAX];
};

/* Writes the label that describes a shard to its relatives. */
void gs_relatives_write_label(const struct gs_shard_settings *own, char ret_label[GS_FAMILY_LABEL_SIZE]);

/* Records the condition `split_mismatch` if the handshake with `relative` reveals a mistake. */
void gs_relatives_add(struct gs_relatives *relatives, const struct gs_shard_settings *own,
                      const struct gs_relative *relative, uint64_t mono_ms);

#endif
