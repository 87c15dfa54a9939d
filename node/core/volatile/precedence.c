#include "node/core/volatile/precedence.h"

#include "node/core/replica.h"
#include "node/core/rules/access.h"
#include "node/core/rules/rules.h"

#include <globalstate/fields.h>

enum { EARLIEST_CLOCK = 1 };

static bool has_pointer_rule(const struct gs_access *access) {
    bool found = access->read.field_count > 0;
    for (uint32_t i = 0; i < access->write_count && !found; i++) {
        found = access->writes[i].who.field_count > 0;
    }
    return found;
}

static void write_list(const struct gs_rules *rules, const struct gs_access_list *list,
                       const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    for (uint32_t i = 0; i < list->field_count; i++) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        const struct gs_path path = gs_access_resolve(&rules->schema, aggregate, &list->fields[i], names);
        gs_aggregate_texts(aggregate, &path, out);
        gs_write_nil(out); /* a player who moves to the next field has other permissions */
    }
}

/* The players that each pointer rule names. The caller closes the buffer. */
static struct gs_buffer list_players(const struct gs_rules *rules, const struct gs_aggregate *aggregate) {
    struct gs_buffer players = {0};
    write_list(rules, &rules->access.read, aggregate, &players);
    for (uint32_t i = 0; i < rules->access.write_count; i++) {
        write_list(rules, &rules->access.writes[i].who, aggregate, &players);
    }
    return players;
}

int gs_volatile_set_access_clock(const struct gs_core *core, bool by_player, struct gs_volatile_state *state) {
    const struct gs_rules *rules = gs_rules_find(core, state->type);
    state->access_clock = 0;
    if (rules == NULL || !has_pointer_rule(&rules->access)) {
        return 0;
    }
    const struct gs_volatile_cell *cell = gs_volatile_find(core, state->type, state->id);
    if (cell == NULL) {
        state->access_clock = by_player ? EARLIEST_CLOCK : 0; /* a player's creation includes no write of a server */
        return 0;
    }
    state->access_clock = gs_volatile_access_clock(cell->access_clock, cell->clock);
    if (by_player) {
        return 0;
    }
    struct gs_buffer before = list_players(rules, cell->aggregate != NULL ? cell->aggregate : core->cells.empty);
    struct gs_buffer after = list_players(rules, state->aggregate != NULL ? state->aggregate : core->cells.empty);
    const int error = before.failed != 0 || after.failed != 0 ? GS_ENOMEM : 0;
    if (gs_slice_compare(gs_slice_make(before.bytes, before.length), gs_slice_make(after.bytes, after.length)) != 0) {
        state->access_clock = 0;
    }
    gs_buffer_close(&before);
    gs_buffer_close(&after);
    return error;
}
