/* Group commit. Commands and remote batches fill the open group; when no commit is in flight, the open group is sealed:
 * our events become one signed batch, its deps are whatever is applied, and the records go to the store as one commit,
 * in an order that equals the order of application for every aggregate: the peers', then ours, unless a peer's batch
 * changes an aggregate after one of our open events did; then ours are sealed before it. */
#include "node/core/log/group.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/internal_types.h"

#include <stdlib.h>

void gs_group_touch(struct gs_core *core, struct gs_cell *cell) {
    if (cell->last_group == core->log.open.number) {
        return;
    }
    struct gs_group *group = &core->log.open;
    gs_array_reserve((void **)&group->touched, &group->touched_capacity, group->touched_count, sizeof *group->touched);
    group->touched[group->touched_count++] = cell;
    group->is_urgent = group->is_urgent || gs_name_is_reserved(gs_cell_type(cell));
    cell->last_group = group->number;
}

void gs_group_add_remote(struct gs_core *core, struct gs_slice record) {
    gs_buffer_append(&core->log.open.records, record.bytes, record.length);
    core->log.open.record_count++;
}

bool gs_group_is_empty(const struct gs_core *core) {
    return core->log.writer.count == 0 && core->log.open.record_count == 0;
}

void gs_group_close(struct gs_group *group) {
    gs_buffer_close(&group->records);
    gs_buffer_close(&group->own_records);
    gs_buffer_close(&group->priors);
    gs_vector_close(&group->heads);
    free(group->touched);
    *group = (struct gs_group){0};
}

void gs_groups_close(struct gs_core *core) {
    gs_group_close(&core->log.open);
    gs_group_close(&core->log.flight);
    gs_batch_writer_close(&core->log.writer);
    gs_buffer_close(&core->log.unpushed.records);
    gs_vector_close(&core->log.stored);
}
