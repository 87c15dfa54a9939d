/* The functions through which other folders read and change the state of cold/. They only look up and record, so every
 * layer from 2 upward can call them. The headers of the modules declare them. */
#include "node/base/assertion.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/private.h"
#include "node/core/replica.h"

uint32_t gs_cold_pending_loads(const struct gs_core *core) {
    return core->cold->under_way + core->cold->wanted.count + core->cold->background.count;
}

bool gs_cold_is_under_pressure(const struct gs_core *core) {
    return core->cold->is_pressed;
}

bool gs_cold_is_over_budget(const struct gs_core *core) {
    return core->stats.aggregate_bytes > core->cold->room;
}

bool gs_cold_is_evicting(const struct gs_core *core) {
    return core->stats.cold > 0 || gs_cold_is_over_budget(core);
}

uint64_t gs_cold_next_checkpoint(const struct gs_core *core) {
    return core->cold->keeps + 1;
}

void gs_cold_note_checkpoint_begun(struct gs_core *core) {
    core->cold->keeps++;
}

void gs_cold_note_checkpoint_stored(struct gs_core *core) {
    GS_ASSERT(core->cold->written < core->cold->keeps);
    core->cold->written = core->cold->keeps;
    core->cold->is_stalled = false;
}

void gs_cold_set_second_level(struct gs_core *core, bool exists) {
    core->cold->lacks_second_level = !exists;
}

bool gs_cold_needs_hashes(const struct gs_core *core) {
    return !core->cold->lacks_second_level;
}

uint32_t gs_cold_arrival_count(const struct gs_core *core) {
    return core->cold->arrivals;
}

void gs_cold_note_batches_retried(struct gs_core *core) {
    core->cold->batches_wait = false;
}

bool gs_cold_has_lost_state(const struct gs_core *core) {
    return core->cold->lost.cell != NULL;
}

void gs_cold_resize(struct gs_core *core, struct gs_cell *cell, size_t bytes) {
    GS_ASSERT(cell->warm->recent.queue != 0);
    gs_evict_resize(cell->is_passing ? &core->cold->passing : &core->cold->recent, &cell->warm->recent, bytes);
}

uint64_t gs_redo_count(const struct gs_core *core) {
    return core->cold->redo.lists.count;
}

uint64_t gs_redo_position(const struct gs_core *core) {
    return gs_redo_count(core) > 0 ? core->cold->redo.position : core->log.position;
}
