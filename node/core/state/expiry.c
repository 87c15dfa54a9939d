#include "node/core/state/expiry.h"

#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/peers/clocks.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/prepare.h"
#include "node/core/write/write.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

#include <stdlib.h>
#include <string.h>

enum {
    PER_TICK = 256,      /* deletions, so that a thousand at once hold nobody up */
    RETRY_MS = 20,       /* there was no room in the open group */
    LOADING_MS = 50,     /* for a state to come into memory */
    BUSY_MS = 250,       /* this node takes no writes */
    ELSEWHERE_MS = 1000, /* another region decides about it */
    START_MS = 5000,     /* others may have moved the moment while this node was away: it hears of that first */
    REFUSED_MS = 60000,  /* the state did not allow it: this should not be */
    TURNS_MAX = 8,       /* regions that wait for one another */
    TURNS_PER_SKEW = 16, /* so that the last of them is in time */
};

static void put(struct gs_expiries *expiries, uint32_t place, struct gs_due due) {
    expiries->heap[place] = due;
    due.cell->expiry = place + 1;
}

/* Puts `due` into the heap, where the place is free. */
static void settle(struct gs_expiries *expiries, uint32_t place, struct gs_due due) {
    for (; place > 0 && due.ms < expiries->heap[(place - 1) / 2].ms; place = (place - 1) / 2) {
        put(expiries, place, expiries->heap[(place - 1) / 2]);
    }
    for (uint32_t child = 2 * place + 1; child < expiries->count; child = 2 * place + 1) {
        if (child + 1 < expiries->count && expiries->heap[child + 1].ms < expiries->heap[child].ms) {
            child++;
        }
        if (expiries->heap[child].ms >= due.ms) {
            break;
        }
        put(expiries, place, expiries->heap[child]);
        place = child;
    }
    put(expiries, place, due);
}

void gs_expiry_forget(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiries *expiries = &core->expiries;
    if (cell->expiry == 0) {
        return;
    }
    uint32_t place = cell->expiry - 1;
    struct gs_due last = expiries->heap[--expiries->count];
    cell->expiry = 0;
    if (last.cell != cell) {
        settle(expiries, place, last);
    }
}

/* When the aggregate ends. A moment that nothing else is left of has no business to stay. */
static bool find_end(const struct gs_cell *cell, struct gs_expiry *ret_expiry) {
    bool has = gs_aggregate_expiry(cell->aggregate, ret_expiry);
    if (has && ret_expiry->is_left && gs_hlc_ms(cell->updated) < ret_expiry->at_ms) {
        ret_expiry->at_ms = gs_hlc_ms(cell->updated);
    }
    return has;
}

uint64_t gs_expiry_at(const struct gs_cell *cell) {
    struct gs_expiry expiry;
    return find_end(cell, &expiry) ? expiry.at_ms : 0;
}

int gs_expiry_follow(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiry expiry;
    if (find_end(cell, &expiry)) {
        return gs_expiry_put(core, cell, expiry.at_ms);
    }
    gs_expiry_forget(core, cell);
    return 0;
}

int gs_expiry_put(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms) {
    struct gs_expiries *expiries = &core->expiries;
    if (cell->expiry == 0) {
        if (gs_array_reserve((void **)&expiries->heap, &expiries->capacity, expiries->count, sizeof *expiries->heap) !=
            0) {
            return GS_ENOMEM;
        }
        cell->expiry = ++expiries->count;
    }
    settle(expiries, cell->expiry - 1, (struct gs_due){.ms = at_ms, .cell = cell});
    return 0;
}

void gs_expiry_start(struct gs_core *core) {
    core->expiries.not_before_mono_ms = core->mono_ms + START_MS;
}

/* How long we leave it to others: the region that set the moment does not wait, the rest take turns by their keys. */
static uint64_t patience(const struct gs_core *core, const gs_origin *by) {
    const struct gs_origin_state *setter = gs_registry_find(core, by);
    const gs_public_key *own = &core->config.keys.public_key;
    if (setter != NULL && memcmp(&setter->key, own, sizeof *own) == 0) {
        return 0;
    }
    uint64_t turns = 1;
    for (uint32_t i = 0; i < core->config.trust->count && turns < TURNS_MAX; i++) {
        const struct gs_trust_entry *entry = &core->config.trust->entries[i];
        bool waits = entry->revoked || (setter != NULL && memcmp(&setter->key, &entry->key, sizeof *own) == 0);
        turns += !waits && memcmp(&entry->key, own, sizeof *own) < 0 ? 1 : 0;
    }
    uint64_t turn_ms = core->config.max_skew_ms / TURNS_PER_SKEW;
    return turns * (turn_ms < GS_EXPIRY_TURN_MS ? turn_ms : GS_EXPIRY_TURN_MS);
}

/* What one event cannot take away goes in parts, the fields first: as long as something is left, so is the moment. 0 or
 * a failure of the core. */
