/* Derives the next state of a volatile aggregate from a copy of the present one. */
#include "node/core/replica.h"
#include "node/core/volatile/private.h"
#include "node/core/write/spend.h"

/* An event that gives rights to a bounded counter and then drops it leaves them behind. No later event spends them in a
 * volatile aggregate, so a second change does, which advances the clock of the state. */
static int spend_dropped(const struct gs_core *core, const struct gs_write_change *change, const struct gs_delta *delta,
                         struct gs_aggregate *aggregate, gs_hlc *clock) {
    bool unsets = false;
    for (uint32_t i = 0; i < delta->count && !unsets; i++) {
        unsets = delta->changes[i].kind == GS_OP_UNSET;
    }
    struct gs_arena arena = {0};
    const struct gs_op *ops = NULL;
    uint32_t count = 0;
    if (unsets) {
        gs_spend_dropped_ops(core, change, aggregate, &arena, &ops, &count);
    }
    int error = 0;
    if (count > 0) {
        *clock = gs_hlc_next(*clock, core->now_ms);
        const struct gs_stamp stamp = {.origin = gs_volatile_writer, .seq = *clock, .clock = *clock, .draws = true};
        struct gs_delta spent;
        error = gs_aggregate_prepare(aggregate, ops, count, &stamp, "", &arena, &spent, NULL);
        if (error == 0) {
            gs_aggregate_apply(aggregate, &spent);
        }
    }
    gs_arena_close(&arena);
    return error;
}

int gs_volatile_apply_copy(const struct gs_core *core, const struct gs_write_change *change,
                           const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                           struct gs_volatile_state *state) {
    struct gs_aggregate *copy = gs_aggregate_clone(aggregate, NULL);
    gs_aggregate_apply(copy, delta);
    int error = spend_dropped(core, change, delta, copy, &state->clock);
    if (error == 0) { /* the state is never merged, so it needs no causal metadata */
        const struct gs_stability all = {.stable = gs_aggregate_context(copy)};
        gs_aggregate_compact(copy, &all);
    }
    if (error == 0 && gs_aggregate_bytes(copy) > GS_VOLATILE_AGGREGATE_BYTES_MAX) {
        error = GS_ETOOBIG;
    }
    if (error != 0) {
        gs_aggregate_free(copy);
        return error;
    }
    state->aggregate = copy;
    return 0;
}
