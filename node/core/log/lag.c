/* What a peer lacks of our own log, in bytes and in time ("now minus the oldest unacknowledged": a lag that is measured
 * by what came last looks healthy while nothing comes).
 *
 * An exponential histogram (Datar et al., 2002): an entry stands for 1, 2, 4, 8 … commits in a row, the older the more,
 * and of each size there are few. So it reaches back to the first commit of this life, in a few hundred entries, and an
 * entry is never wider than a thirtieth of what is newer. */
#include "node/core/log/lag.h"
#include "node/core/log/private.h"
#include "node/core/replica.h"

#include <string.h>

enum { ENTRIES_PER_SIZE = 32 };

/* Of the sizes that have too many entries, the two oldest become one of the next size. */
static void compact(struct gs_core *core) {
    uint32_t end = core->lag->count;
    for (uint64_t size = 1;; size *= 2) {
        uint32_t begin = end;
        while (begin > 0 && core->lag->commits[begin - 1].count == size) {
            begin--;
        }
        if (end - begin <= ENTRIES_PER_SIZE) {
            return;
        }
        core->lag->commits[begin].count = 2 * size;
        core->lag->commits[begin].last_seq = core->lag->commits[begin + 1].last_seq;
        core->lag->count--;
        memmove(&core->lag->commits[begin + 1], &core->lag->commits[begin + 2],
                (core->lag->count - begin - 1) * sizeof core->lag->commits[0]);
        end = begin + 1;
    }
}

void gs_lag_remember(struct gs_core *core, uint64_t last_seq, size_t bytes) {
    if (core->lag->count < COMMITS_KEPT) {
        core->lag->commits[core->lag->count].count = 1;
        core->lag->commits[core->lag->count].last_seq = last_seq;
        core->lag->commits[core->lag->count].ms = core->now_ms;
        core->lag->commits[core->lag->count].bytes_before = core->lag->own_bytes;
        core->lag->count++;
        compact(core);
    }
    core->lag->own_bytes += bytes;
}

void gs_lag_own(const struct gs_core *core, uint64_t seq, uint64_t *ret_bytes, uint64_t *ret_age_ms) {
    uint32_t low = 0;
    uint32_t high = core->lag->count;
    while (low < high) { /* the first entry that goes past seq */
        uint32_t middle = low + (high - low) / 2;
        if (core->lag->commits[middle].last_seq > seq) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    *ret_bytes = 0;
    *ret_age_ms = 0;
    if (low < core->lag->count) {
        *ret_bytes = core->lag->own_bytes - core->lag->commits[low].bytes_before;
        *ret_age_ms = core->now_ms > core->lag->commits[low].ms ? core->now_ms - core->lag->commits[low].ms : 0;
    }
}
