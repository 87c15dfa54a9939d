#include "node/store/cache_budget.h"

#include "node/base/system/process.h"

#include <malloc.h>
#include <stdatomic.h>

enum { FULL_MIB = 1024, LEAST_MIB = 64 };

static _Atomic uint64_t budget_bytes = UINT64_MAX;

void gs_cache_budget_set(uint64_t process_bytes) {
    budget_bytes = process_bytes;
}

uint64_t gs_cache_budget_total(void) {
    return budget_bytes;
}

bool gs_cache_budget_admits(size_t held, size_t wanted) {
    const uint64_t budget = budget_bytes;
    if (held + wanted <= budget / GS_REQUEST_BUDGET_SHARE || gs_resident_bytes() + wanted <= budget) {
        return true;
    }
    (void)malloc_trim(0); /* the resident memory includes what earlier requests have freed */
    return gs_resident_bytes() + wanted <= budget;
}

size_t gs_cache_budget_share(size_t most_bytes) {
    const uint64_t mib = budget_bytes >> 20;
    return (size_t)(most_bytes * (mib < LEAST_MIB ? LEAST_MIB : mib < FULL_MIB ? mib : FULL_MIB) / FULL_MIB);
}
