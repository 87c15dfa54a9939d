#include "node/store/cache_budget.h"

#include <stdatomic.h>

enum { FULL_MIB = 1024, LEAST_MIB = 64 };

static _Atomic uint64_t budget_bytes = UINT64_MAX;

void gs_cache_budget_set(uint64_t process_bytes) {
    budget_bytes = process_bytes;
}

uint64_t gs_cache_budget_total(void) {
    return budget_bytes;
}

size_t gs_cache_budget_share(size_t most_bytes) {
    const uint64_t mib = budget_bytes >> 20;
    return (size_t)(most_bytes * (mib < LEAST_MIB ? LEAST_MIB : mib < FULL_MIB ? mib : FULL_MIB) / FULL_MIB);
}
