/* Compares a lost write with the changes that its repetition would make to today's state. */
#include "node/core/lost/repeat.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"
#include "node/core/write/prepare.h"
#include "node/model/deletion.h"

#include <globalstate/once.h>

static void compare_events(const struct gs_core *core, struct gs_repeat *repeat, const struct gs_event *now) {
    const struct gs_event *lost = repeat->event;
    for (uint32_t i = 0; repeat->args.length > 0 && i < lost->change_count; i++) {
        gs_repeat_compare_effects(repeat, &lost->changes[i], gs_repeat_find_change(now, &lost->changes[i]));
    }
    for (const struct gs_event_change *on = now->changes; on < now->changes + now->change_count; on++) {
        if (gs_repeat_find_change(lost, on) == NULL) {
            gs_repeat_compare_effects(repeat, NULL, on);
        }
        for (const struct gs_change *it = on->delta.changes; it < on->delta.changes + on->delta.count; it++) {
            const uint64_t expiry_ms = gs_change_sets_or_cancels_expiry(it) ? gs_change_expiry_ms(it) : 0;
            if (expiry_ms != 0 && expiry_ms <= core->now_ms &&
                gs_cell_find(core, on->aggregate_type, on->aggregate_id) != NULL) {
                gs_repeat_report(repeat, "its expiry time has passed, so it would delete", on, NULL, "");
            }
        }
    }
}

/* Returns why the write must not even be tried, if there is a reason. An empty aggregate does not exist either, so only
 * the history shows a deletion. */
static enum gs_repeat_hold review_aggregates(const struct gs_core *core, struct gs_repeat *repeat) {
    bool is_outdated = false;
    for (uint32_t i = 0; i < repeat->event->change_count; i++) {
        const struct gs_event_change *on = &repeat->event->changes[i];
        const struct gs_cell *cell = gs_cell_find(core, on->aggregate_type, on->aggregate_id);
        const struct gs_slice name = gs_delta_name(&on->delta);
        const bool exists = cell != NULL && gs_aggregate_exists(cell->aggregate);
        if (repeat->args.length == 0 && cell != NULL && name.length > 0 &&
            gs_aggregate_has_applied(cell->aggregate, name)) {
            return GS_REPEAT_NAME_USED;
        }
        if (exists && cell->expired) {
            gs_repeat_report(repeat, "the aggregate", on, NULL, " has expired");
        } else if (!exists && repeat->lacks_predecessor[i]) {
            gs_repeat_report(repeat, "an earlier lost write, which is not repeated, may have created", on, NULL, "");
        }
        is_outdated |= !repeat->is_confirmed && cell != NULL && cell->version != repeat->versions[i] &&
                       (repeat->needs_same_state || !exists || gs_delta_find_clash(&on->delta, &on->delta) != NULL);
    }
    return is_outdated && !gs_repeat_is_held(repeat) ? GS_REPEAT_OUTDATED : GS_REPEAT_NOT_HELD;
}

static int hold(struct gs_command *command, enum gs_repeat_hold reason) {
    struct gs_write_result *result = command->result.write.items;
    command->request.write.repeat->hold = reason;
    result->error = gs_problem_set(&result->problem, GS_EPRECONDITION, NULL, "the lost write was not repeated");
    return GS_GATE_DONE;
}

int gs_repeat_admit(struct gs_core *core, struct gs_command *command) {
    struct gs_repeat *repeat = command->request.write.repeat;
    GS_ASSERT(repeat != NULL && repeat->obstacle == NULL && command->request.write.count == 1);
    const enum gs_repeat_hold reason = review_aggregates(core, repeat);
    if (reason != GS_REPEAT_NOT_HELD) {
        return hold(command, reason);
    }
    struct gs_arena arena = {0};
    struct gs_write_trial trial = {0};
    gs_write_try(core, command, 0, 1, &arena, &trial);
    if (trial.result.error == 0) {
        compare_events(core, repeat, trial.events);
    }
    const bool is_rejected = trial.result.error != 0 && !trial.result.awaits_removal;
    gs_arena_close(&arena);
    if (is_rejected) {
        command->result.write.items[0] = trial.result;
        return GS_GATE_DONE;
    }
    if (gs_repeat_is_held(repeat)) {
        return hold(command, GS_REPEAT_DOUBTFUL);
    }
    return repeat->is_preview ? hold(command, GS_REPEAT_PREVIEWED) : GS_GATE_PASS;
}
