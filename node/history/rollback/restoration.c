#include "node/history/rollback/restoration.h"

#include "node/history/rollback/rollback_expiry.h"
#include "node/model/deletion.h"

#include <globalstate/expiry.h>

/* Appends the operation that sets the expiry time, or for 0 removes it. */
static void add_expiry_op(uint64_t at_ms, struct gs_rollback_plan *plan) {
    static const struct gs_slice name = {(const uint8_t *)GS_EXPIRY_NAME, sizeof GS_EXPIRY_NAME - 1};
    const struct gs_path path = {.depth = 1, .names = &name};
    struct gs_buffer time = {0};
    uint32_t capacity = plan->op_count;
    gs_write_uint(&time, at_ms);
    const struct gs_slice value = {gs_arena_copy(&plan->arena, time.bytes, time.length), time.length};
    gs_buffer_close(&time);
    gs_arena_grow(&plan->arena, &plan->ops, plan->op_count, &capacity, 1, sizeof *plan->ops);
    plan->ops[plan->op_count++] = at_ms != 0
                                      ? (struct gs_op){.kind = GS_OP_SET, .path = path, .value = value}
                                      : (struct gs_op){.kind = GS_OP_UNSET, .path = path, .type = GS_TYPE_REGISTER};
}

void gs_restoration_add_expiry(uint64_t alive_at_ms, struct gs_rollback_plan *plan) {
    const uint64_t at_ms = gs_rollback_expiry_ms(plan->target);
    if (!gs_aggregate_exists(plan->target) || gs_aggregate_has_only_rights(plan->target) ||
        (at_ms != 0 && at_ms <= alive_at_ms)) {
        plan->op_count = plan->count = 0;
    }
    if (plan->op_count != 0 && at_ms != 0 && at_ms != gs_rollback_expiry_ms(plan->before)) {
        add_expiry_op(at_ms, plan);
    }
}

void gs_restoration_yield_expiry(const struct gs_window *window, const struct gs_window_event *rollback,
                                 struct gs_rollback_plan *plan) {
    const struct gs_window_event *latest = NULL;
    struct gs_expiry expiry;
    uint64_t at_ms = 0;
    bool is_created = false;
    if (!gs_aggregate_expiry(plan->before, &expiry) || expiry.set.at.seq != rollback->delta.seq ||
        !gs_origin_equal(&expiry.set.origin, &rollback->delta.origin)) {
        return;
    }
    for (const struct gs_window_event *event = window->events; event < window->events + window->count; event++) {
        if (event->seen == NULL || event->is_rollback || event->is_expiry || event->is_announcement ||
            event->is_cleanup || gs_window_has_seen(event, rollback) || gs_window_has_seen(rollback, event)) {
            continue;
        }
        is_created = true;
        for (uint32_t i = 0;
             (latest == NULL || !gs_delta_precedes(&event->delta, &latest->delta)) && i < event->delta.count; i++) {
            const struct gs_change *change = &event->delta.changes[i];
            if (gs_change_sets_or_cancels_expiry(change)) {
                struct gs_reader reader;
                gs_reader_init(&reader, change->value.bytes, change->value.length);
                at_ms = change->kind == GS_OP_SET ? gs_read_uint(&reader) : 0;
                latest = event;
            }
        }
    }
    if (is_created) {
        add_expiry_op(at_ms, plan);
    }
}
