/* Applies the mapping of merged events (globalstate/merges.h) to causal tokens. A merged event is *present* if its copy
 * is stored, and all earlier events of its origin are stored or present. A lost write is never present. */
#ifndef GS_NODE_RUNTIME_GATEWAY_MERGED_TOKENS_H
#define GS_NODE_RUNTIME_GATEWAY_MERGED_TOKENS_H

#include "node/runtime/gateway/causal_gate.h"

/* The merges and the stored events of a node. Both are borrowed, and the merges must not be older than the heads. */
struct gs_merged_log {
    const struct gs_merged_runs *merges;
    const struct gs_causal_head *heads;
    uint32_t count;
};

/* Extends the origin's events up to `seq` by those that are present, and returns the last seq. With `counts_declared`,
 * the copies need not have arrived. */
uint64_t gs_merged_log_extend(struct gs_merged_log log, const gs_origin *origin, uint64_t seq, bool counts_declared);
/* Implements gs_causal_gate_translate. */
enum gs_translation gs_merged_log_translate(struct gs_merged_log log, struct gs_causal_token *token);

#endif
