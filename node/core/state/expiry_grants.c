#include "node/core/state/expiry_grants.h"

#include "node/core/index/where.h"
#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/write/write.h"

#include <globalstate/rights.h>

enum { KEEPER_MS = 10000 };

struct gs_late_grant {
    struct gs_path path;
    int64_t amount; /* until it is measured: the pool before the delta */
};

struct counter {
    const struct gs_path *path;
    int64_t pool;
    bool is_present; /* it exists, and is not unset */
};

static int copy_counter(void *context, const struct gs_rights *rights) {
    struct counter *counter = context;
    if (rights->path.depth == counter->path->depth) {
        counter->pool = rights->pool;
        counter->is_present = !rights->is_unset;
    }
    return 0;
}

static int find_counter(const struct gs_cell *cell, const struct gs_path *path, struct counter *ret_counter) {
    *ret_counter = (struct counter){.path = path};
    return gs_aggregate_visit_rights_below(cell->aggregate, path, copy_counter, ret_counter);
}

static bool is_measuring(const struct gs_late_grants *grants, const struct gs_path *path) {
    for (uint32_t i = grants->measured; i < grants->count; i++) {
        if (gs_index_is_path(&grants->items[i].path, path)) {
            return true;
        }
    }
    return false;
}

static int add(struct gs_late_grants *grants, const struct gs_path *path, int64_t amount) {
    struct gs_late_grant grant = {.amount = amount};
    if (gs_path_copy(path, &grants->arena, &grant.path) != 0 ||
        gs_arena_grow(&grants->arena, &grants->items, grants->count, &grants->capacity, 4, sizeof grant) != 0) {
        return GS_ENOMEM;
    }
    grants->items[grants->count++] = grant;
    grants->until_mono_ms = 0;
    return 0;
}

static int add_pool(void *grants, const struct gs_rights *rights) {
    return rights->pool > 0 ? add(grants, &rights->path, rights->pool) : 0;
}

int gs_late_grants_add_pools(struct gs_late_grants *grants, const struct gs_cell *cell) {
    const int error = gs_aggregate_visit_rights(cell->aggregate, add_pool, grants);
    grants->measured = grants->count;
    return error;
}

int gs_late_grants_before(struct gs_late_grants *grants, const struct gs_cell *cell, const struct gs_delta *delta) {
    for (uint32_t i = 0; i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        struct counter counter;
        if (change->kind != GS_OP_GRANT_ONCE || is_measuring(grants, &change->path)) {
            continue;
        }
        if (find_counter(cell, &change->path, &counter) != 0 || add(grants, &change->path, counter.pool) != 0) {
            return GS_ENOMEM;
        }
    }
    return 0;
}

int gs_late_grants_after(struct gs_late_grants *grants, const struct gs_cell *cell) {
    for (; grants->measured < grants->count; grants->measured++) {
        struct gs_late_grant *grant = &grants->items[grants->measured];
        struct counter counter;
        if (find_counter(cell, &grant->path, &counter) != 0) {
            return GS_ENOMEM;
        }
        grant->amount = counter.pool - grant->amount;
    }
    return 0;
}

/* 0, GS_EBUSY, or a failure of the core. A counter that is unset is spent as a whole (node/core/write/spend.h). */
static int spend(struct gs_core *core, const struct gs_cell *cell, const struct gs_late_grant *grant) {
    static const char type[] = "gs.rights.spent";
    struct counter counter;
    int error = find_counter(cell, &grant->path, &counter);
    if (error != 0 || !counter.is_present || grant->amount <= 0) {
        return error;
    }
    struct gs_buffer number = {0};
    gs_write_int(&number, -grant->amount);
    const struct gs_op op = {
        .kind = GS_OP_INCREMENT, .path = grant->path, .value = gs_slice_make(number.bytes, number.length)};
    const struct gs_write_change change = {.aggregate_type = gs_cell_type(cell),
                                           .aggregate_id = gs_cell_id(cell),
                                           .kind = GS_WRITE_BACK,
                                           .ops = &op,
                                           .op_count = 1};
    const struct gs_write write = {
        .event_type = gs_slice_make(type, sizeof type - 1), .internal = true, .change_count = 1, .changes = &change};
    error = number.failed != 0 ? GS_ENOMEM : gs_write_own(core, &write);
    gs_buffer_close(&number);
    return error == GS_EINVAL ? 0 : error;
}

int gs_late_grants_spend(struct gs_core *core, struct gs_late_grants *grants, const struct gs_cell *cell) {
    if (grants->count > 0 && !gs_keeper_is_self(core, gs_cell_type(cell), gs_cell_id(cell))) {
        struct gs_keeper keeper;
        gs_keeper_find(core, gs_cell_type(cell), gs_cell_id(cell), &keeper);
        if (!keeper.draws || grants->until_mono_ms == 0) {
            grants->until_mono_ms = core->mono_ms + KEEPER_MS;
        } else if (core->mono_ms >= grants->until_mono_ms) {
            gs_late_grants_clear(grants);
        }
        return 0;
    }
    while (grants->count > 0) {
        int error = spend(core, cell, &grants->items[grants->count - 1]);
        if (error != 0) {
            return error;
        }
        grants->measured = --grants->count;
    }
    return 0;
}

/* A holder that only discards its own share does not draw, and unsets the counter afterward. */
void gs_late_grants_note_spent(struct gs_late_grants *grants, const struct gs_delta *delta, bool is_late) {
    for (const struct gs_change *it = delta->changes; it < delta->changes + delta->count; it++) {
        const bool follows_draw = it > delta->changes && it[-1].kind == GS_OP_DRAW;
        const bool spends = it->kind == GS_OP_INCREMENT_BC && it->by > INT64_MIN && (follows_draw || delta->count == 1);
        int64_t left = is_late && it->kind == GS_OP_DRAW ? it->by : !is_late && spends ? -it->by : 0;
        for (uint32_t i = grants->count; left > 0 && i-- > 0;) {
            struct gs_late_grant *grant = &grants->items[i];
            if (grant->amount > 0 && gs_index_is_path(&grant->path, &it->path)) {
                const int64_t part = grant->amount < left ? grant->amount : left;
                grant->amount -= part;
                left -= part;
            }
        }
    }
    while (grants->count > 0 && grants->items[grants->count - 1].amount <= 0) {
        grants->measured = --grants->count;
    }
}

void gs_late_grants_clear(struct gs_late_grants *grants) {
    gs_arena_close(&grants->arena);
    *grants = (struct gs_late_grants){0};
}
