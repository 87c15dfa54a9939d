/* Releases the homes of aggregates that were deleted or never created, because each short-lived aggregate would
 * otherwise leave a record behind. The holder gives up its right after a short delay, and the record is then compacted
 * like any deleted aggregate. The designated owner creates a new home only after it has applied the release
 * (README.md). */
#include "node/core/home/home.h"

#include "node/core/home/private.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

static void end_soon(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_homes *homes = core->homes;
    if (gs_home_step_of(core, type) != GS_HOME_OWNED || homes->ended_count == GS_HOME_ENDED_MAX) {
        return;
    }
    if (homes->ended == NULL) {
        homes->ended = calloc(GS_HOME_ENDED_MAX, sizeof *homes->ended);
    }
    struct gs_home_ended *ended = &homes->ended[(homes->ended_head + homes->ended_count++) % GS_HOME_ENDED_MAX];
    *ended = (struct gs_home_ended){.due_mono_ms = core->mono_ms + GS_HOME_END_MS,
                                    .type_length = (uint8_t)type.length,
                                    .id_length = (uint8_t)id.length};
    memcpy(ended->names, type.bytes, type.length);
    memcpy(ended->names + type.length, id.bytes, id.length);
}

bool gs_home_aggregate_exists(const struct gs_cell *cell) {
    return cell != NULL &&
           (cell->aggregate != NULL ? gs_aggregate_exists(cell->aggregate) : cell->listed || cell->expired);
}

void gs_homes_look_at(struct gs_core *core, const struct gs_cell *cell) {
    bool stays = core->homes->types.count == 0 || core->mode.recovering || gs_home_aggregate_exists(cell);
    if (!stays) {
        end_soon(core, gs_cell_type(cell), gs_cell_id(cell));
    }
}

void gs_home_end_if_unused(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    if (!gs_home_aggregate_exists(gs_cell_find(core, type, id))) {
        end_soon(core, type, id);
    }
}

void gs_homes_look_at_unused(struct gs_core *core, const struct gs_write *write) {
    for (uint32_t i = 0; i < write->change_count; i++) {
        gs_home_end_if_unused(core, write->changes[i].aggregate_type, write->changes[i].aggregate_id);
    }
}
