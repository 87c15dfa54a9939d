/* Switches a type to homes. Each member declares its progress in gs.homes/TYPE:
 *
 * - KNOWS: it has applied the schema that says "home". A member of release 0.8 still writes to the type.
 * - STOPS: all live members have declared KNOWS, and this one no longer writes to the type.
 * - OWNED: all live members have stopped. From now on only the home writes, and it has applied their earlier writes.
 *
 * This node stops writing as soon as it applies the schema, so gs_homes_admit rejects one that would stop it for long.
 *
 * A member that finds another at OWNED also moves to OWNED, because all members of that time had stopped. A member that
 * joins later is at NONE, and has never written to the type. When the schema says "anywhere" again, each member returns
 * to NONE before it writes. A later switch begins a new round, in which earlier declarations do not count. */
#include "node/core/home/home.h"

#include "node/core/closing/closing.h"
#include "node/core/home/private.h"
#include "node/core/origins/stable.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/peers/members.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/waits/waits.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

static struct gs_home_step_taken read_step(struct gs_slice value) {
    struct gs_home_step_taken taken = {0};
    struct gs_reader reader;
    if (value.length == 0 || gs_value_kind(value) != GS_KIND_ARRAY) {
        return taken;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    gs_read_array_exact(&reader, 2);
    uint64_t round = gs_read_uint(&reader);
    uint32_t step = gs_read_u32(&reader, GS_HOME_OWNED);
    if (reader.error == 0) {
        taken = (struct gs_home_step_taken){.round = round, .step = (enum gs_home_step)step};
    }
    return taken;
}

static bool is_greater(struct gs_home_step_taken a, struct gs_home_step_taken b) {
    return a.round != b.round ? a.round > b.round : a.step > b.step;
}

/* Reads all declarations for the type as a map, which the caller closes. */
static void read_steps(const struct gs_core *core, struct gs_slice type, struct gs_buffer *ret_map) {
    const struct gs_cell *cell = gs_cell_find(core, gs_slice_make(GS_HOMES_TYPE, strlen(GS_HOMES_TYPE)), type);
    if (cell != NULL && gs_aggregate_exists(cell->aggregate)) {
        gs_aggregate_write_value(cell->aggregate, ret_map);
    }
}

const struct gs_home_type *gs_home_type_find(const struct gs_core *core, struct gs_slice type) {
    return core->homes->types.count == 0 ? NULL : (const struct gs_home_type *)gs_table_find(&core->homes->types, type);
}

/* Homes begin and end on this node only when the log has the node's corresponding step. */
enum gs_home_step gs_home_step_of(const struct gs_core *core, struct gs_slice type) {
    const struct gs_home_type *home = gs_home_type_find(core, type);
    if (home != NULL && gs_home_is_only_told(home)) {
        return GS_HOME_STOPS;
    }
    if (home == NULL || (!home->wanted && home->ours.step < GS_HOME_STOPS)) {
        return GS_HOME_NONE;
    }
    bool current = home->ours.round == home->greatest.round;
    if (current && home->ours.step == GS_HOME_OWNED) {
        return GS_HOME_OWNED;
    }
    return home->wanted || current ? GS_HOME_STOPS : GS_HOME_NONE;
}

struct gs_home_type *gs_home_type_add(struct gs_core *core, struct gs_slice type) {
    struct gs_home_type *home = calloc(1, sizeof *home + type.length);
    memcpy(home->name, type.bytes, type.length);
    home->entry.key = gs_slice_make(home->name, type.length);
    gs_table_insert(&core->homes->types, &home->entry);
    return home;
}

/* A pending key whose node has been in contact may be about to write to the type, so the switch waits for it. */
bool gs_homes_await(const struct gs_core *core, const struct gs_trust_entry *trusted) {
    const struct gs_member_entry *member = gs_members_find(core, &trusted->key);
    const bool has_run = member != NULL && member->record.length > 0;
    return gs_stable_counts(core, trusted) && (has_run || !gs_joining_is_pending(core, &trusted->key));
}

/* Counts the live members that have not reached the step in this round, and lists up to `max` of them. */
static uint32_t find_missing(const struct gs_core *core, struct gs_slice map, struct gs_home_step_taken wanted,
                             uint32_t max, const char **ret_regions) {
    uint32_t missing = 0;
    for (uint32_t i = 0; i < core->config.trust->count; i++) {
        const struct gs_trust_entry *trusted = &core->config.trust->entries[i];
        char key[GS_MEMBER_ID_SIZE];
        struct gs_home_step_taken taken = {0};
        if (!gs_homes_await(core, trusted)) {
            continue;
        }
        taken = read_step(gs_map_get(map, (const char *)gs_member_id(&trusted->key, key).bytes));
        if (taken.round != wanted.round || taken.step < wanted.step) {
            if (missing < max) {
                ret_regions[missing] = trusted->region;
            }
            missing++;
        }
    }
    return missing;
}

static void refresh(struct gs_core *core, struct gs_slice type) {
    const struct gs_rules *rules = gs_rules_find(core, type);
    struct gs_home_type *home = (struct gs_home_type *)gs_table_find(&core->homes->types, type);
    struct gs_buffer steps = {0};
    struct gs_reader reader;
    char key[GS_MEMBER_ID_SIZE];
    bool wanted = rules != NULL && rules->at_home;
    bool shown = gs_home_step_of(core, type) == GS_HOME_OWNED; /* state documents name their homes */
    read_steps(core, type, &steps);
    if (home == NULL && (wanted || steps.length > 0)) {
        home = gs_home_type_add(core, type);
    }
    if (home != NULL) {
        struct gs_slice map = gs_slice_make(steps.bytes, steps.length);
        home->wanted = wanted;
        home->ours = read_step(gs_map_get(map, (const char *)gs_member_id(&core->config.keys.public_key, key).bytes));
        home->greatest = (struct gs_home_step_taken){0};
        gs_reader_init(&reader, map.bytes, map.length);
        for (uint32_t left = map.length > 0 ? gs_read_map(&reader, UINT32_MAX) : 0; left > 0; left--) {
            gs_read_str(&reader, SIZE_MAX);
            struct gs_home_step_taken taken = read_step(gs_read_value(&reader));
            home->greatest = is_greater(taken, home->greatest) ? taken : home->greatest;
        }
        if (shown != (gs_home_step_of(core, type) == GS_HOME_OWNED)) {
            gs_cells_invalidate_views(core);
        }
        core->homes->look = true;
        if (wanted) {
            gs_keepers_request_agreement(core);
        }
        gs_waits_wake(core);
    }
    gs_buffer_close(&steps);
}

void gs_homes_follow(struct gs_core *core, const struct gs_cell *cell) {
    struct gs_slice type = gs_cell_type(cell);
    if (gs_slice_is(type, GS_SCHEMA_TYPE) || gs_slice_is(type, GS_HOMES_TYPE)) {
        refresh(core, gs_cell_id(cell));
    }
}

uint32_t gs_homes_missing(const struct gs_core *core, struct gs_slice type, uint32_t max, const char **ret_regions) {
    const struct gs_home_type *home = gs_home_type_find(core, type);
    struct gs_buffer steps = {0};
    uint32_t missing = 0;
    if (home != NULL && home->wanted && home->ours.step != GS_HOME_OWNED) {
        read_steps(core, type, &steps);
        struct gs_home_step_taken wanted = home->ours;
        wanted.step = wanted.step == GS_HOME_NONE ? GS_HOME_KNOWS : wanted.step;
        wanted.round = home->greatest.round;
        missing = find_missing(core, gs_slice_make(steps.bytes, steps.length), wanted, max, ret_regions);
    }
    gs_buffer_close(&steps);
    return missing < max ? missing : max;
}

bool gs_homes_are_needed(const struct gs_core *core, const char **ret_awaited) {
    bool are_needed = false;
    for (const struct gs_table_entry *type = NULL; (type = gs_table_next(&core->homes->types, type)) != NULL;) {
        const enum gs_home_step step = gs_home_step_of(core, type->key);
        are_needed = are_needed || step >= GS_HOME_STOPS;
        if (step == GS_HOME_STOPS) {
            (void)gs_homes_missing(core, type->key, 1, ret_awaited);
        }
    }
    return are_needed;
}

/* The step to take next; the present one if there is none. */
static struct gs_home_step_taken find_next(const struct gs_core *core, const struct gs_home_type *home,
                                           struct gs_slice map) {
    struct gs_home_step_taken ours = home->ours;
    struct gs_home_step_taken greatest = home->greatest;
    if (!home->wanted) {
        ours.round = ours.step != GS_HOME_NONE && greatest.round > ours.round ? greatest.round : ours.round;
        ours.step = GS_HOME_NONE;
        return ours;
    }
    if (ours.round < greatest.round || ours.step == GS_HOME_NONE) {
        bool left = ours.round > 0 && ours.round == greatest.round; /* this node has left the round */
        ours.round = left || greatest.round == 0 ? greatest.round + 1 : greatest.round;
        ours.step = !left && greatest.step == GS_HOME_OWNED ? GS_HOME_OWNED : GS_HOME_KNOWS;
        return ours;
    }
    if (ours.step < GS_HOME_OWNED && (greatest.step == GS_HOME_OWNED || find_missing(core, map, ours, 0, NULL) == 0)) {
        ours.step = greatest.step == GS_HOME_OWNED ? GS_HOME_OWNED : ours.step + 1;
    }
    return ours;
}

void gs_home_next_step(const struct gs_core *core, const struct gs_home_type *home,
                       struct gs_home_step_taken *ret_next) {
    struct gs_buffer steps = {0};
    read_steps(core, home->entry.key, &steps);
    *ret_next = find_next(core, home, gs_slice_make(steps.bytes, steps.length));
    gs_buffer_close(&steps);
}
