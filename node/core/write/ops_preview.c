#include "node/core/write/ops_preview.h"

struct gs_ops_preview gs_ops_preview_begin(const struct gs_stamp *stamp) {
    return (struct gs_ops_preview){.stamp = {.origin = stamp->origin,
                                             .seq = stamp->seq,
                                             .clock = stamp->clock,
                                             .first_index = stamp->first_index,
                                             .schema = stamp->schema,
                                             .searches = stamp->searches,
                                             .draws = true,
                                             .overdraws = true}};
}

void gs_ops_preview_advance(struct gs_ops_preview *preview, const struct gs_aggregate *aggregate,
                            const struct gs_op *ops, uint32_t count) {
    struct gs_arena arena = {0};
    struct gs_delta delta = {0};
    preview->state = preview->state != NULL ? preview->state : gs_aggregate_clone(aggregate, NULL);
    int error = gs_aggregate_prepare(preview->state, ops + preview->applied, count - preview->applied, &preview->stamp,
                                     "", &arena, &delta, NULL);
    if (error == 0 && delta.count > 0) {
        gs_aggregate_apply(preview->state, &delta);
    }
    gs_arena_close(&arena);
    preview->stamp.seq++;
    preview->applied = count;
    preview->has_failed = error != 0;
}
