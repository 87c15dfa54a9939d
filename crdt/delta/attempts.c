#include "crdt/delta/path.h"
#include "crdt/types/purge.h"

#include <globalstate/amounts.h>
#include <globalstate/attempts.h>
#include <globalstate/purge.h>
#include <globalstate/timers.h>
#include <globalstate/traits.h>

/* The attempt that directly precedes the change with this index, or NULL. */
static const struct gs_change *find_preceding(const struct gs_delta *delta, uint32_t index) {
    uint32_t low = 0;
    uint32_t high = delta->attempt_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (delta->attempts[middle].index <= index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low > 0 && delta->attempts[low - 1].index == index ? &delta->attempts[low - 1] : NULL;
}

/* Both were resolved against the same state, so a change that equals the attempt cannot be an improvement. */
bool gs_change_is_runner_up(const struct gs_change *change, const struct gs_delta *delta) {
    const struct gs_change *attempt = find_preceding(delta, change->index);
    return attempt && attempt->kind == change->kind && gs_op_keeps_best((int)change->kind) &&
           gs_path_compare(&attempt->path, &change->path) == 0 &&
           gs_slice_compare(attempt->member, change->member) == 0 &&
           gs_slice_compare(attempt->value, change->value) == 0;
}

bool gs_delta_has_attempts(const struct gs_delta *delta) {
    bool any = false;
    for (uint32_t i = 0; i < delta->attempt_count && !any; i++) {
        const struct gs_change *attempt = &delta->attempts[i];
        any = !gs_change_is_purge(attempt) && !gs_path_is_timer(&attempt->path) && !gs_attempt_is_amount(attempt);
    }
    return any;
}

void gs_attempts_write_json(const struct gs_delta *delta, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_delta shown = *delta;
    out->failed = gs_delta_omit_amounts(&shown, &arena) != 0 ? GS_ENOMEM : out->failed;
    uint32_t count = shown.attempt_count;
    while (count > 0 && gs_change_is_purge(&shown.attempts[count - 1])) {
        count--;
    }
    gs_delta_write_json(&(struct gs_delta){.changes = shown.attempts, .count = count}, out);
    gs_arena_close(&arena);
}