static int delete_parts(struct gs_core *core, const struct gs_cell *cell, const struct gs_write *whole) {
    struct gs_arena arena = {0};
    struct gs_buffer names = {0};
    struct gs_reader reader;
    gs_aggregate_names(cell->aggregate, &(struct gs_path){0}, &names);
    gs_reader_init(&reader, names.bytes, names.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t count = names.failed == 0 ? gs_read_array(&reader, UINT32_MAX) : 0;
    struct gs_slice *paths = gs_arena_alloc(&arena, (count + (size_t)1) * sizeof *paths);
    struct gs_op *ops = gs_arena_alloc(&arena, (count + (size_t)1) * sizeof *ops);
    int error = names.failed != 0 || paths == NULL || ops == NULL ? GS_ENOMEM : 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        paths[i] = gs_read_str(&reader, SIZE_MAX);
        ops[i] = (struct gs_op){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = &paths[i]}, .leaves_rights = true};
    }
    const struct gs_write_change fields = {.aggregate_type = gs_cell_type(cell),
                                           .aggregate_id = gs_cell_id(cell),
                                           .kind = GS_WRITE_BACK,
                                           .ops = ops,
                                           .op_count = count};
    struct gs_write parts = *whole;
    parts.changes = &fields;
    error = error != 0 ? error : gs_write_parts(core, &parts, true);
    gs_buffer_close(&names);
    gs_arena_close(&arena);
    return error == GS_EBUSY || error == GS_ETOOBIG ? 0 : error;
}

/* 0, GS_EBUSY, GS_EINVAL, or a failure of the core. */
static int delete_cell(struct gs_core *core, const struct gs_cell *cell) {
    static const char type[] = "gs.expired";
    const struct gs_write_change change = {.aggregate_type = gs_cell_type(cell),
                                           .aggregate_id = gs_cell_id(cell),
                                           .kind = GS_WRITE_DELETE,
                                           .leaves_pool = true};
    const struct gs_write write = {
        .event_type = gs_slice_make(type, sizeof type - 1), .internal = true, .change_count = 1, .changes = &change};
    int error = gs_write_own(core, &write);
    if (error == GS_EBUSY) {
        int failed = delete_parts(core, cell, &write);
        error = failed != 0 ? failed : error;
    }
    return error;
}

/* Those at the top of the heap whose states are not in memory. */
static int ask_for_due(struct gs_core *core) {
    const struct gs_expiries *expiries = &core->expiries;
    int error = 0;
    for (uint32_t i = 0; error == 0 && core->stats.cold > 0 && i < expiries->count && i < 2 * PER_TICK; i++) {
        error = expiries->heap[i].ms <= core->now_ms ? gs_cold_ask(core, expiries->heap[i].cell) : 0;
    }
    return error;
}

int gs_expiry_tick(struct gs_core *core) {
    struct gs_expiries *expiries = &core->expiries;
    if (expiries->count == 0 || expiries->heap[0].ms > core->now_ms || core->mono_ms < expiries->not_before_mono_ms) {
        return 0;
    }
    if (core->self == NULL || core->waiting_for_peers || core->store_away || core->closings.self_ended ||
        core->retired || core->must_reload || core->halted || core->bootstrap.active || gs_clocks_are_off(core)) {
        expiries->not_before_mono_ms = core->mono_ms + (core->waiting_for_peers ? START_MS : BUSY_MS);
        return 0;
    }
    if (ask_for_due(core) != 0) {
        return GS_ENOMEM;
    }
    for (int i = 0; i < PER_TICK && expiries->count > 0 && expiries->heap[0].ms <= core->now_ms; i++) {
        struct gs_cell *cell = expiries->heap[0].cell;
        if (cell->aggregate == NULL) { /* it is on its way; one that cannot be read holds nobody up */
            uint64_t later_ms = core->now_ms + (cell->unreadable ? REFUSED_MS : LOADING_MS);
            settle(expiries, 0, (struct gs_due){.ms = later_ms, .cell = cell});
            continue;
        }
        struct gs_expiry expiry;
        bool has = find_end(cell, &expiry);
        if (!gs_home_is_here(core, gs_cell_type(cell), gs_cell_id(cell))) { /* its home does, wherever that goes */
            settle(expiries, 0, (struct gs_due){.ms = core->now_ms + ELSEWHERE_MS, .cell = cell});
            continue;
        }
        bool alone = gs_home_step_of(core, gs_cell_type(cell)) == GS_HOME_OWNED; /* nobody else will */
        uint64_t turn_ms = has ? expiry.at_ms + (alone ? 0 : patience(core, &expiry.by)) : UINT64_MAX;
        int error = turn_ms <= core->now_ms ? delete_cell(core, cell) : 0;
        if (error == GS_EBUSY) {
            expiries->not_before_mono_ms = core->mono_ms + RETRY_MS;
            return 0;
        }
        if (error != 0 && error != GS_EINVAL) {
            return error;
        }
        if (cell->expiry == 1 && expiries->heap[0].ms <= core->now_ms) { /* it is there as before */
            turn_ms = turn_ms > core->now_ms ? turn_ms : core->now_ms + REFUSED_MS;
            settle(expiries, 0, (struct gs_due){.ms = turn_ms, .cell = cell});
        }
    }
    return 0;
}

uint64_t gs_expiry_deadline(const struct gs_core *core) {
    const struct gs_expiries *expiries = &core->expiries;
    if (expiries->count == 0) {
        return UINT64_MAX;
    }
    uint64_t due = expiries->heap[0].ms;
    uint64_t next = core->mono_ms + (due > core->now_ms ? due - core->now_ms : 0);
    return next > expiries->not_before_mono_ms ? next : expiries->not_before_mono_ms;
}

void gs_expiry_close(struct gs_core *core) {
    free(core->expiries.heap);
    core->expiries = (struct gs_expiries){0};
}
