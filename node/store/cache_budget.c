#include "node/store/cache_budget.h"

#include <stdatomic.h>

enum { FULL_MIB = 1024, LEAST_MIB = 64 };

static _Atomic uint64_t budget_mib = FULL_MIB;

void gs_cache_budget_set(uint64_t process_bytes) {
    const uint64_t mib = process_bytes >> 20;
    budget_mib = mib < LEAST_MIB ? LEAST_MIB : mib < FULL_MIB ? mib : FULL_MIB;
}

size_t gs_cache_budget_share(size_t most_bytes) {
    return (size_t)(most_bytes * budget_mib / FULL_MIB);
}
