#include "node/runtime/health/memory_budget.h"

enum { LEAST_SHARE = 16 };

uint64_t gs_memory_budget_room(struct gs_memory_budget *budget, uint64_t resident, uint64_t cached) {
    const uint64_t least = budget->bytes / LEAST_SHARE;
    if (resident <= budget->bytes) {
        budget->excess = 0;
        budget->room = cached + (budget->bytes - resident);
    } else if (resident - budget->bytes > budget->excess) {
        const uint64_t growth = resident - budget->bytes - budget->excess;
        const uint64_t from = budget->excess == 0 ? cached : budget->room;
        budget->excess += growth;
        budget->room = from > growth ? from - growth : 0;
    }
    return budget->room > least ? budget->room : least;
}
