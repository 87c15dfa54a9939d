#include "node/core/receive/ack.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/receive/private.h"
#include "node/core/replica.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/write/writers.h"

#include <string.h>

bool gs_ack_is_needed(const struct gs_batch_head *head, const struct gs_event *events) {
    return head->count > 1 || events[0].change_count > 0;
}

void gs_ack_note_replayed(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events) {
    const struct gs_origin_state *origin = gs_registry_find(core, &head->origin);
    GS_ASSERT(origin != NULL); /* replaying the batch has registered it */
    const bool is_own = memcmp(&origin->key, &core->config.keys.public_key, sizeof origin->key) == 0;
    core->ack->is_known = core->ack->is_known || is_own || core->log.position == 0;
    core->ack->was_due = !is_own && (core->ack->was_due || gs_ack_is_needed(head, events));
}

/* The replay may have begun after this region's last batch. Whatever that batch lacks then counts as owed. */
void gs_ack_start(struct gs_core *core) {
    const struct gs_origin_state *self = core->origins.self;
    bool is_owed = core->ack->was_due;
    for (uint32_t i = 0; !is_owed && !core->ack->is_known && i < core->origins.applied.count; i++) {
        const struct gs_head *head = &core->origins.applied.heads[i];
        is_owed = !gs_origin_equal(&head->origin, &self->origin) &&
                  gs_vector_seq(&self->witnessed, &head->origin) < head->seq;
    }
    if (is_owed && !core->ack->due) {
        gs_ack_schedule(core, core->config.ack_interval_ms);
    }
}

int gs_ack_tick(struct gs_core *core, struct gs_update *update) {
    (void)update;
    if (gs_left_behind_is_stale(core)) {
        core->ack->mono_ms = core->mono_ms + core->config.ack_interval_ms;
        return 0;
    }
    if (core->mono_ms < gs_ack_deadline(core)) {
        return 0;
    }
    static const char type[] = GS_ACK_EVENT_TYPE;
    struct gs_event event = {
        .seq = core->log.writer.first_seq,
        .clock = gs_clocks_next_timestamp(core),
        .event_type = gs_slice_make(type, sizeof type - 1),
    };
    int error = gs_group_add_event(core, &event);
    if (error == 0) {
        gs_clocks_note_own_event(core, event.clock);
        core->ack->due = false;
    }
    return error;
}

uint64_t gs_ack_deadline(const struct gs_core *core) {
    const bool can_write = core->ack->due && core->log.writer.count == 0 && gs_writer_may(core, GS_WRITER_ACKS);
    return can_write ? core->ack->mono_ms : UINT64_MAX;
}
