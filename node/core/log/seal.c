/* Signs this node's open events as a batch. */
#include "node/base/assertion.h"
#include "node/base/local_memory.h"
#include "node/core/closing/closing.h"
#include "node/core/log/group.h"
#include "node/core/log/lag.h"
#include "node/core/origins/registry.h"
#include "node/core/origins/witness.h"
#include "node/core/receive/ack.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>

/* Collects the batch's dependencies: the heads of other origins that have advanced since this node's last batch. */
static void collect_deps(const struct gs_core *core, struct gs_head **ret_deps, uint32_t *ret_count) {
    struct gs_head *deps = calloc(core->origins.applied.count + 1, sizeof *deps);
    uint32_t count = 0;
    for (uint32_t i = 0; i < core->origins.applied.count; i++) {
        const struct gs_head *head = &core->origins.applied.heads[i];
        if (!gs_origin_equal(&head->origin, &core->origins.self->origin) &&
            gs_vector_seq(&core->origins.self->witnessed, &head->origin) < head->seq) {
            deps[count++] = *head;
        }
    }
    *ret_deps = deps;
    *ret_count = count;
}

/* Adds a batch of this node, whose events are applied, to its group. */
static int add_own(struct gs_core *core, struct gs_group *group, const struct gs_batch_head *head,
                   struct gs_slice bytes) {
    const int error = gs_registry_advance(core, core->origins.self, head);
    if (error != 0) {
        return error;
    }
    group->own_first_seq = group->own_count == 0 ? head->first_seq : group->own_first_seq;
    group->own_last_seq = gs_batch_last_seq(head);
    group->own_count++;
    group->record_count++;
    gs_buffer_append(&group->own_records, bytes.bytes, bytes.length);
    gs_buffer_append(&group->records, bytes.bytes, bytes.length);
    gs_ack_note_sealed(core);
    gs_lag_remember(core, group->own_last_seq, bytes.length);
    gs_batch_writer_begin(&core->log.writer, &core->origins.self->origin, group->own_last_seq + 1);
    return 0;
}

int gs_group_add_signed(struct gs_core *core, const struct gs_batch_head *head, struct gs_slice record) {
    GS_ASSERT(core->log.writer.count == 0 && head->first_seq == core->log.writer.first_seq);
    return add_own(core, &core->log.open, head, record);
}

static int take_own(struct gs_core *core, struct gs_group *group, struct gs_slice bytes) {
    struct gs_batch_head head;
    int error = gs_record_parse_head(bytes, NULL, &head);
    if (error == 0) {
        gs_witness_note(core, core->origins.self, &head);
    }
    return error != 0 ? error : add_own(core, group, &head, bytes);
}

int gs_group_seal_own(struct gs_core *core, struct gs_group *group) {
    GS_ASSERT(core->log.writer.count > 0);
    const struct gs_head *last = gs_vector_find(&core->origins.applied, &core->origins.self->origin);
    struct gs_batch_seal_input input = {
        .cluster = core->config.cluster,
        .incarnation = core->origins.self->incarnation,
        .keys = &core->config.keys,
    };
    if (last != NULL) {
        input.prev_hash = last->hash;
    }
    struct gs_head *deps = NULL;
    collect_deps(core, &deps, &input.dep_count);
    input.deps = deps;
    gs_hash hash;
    GS_LOCAL_MEMORY(local, 16384);
    struct gs_buffer bytes = {.memory = &local.memory};
    int error = gs_batch_seal(&core->log.writer, &input, &bytes, &hash);
    free(deps);
    if (error == 0) {
        error = take_own(core, group, gs_slice_make(bytes.bytes, bytes.length));
    }
    gs_buffer_close(&bytes);
    return error;
}

/* Peers validate a closing against the deps of its batch, so these must be the heads with which this node proved it. A
 * batch applied in between can invalidate the proof, for example with an unsettled origin of a retired region. */
static bool has_open_closing(const struct gs_core *core) {
    if (core->log.writer.count == 0 || gs_closing_closed_count(core) == 0) {
        return false;
    }
    const struct gs_closed *last = gs_closing_latest(core);
    return last->seq >= core->log.writer.first_seq && gs_origin_equal(&last->by, &core->origins.self->origin);
}

int gs_group_keep_order(struct gs_core *core, const struct gs_event *events, uint32_t count) {
    bool ours = has_open_closing(core);
    for (uint32_t i = 0; core->log.writer.count > 0 && !ours && i < count; i++) {
        for (uint32_t j = 0; !ours && j < events[i].change_count; j++) {
            const struct gs_event_change *change = &events[i].changes[j];
            const struct gs_cell *cell = gs_cell_find(core, change->aggregate_type, change->aggregate_id);
            ours = cell != NULL && cell->warm->last_own_seq >= core->log.writer.first_seq;
        }
    }
    return ours ? gs_group_seal_own(core, &core->log.open) : 0;
}
