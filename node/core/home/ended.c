/* Homes of aggregates that are deleted, or were never made: nobody needs them, and things that are made and sold all
 * day would leave one behind each. The home gives its right up a moment later; the record is then cleaned as all
 * deleted aggregates are. The keeper, who makes a home anew, does so only once it has applied that (README.md). */
#include "node/core/home/home.h"

#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

enum { PER_TICK = 64 };

static int end_soon(struct gs_core *core, struct gs_slice type, struct gs_slice id) {
    struct gs_homes *homes = &core->homes;
    if (gs_home_step_of(core, type) != GS_HOME_OWNED || homes->ended_count == GS_HOME_ENDED_MAX) {
        return 0;
    }
    if (homes->ended == NULL) {
        homes->ended = calloc(GS_HOME_ENDED_MAX, sizeof *homes->ended);
    }
    if (homes->ended == NULL) {
        return GS_ENOMEM;
    }
    struct gs_home_ended *ended = &homes->ended[(homes->ended_head + homes->ended_count++) % GS_HOME_ENDED_MAX];
    *ended = (struct gs_home_ended){.due_mono_ms = core->mono_ms + GS_HOME_END_MS,
                                    .type_length = (uint8_t)type.length,
                                    .id_length = (uint8_t)id.length};
    memcpy(ended->names, type.bytes, type.length);
    memcpy(ended->names + type.length, id.bytes, id.length);
    return 0;
}

static bool exists(const struct gs_cell *cell) {
    return cell != NULL &&
           (cell->aggregate != NULL ? gs_aggregate_exists(cell->aggregate) : cell->listed || cell->expired);
}

int gs_homes_look_at(struct gs_core *core, const struct gs_cell *cell) {
    bool stays = core->homes.types.count == 0 || core->recovering || exists(cell);
    return stays ? 0 : end_soon(core, gs_cell_type(cell), gs_cell_id(cell));
}

int gs_homes_look_at_unused(struct gs_core *core, const struct gs_write *write) {
    int error = 0;
    for (uint32_t i = 0; i < write->change_count && error == 0; i++) {
        const struct gs_write_change *change = &write->changes[i];
        if (!exists(gs_cell_find(core, change->aggregate_type, change->aggregate_id))) {
            error = end_soon(core, change->aggregate_type, change->aggregate_id);
        }
    }
    return error;
}

/* 0, GS_EBUSY, or a failure of the core. */
static int end(struct gs_core *core, const struct gs_home_ended *ended) {
    struct gs_slice type = gs_slice_make(ended->names, ended->type_length);
    struct gs_slice id = gs_slice_make(ended->names + ended->type_length, ended->id_length);
    const struct gs_origin_state *holder = NULL;
    const struct gs_cell *record = gs_home_record(core, type, id);
    if (exists(gs_cell_find(core, type, id)) || record == NULL || record->unreadable) {
        return 0;
    }
    int error = gs_home_load(core, type, id);
    if (error != 0 || gs_home_holder(core, type, id, &holder) != 0 || holder != core->self) {
        return error;
    }
    error = gs_home_end(core, type, id);
    return error == GS_EINVAL ? 0 : error;
}

int gs_homes_end_some(struct gs_core *core) {
    struct gs_homes *homes = &core->homes;
    int error = 0;
    for (int i = 0; i < PER_TICK && homes->ended_count > 0 && error == 0; i++) {
        const struct gs_home_ended *next = &homes->ended[homes->ended_head];
        if (next->due_mono_ms > core->mono_ms) {
            return 0;
        }
        error = end(core, next);
        if (error != GS_EBUSY) {
            homes->ended_head = (homes->ended_head + 1) % GS_HOME_ENDED_MAX;
            homes->ended_count--;
        }
    }
    homes->look = homes->look || (error == 0 && homes->ended_count > 0); /* more may be due */
    return error == GS_EBUSY ? 0 : error;
}
