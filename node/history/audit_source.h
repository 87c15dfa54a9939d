/* Derives the audit entries that a crash or an overflow has lost from the region's own events. */
#ifndef GS_NODE_HISTORY_AUDIT_SOURCE_H
#define GS_NODE_HISTORY_AUDIT_SOURCE_H

#include "node/history/pool.h"
#include "node/store/audit/audit.h"

struct gs_log_audit_source {
    struct gs_audit_source base;
    struct gs_history_pool *pool; /* borrowed */
    const gs_public_key *key;     /* the region's; borrowed, and read only while the pool has a store */
    /* A search first goes back from the end of the log to the gap. Its place is valid while these two are unchanged. */
    gs_hlc reached;
    uint64_t generation;
    uint64_t position; /* of the next record */
    gs_hlc newest;
    bool goes_back;
};

void gs_log_audit_source_init(struct gs_log_audit_source *source, struct gs_history_pool *pool,
                              const gs_public_key *key);

#endif
