/* Adds a prepared event to the open group and applies it. Client writes and the node's own events both end here. */
#include "node/base/items.h"
#include "node/core/closing/closing.h"
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/log/priors.h"
#include "node/core/peers/clocks.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/foreign.h"
#include "node/core/write/prepare.h"
#include "node/core/write/write.h"
#include "node/core/write/writers.h"
#include "node/model/internal_types.h"

#include <string.h>

void gs_write_allocate_results(struct gs_command *command) {
    size_t size = command->request.write.count * sizeof *command->result.write.items;
    struct gs_write_result *results = gs_arena_alloc(&command->arena, size + 1);
    memset(results, 0, size);
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        size_t changes_size = command->request.write.writes[i].change_count * sizeof(struct gs_change_result);
        results[i].arena = &command->arena;
        results[i].changes = gs_arena_alloc(&command->arena, changes_size + 1);
        memset(results[i].changes, 0, changes_size);
    }
    command->result.write.items = results;
}

int gs_write_own(struct gs_core *core, const struct gs_write *write) {
    if (!gs_writer_may(core, GS_WRITER_ANY) || gs_drain_blocks(core, write)) {
        return GS_EBUSY;
    }
    for (uint32_t i = 0; i < write->change_count; i++) {
        struct gs_cell *cell = gs_cell_find(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
        int cold = cell != NULL ? gs_cold_fetch(core, cell) : 0;
        if (cold != 0) {
            return cold == GS_ENOMEM ? cold : GS_EBUSY;
        }
    }
    struct gs_arena arena = {0};
    struct gs_prepared prepared = {0};
    struct gs_write_result result = {0};
    int refused = gs_write_prepare(core, NULL, write, &arena, &prepared, &result);
    int error = refused != 0 ? refused : gs_group_add_event(core, &prepared.event);
    if (error != 0) {
        gs_arena_close(&arena);
        return error == GS_ENOMEM ? error : refused != 0 ? GS_EINVAL : GS_EBUSY;
    }
    core->log.open.is_urgent = true;
    error = gs_write_apply(core, &prepared.event);
    gs_arena_close(&arena);
    return error;
}

int gs_write_own_ops(struct gs_core *core, const char *event_type, struct gs_slice actor, struct gs_slice type,
                     struct gs_slice id, const struct gs_op *ops, uint32_t op_count) {
    const struct gs_write_change change = {
        .aggregate_type = type, .aggregate_id = id, .kind = GS_WRITE_OPS, .ops = ops, .op_count = op_count};
    const struct gs_write write = {.event_type = gs_characters_of(event_type),
                                   .actor = actor,
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    return gs_write_own(core, &write);
}

int gs_write_own_member(struct gs_core *core, const char *event_type, struct gs_slice actor, const struct gs_op *ops,
                        uint32_t op_count) {
    char id[GS_MEMBER_ID_SIZE];
    return gs_write_own_ops(core, event_type, actor, gs_characters_of(GS_MEMBER_TYPE),
                            gs_member_id(&core->config.keys.public_key, id), ops, op_count);
}

int gs_write_apply(struct gs_core *core, const struct gs_event *event) {
    int error = 0;
    gs_clocks_note_own_event(core, event->clock);
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        struct gs_cell *cell = gs_cell_get(core, event->changes[i].aggregate_type, event->changes[i].aggregate_id);
        if (cell == NULL &&
            gs_core_is_foreign(core, event->changes[i].aggregate_type, event->changes[i].aggregate_id)) {
            gs_priors_note_unknown(core); /* a repeated erasure */
            continue;
        }
        error = cell == NULL ? GS_ENOMEM : gs_cell_apply(core, cell, event, &event->changes[i].delta);
        if (error == 0) {
            cell->warm->last_own_seq = event->seq;
        }
    }
    if (error == 0) {
        gs_closing_apply(core, &core->origins.self->origin, event);
    }
    return error;
}
