/* Keeps the batches of other regions from filling memory faster than checkpoints and eviction free it.
 *
 * The *debt* is the memory that those batches have added beyond the cache's limit, less all that packing and the
 * eviction of written states have freed since. Batches wait while it exceeds an allowance. Local writes add no debt, so
 * they do not delay replication, however full they keep the cache.
 *
 * The wait always ends. The debt is dropped if checkpoints are suspended, because they may depend on a batch, and also
 * if hardly any memory is freed for GS_BACKPRESSURE_PATIENCE_MS. The cache then grows by another allowance. */
#ifndef GS_NODE_CORE_COLD_BACKPRESSURE_H
#define GS_NODE_CORE_COLD_BACKPRESSURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gs_core;

enum {
    GS_BACKPRESSURE_BYTES = 4 * 1024 * 1024, /* the least allowance; a large cache allows an eighth of its limit */
    GS_BACKPRESSURE_PATIENCE_MS = 1000
};

struct gs_backpressure {
    size_t debt;
    size_t freed;           /* the bytes freed since `until_mono_ms` was set */
    uint64_t until_mono_ms; /* when the debt is dropped */
    bool has_deferred;      /* a batch waits for the debt to fall */
};

/* True if no batch of another region may be applied now. The core then calls gs_causal_retry when that may change. */
bool gs_backpressure_defers(struct gs_core *core);
/* Records that such a batch has added `bytes` to the written states. `stats.aggregate_bytes` must include them. */
void gs_backpressure_charge(struct gs_core *core, size_t bytes);
/* Records that `bytes` were freed, which `stats.aggregate_bytes` must no longer include. */
void gs_backpressure_relieve(struct gs_core *core, size_t bytes);

#endif
