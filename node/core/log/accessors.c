/* The functions through which other folders read and change the state of log/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/cold/redo.h"
#include "node/core/log/base.h"
#include "node/core/log/group.h"
#include "node/core/log/keeping.h"
#include "node/core/log/lag.h"
#include "node/core/log/private.h"
#include "node/core/log/truncate.h"
#include "node/core/merge/merge.h"
#include "node/core/replica.h"

#include <string.h>

void gs_group_reserve_dry_run(struct gs_core *core) {
    core->log.writer.count++;
}

void gs_group_end_dry_run(struct gs_core *core, uint32_t count) {
    GS_ASSERT(count <= core->log.writer.count);
    core->log.writer.count = count;
}

bool gs_keep_matches_manifest(const struct gs_core *core) {
    const struct gs_manifest_check *check = &core->keep->restored;
    return check->has_manifest && !core->keep->is_inherited && gs_manifest_check_end(check) == NULL;
}

uint64_t gs_keep_restored_position(const struct gs_core *core) {
    return core->keep->checkpoint_position;
}

bool gs_keep_is_inherited(const struct gs_core *core) {
    return core->keep->is_inherited;
}

uint64_t gs_base_position(const struct gs_core *core) {
    return core->base->position;
}

const struct gs_vector *gs_base_heads(const struct gs_core *core) {
    return &core->base->vector;
}

uint64_t gs_truncate_safe_position(const struct gs_core *core) {
    return core->truncation->low;
}

void gs_lag_begin_incarnation(struct gs_core *core) {
    core->lag->count = 0;
}

uint64_t gs_lag_own_bytes(const struct gs_core *core) {
    return core->lag->own_bytes;
}

int gs_group_add_event(struct gs_core *core, const struct gs_event *event) {
    GS_ASSERT(core->origins.self != NULL && !gs_merge_blocks(core));
    return gs_batch_writer_add(&core->log.writer, event);
}

void gs_group_begin_incarnation(struct gs_core *core) {
    gs_batch_writer_begin(&core->log.writer, &core->origins.self->origin, 1);
}

bool gs_base_attests(const struct gs_core *core, const gs_hash *root, uint64_t count) {
    return core->base->attested && core->base->attested_count == count &&
           memcmp(&core->base->attested_root, root, GS_HASH_SIZE) == 0;
}
