/* The regions whose state still differed from this region's after the last comparison had tried to repair it. An entry
 * outlasts the link to its region, but not the core. A zeroed set is empty, and owns no memory. */
#ifndef GS_NODE_CORE_COMPARE_DIVERGENCE_H
#define GS_NODE_CORE_COMPARE_DIVERGENCE_H

#include "node/core/core.h"

struct gs_divergence {
    char regions[GS_CORE_PEERS_MAX][GS_REGION_NAME_MAX + 1];
    uint32_t count;
};

/* Copies the name. A full set ignores further regions. */
void gs_divergence_set(struct gs_divergence *divergence, const char *region, bool differs);
bool gs_divergence_has(const struct gs_divergence *divergence, const char *region);

#endif
