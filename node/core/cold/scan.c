#include "node/core/cold/scan.h"

#include "node/core/cold/private.h"
#include "node/core/jobs/damage_wait.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/erasure.h"

enum { FROM_REDIS = 2, BUCKETS_PER_STATE = 16 };

void gs_scan_begin(struct gs_core *core) {
    core->cold->scan = (struct gs_scan){.is_running = true};
}

/* States are checkpointed in the order in which they were changed, so the last one stands for all. */
static void note_checkpoint(struct gs_cold *cold) {
    const struct gs_cell *cell = cold->scan.rebuilt;
    const uint64_t kept_in = cell != NULL && cell->aggregate != NULL ? cell->warm->kept_in : 0;
    if (cell != NULL && (cell->aggregate == NULL || (kept_in > cold->scan.keeps && kept_in <= cold->written))) {
        cold->scan.rebuilt = NULL;
    }
}

bool gs_scan_is_pending(struct gs_core *core) {
    note_checkpoint(core->cold);
    return core->cold->scan.is_running || core->cold->scan.rebuilt != NULL || gs_redo_count(core) > 0;
}

/* The table only ever moves a cell to a later bucket, so the scan misses none. */
bool gs_scan_list(struct gs_core *core, uint32_t count, gs_scan_fn visit, void *context) {
    struct gs_scan *scan = &core->cold->scan;
    const struct gs_table *table = &core->cells.table;
    const size_t end = scan->bucket + (size_t)count * BUCKETS_PER_STATE;
    uint32_t listed = 0;
    for (scan->listed = scan->bucket;
         scan->is_running && scan->listed < table->bucket_count && scan->listed < end && listed < count;
         scan->listed++) {
        for (const struct gs_table_entry *it = gs_table_bucket(table, scan->listed); it != NULL; it = it->next) {
            const struct gs_cell *cell = (const struct gs_cell *)it;
            if (cell->aggregate == NULL || (cell->warm->level == FROM_REDIS && cell->warm->kept_in == 0)) {
                struct gs_core_load load = {.version =
                                                cell->aggregate == NULL ? cell->version : cell->warm->kept_version};
                if (cell->has_redo_list) {
                    gs_redo_describe(core, cell, &load);
                }
                visit(context, gs_cell_type(cell), gs_cell_id(cell), load.version);
                listed++;
            }
        }
    }
    return scan->is_running;
}

bool gs_scan_repair(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_cell *cell = gs_cell_find(core, type, id);
    int error = cell != NULL ? gs_cold_fetch(core, cell) : GS_ENOTFOUND;
    if (error == 0) {
        gs_keep_touch_repaired(core, cell);
        core->cold->scan.rebuilt = cell;
        core->cold->scan.keeps = core->cold->keeps;
        if (cell->erased) {
            gs_erasure_follow(core, cell); /* its erasure now waits for the next checkpoint */
        }
    }
    const struct gs_lost *lost = &core->cold->lost;
    const bool may_heal = lost->cell != NULL && lost->stage < GS_LOST_CONFIRMED && core->config.heals_log &&
                          !gs_damage_repair_has_failed(core);
    return error == 0 || (error != GS_ESTORE && error != GS_ENOMEM && !may_heal);
}

bool gs_scan_advance(struct gs_core *core) {
    struct gs_scan *scan = &core->cold->scan;
    const bool ends = scan->is_running && scan->listed >= core->cells.table.bucket_count;
    scan->bucket = scan->listed;
    scan->is_running = scan->is_running && !ends;
    return ends;
}
