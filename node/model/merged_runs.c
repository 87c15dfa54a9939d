#include "node/model/merged_runs.h"

void gs_merged_runs_to_original(const struct gs_merged_runs *runs, gs_origin *origin, uint64_t *seq) {
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct gs_merged_run *run = &runs->items[i];
        if (*seq >= run->copy_seq && *seq - run->copy_seq < run->count) {
            *origin = run->origin;
            *seq = run->first_seq + (*seq - run->copy_seq);
            return;
        }
    }
}

uint64_t gs_merged_runs_find_copy(const struct gs_merged_runs *runs, const gs_origin *origin, uint64_t seq) {
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct gs_merged_run *run = &runs->items[i];
        if (gs_origin_equal(origin, &run->origin) && seq >= run->first_seq && seq - run->first_seq < run->count) {
            return run->copy_seq + (seq - run->first_seq);
        }
    }
    return 0;
}
