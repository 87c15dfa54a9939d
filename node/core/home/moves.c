/* Tracks the recent moves of homes, to detect contention and to decide how long a home stays. */
#include "node/core/home/home.h"

#include "node/core/home/asked.h"
#include "node/core/home/private.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

/* Returns NULL if no move of the home is cached. */
static const struct gs_home_moves *find_moves(const struct gs_core *core, uint64_t name) {
    const struct gs_home_moves *moves =
        core->homes->moves != NULL ? &core->homes->moves[name % GS_HOME_MOVES_KEPT] : NULL;
    return moves != NULL && moves->name == name ? moves : NULL;
}

static bool is_lately(const struct gs_core *core, uint64_t mono_ms) {
    return mono_ms != 0 && core->mono_ms - mono_ms < GS_HOME_BACK_MS;
}

uint64_t gs_home_stays_until(const struct gs_core *core, uint64_t name) {
    const struct gs_home_moves *moves = find_moves(core, name);
    return moves == NULL || moves->level == 0 ? 0
                                              : moves->came_mono_ms + ((uint64_t)GS_HOME_STAY_MS << (moves->level - 1));
}

bool gs_home_is_on_the_move(const struct gs_core *core, uint64_t name) {
    const struct gs_home_moves *moves = find_moves(core, name);
    return moves != NULL && is_lately(core, moves->moved_mono_ms);
}

static void note_move(struct gs_core *core, uint64_t name, const gs_origin *from, const gs_origin *to) {
    if (core->homes->moves == NULL) {
        core->homes->moves = calloc(GS_HOME_MOVES_KEPT, sizeof *core->homes->moves);
    }
    struct gs_home_moves *moves = &core->homes->moves[name % GS_HOME_MOVES_KEPT];
    if (moves->name != name) {
        *moves = (struct gs_home_moves){.name = name};
    }
    moves->moved_mono_ms = core->mono_ms;
    if (gs_origin_equal(to, &core->origins.self->origin)) {
        bool back = is_lately(core, moves->went_mono_ms);
        moves->level = back && moves->level < GS_HOME_STAY_LEVELS ? moves->level + 1 : back ? moves->level : 0;
        moves->came_mono_ms = core->mono_ms;
        core->homes->came++;
    } else if (gs_origin_equal(from, &core->origins.self->origin)) {
        moves->went_mono_ms = core->mono_ms;
        core->homes->went++;
        core->homes->transfer_commit = core->log.open.number;
    }
}

/* A loan that the lender has not missed is no contention. Only the lender can release the home of a write that has
 * failed to create its aggregate. The loan is still listed here, because gs_loans_follow runs later. */
static void note_return(struct gs_core *core, struct gs_slice type, struct gs_slice id, const gs_origin *to) {
    const struct gs_home_wanted *loan = gs_home_find_wanted(&core->homes->asked, type, id);
    if (loan == NULL || !gs_origin_equal(to, &core->origins.self->origin) ||
        strcmp(loan->lender, core->origins.self->region) != 0) {
        return;
    }
    if (!loan->is_missed) {
        core->homes->moves[loan->name % GS_HOME_MOVES_KEPT].level = 0;
    }
    gs_home_end_if_unused(core, type, id);
}

void gs_homes_notice(struct gs_core *core, const struct gs_cell *record, const struct gs_delta *delta) {
    struct gs_slice type;
    if (core->mode.recovering || !gs_home_names(gs_cell_type(record), &type)) {
        return;
    }
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        if (change->kind == GS_OP_TRANSFER) {
            gs_home_changed(core, type, gs_cell_id(record), &change->target);
            note_move(core, gs_home_name(type, gs_cell_id(record)), &delta->origin, &change->target);
            note_return(core, type, gs_cell_id(record), &change->target);
        } else if (change->kind == GS_OP_TAKEOVER && gs_origin_equal(&delta->origin, &core->origins.self->origin)) {
            core->homes->inherited++;
        }
    }
    gs_home_changed(core, type, gs_cell_id(record), NULL);
    /* The aggregate's view names its home, and may be cached even if the state is evicted. */
    struct gs_cell *shown = gs_cell_find(core, type, gs_cell_id(record));
    if (shown != NULL) {
        gs_follow_record_changed(core, shown);
    }
    if (shown != NULL && gs_home_type_find(core, type) != NULL) {
        gs_cell_drop_view(core, shown);
        gs_group_touch(core, shown);
    }
}
