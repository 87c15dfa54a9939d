/* The set of regions whose state still differed from this region's after the last digest comparison and its repair
 * attempt. A region stays in the set when it disconnects, but the set is lost when the core restarts. A zeroed set is
 * empty, and owns no memory. */
#ifndef GS_NODE_CORE_COMPARE_DIVERGENCE_H
#define GS_NODE_CORE_COMPARE_DIVERGENCE_H

#include "node/core/core.h"

struct gs_divergence {
    char regions[GS_CORE_PEERS_MAX][GS_REGION_NAME_MAX + 1];
    uint32_t count;
};

/* Adds a copy of the region's name to the set of diverged regions if `differs` is true, and otherwise removes it. A
 * full set ignores additions. */
void gs_divergence_set(struct gs_divergence *divergence, const char *region, bool differs);
bool gs_divergence_has(const struct gs_divergence *divergence, const char *region);

#endif
