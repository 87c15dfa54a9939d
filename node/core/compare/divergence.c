#include "node/core/compare/divergence.h"

#include <stdio.h>
#include <string.h>

static uint32_t find(const struct gs_divergence *divergence, const char *region) {
    uint32_t at = 0;
    while (at < divergence->count && strcmp(divergence->regions[at], region) != 0) {
        at++;
    }
    return at;
}

void gs_divergence_set(struct gs_divergence *divergence, const char *region, bool differs) {
    const uint32_t at = find(divergence, region);
    if (differs && at == divergence->count && at < GS_CORE_PEERS_MAX) {
        (void)snprintf(divergence->regions[at], sizeof divergence->regions[at], "%s", region);
        divergence->count++;
    } else if (!differs && at < divergence->count) {
        divergence->count--;
        memmove(divergence->regions[at], divergence->regions[divergence->count], sizeof divergence->regions[at]);
    }
}

bool gs_divergence_has(const struct gs_divergence *divergence, const char *region) {
    return find(divergence, region) < divergence->count;
}
