#include "node/core/volatile/precedence.h"

#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/rules/rules.h"
#include "node/core/volatile/removals.h"

#include <globalstate/fields.h>

enum { EARLIEST_CLOCK = 1 };

/* The players that each pointer rule names. The caller closes the buffer. */
static struct gs_buffer list_players(const struct gs_rules *rules, const struct gs_aggregate *aggregate) {
    struct gs_buffer players = {0};
    const struct gs_path *field = NULL;
    for (uint32_t i = 0; (field = gs_access_field(&rules->access, i)) != NULL; i++) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        const struct gs_path path = gs_access_resolve(&rules->schema, aggregate, field, names);
        gs_aggregate_texts(aggregate, &path, &players);
        gs_write_nil(&players); /* a player who moves to the next field has other permissions */
    }
    return players;
}

static bool changes_players(const struct gs_core *core, const struct gs_rules *rules,
                            const struct gs_volatile_cell *cell, const struct gs_volatile_state *state) {
    struct gs_buffer before = list_players(rules, cell->aggregate != NULL ? cell->aggregate : core->cells.empty);
    struct gs_buffer after = list_players(rules, state->aggregate != NULL ? state->aggregate : core->cells.empty);
    const bool differs =
        gs_slice_compare(gs_slice_make(before.bytes, before.length), gs_slice_make(after.bytes, after.length)) != 0;
    gs_buffer_close(&before);
    gs_buffer_close(&after);
    return differs;
}

void gs_volatile_rank(const struct gs_core *core, bool by_player, struct gs_volatile_state *state,
                      struct gs_buffer *removals) {
    const struct gs_rules *rules = gs_rules_find(core, state->type);
    state->access_clock = 0;
    if (rules == NULL || gs_access_field(&rules->access, 0) == NULL) {
        return;
    }
    const struct gs_volatile_cell *cell = gs_volatile_find(core, state->type, state->id);
    const bool changes = cell != NULL && changes_players(core, rules, cell, state);
    if (cell == NULL || gs_volatile_has_expired(cell)) {
        state->access_clock = by_player ? EARLIEST_CLOCK : 0; /* a player's creation includes no write of a server */
    } else if (by_player || !changes) {
        state->access_clock = gs_volatile_access_clock(cell->access_clock, cell->clock);
    }
    gs_removals_record(core, cell, state, changes, removals);
    state->removals = gs_slice_make(removals->bytes, removals->length);
}
