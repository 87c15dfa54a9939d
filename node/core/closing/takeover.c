/* Rights of bounded counters that closed origins hold pass to their heir: an event of the heir for each aggregate that
 * has any. All that a closed origin ever wrote is here; what others give it later is noticed, and taken over as well.
 *
 * To look for rights is to walk all aggregates: when an origin was closed, at a start after that, and when somebody has
 * given rights to a closed origin, also during a walk. It takes some at a time, and waits for states that are not in
 * memory.
 *
 * If the heir inherits on demand, no request depends on the walk. It is then throttled, because other regions must
 * apply its events before any later transfer of a home or of rights. */
#include "node/base/time_slice.h"
#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/cold/cold.h"
#include "node/core/drain/drain.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/waits.h"
#include "node/core/write/write.h"

#include <globalstate/rights.h>

#include <string.h>

enum {
    AHEAD = 256,           /* states that are loaded for the walk at once, … */
    BUCKETS_AHEAD = 65536, /* … if there are as many among so many names */
    BUCKETS_PER_TICK = 16384,
    THROTTLED_EVENTS_PER_TICK = 32,
    THROTTLED_MS_PER_EVENT = 2
};

struct taking {
    struct gs_core *core;
    struct gs_arena arena;
    struct gs_op *ops;
    uint32_t count;
};

static int add_op(struct taking *taking, const struct gs_path *path, const struct gs_rights_holder *holder) {
    struct gs_buffer number = {0};
    struct gs_op *op = &taking->ops[taking->count++];
    *op = (struct gs_op){.kind = GS_OP_TAKEOVER, .target = holder->origin, .has_target = true};
    gs_write_int(&number, holder->rights);
    void *value = number.failed == 0 ? gs_arena_copy(&taking->arena, number.bytes, number.length) : NULL;
    op->value = gs_slice_make(value, number.length);
    gs_buffer_close(&number);
    return value != NULL ? gs_path_copy(path, &taking->arena, &op->path) : GS_ENOMEM;
}

static int look_at_counter(void *context, const struct gs_rights *rights) {
    struct taking *taking = context;
    const gs_origin *self = &taking->core->origins.self->origin;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < rights->count; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        if (holder->rights <= 0 || !gs_closing_inherits(taking->core, &holder->origin, self) ||
            gs_drain_is_lent(taking->core, &holder->origin)) {
            continue;
        }
        if (taking->ops == NULL) {
            taking->ops = gs_arena_alloc(&taking->arena, GS_OPS_PER_EVENT_MAX * sizeof *taking->ops);
        }
        if (taking->ops == NULL || taking->count == GS_OPS_PER_EVENT_MAX) {
            taking->core->closings->look_for_rights = true; /* the rest another time */
            return taking->ops == NULL ? GS_ENOMEM : 0;
        }
        error = add_op(taking, &rights->path, holder);
    }
    return error;
}

static int take_from(struct gs_core *core, const struct gs_cell *cell) {
    static const char type[] = "gs.rights.takeover";
    struct taking taking = {.core = core};
    int error = gs_aggregate_visit_rights(cell->aggregate, look_at_counter, &taking);
    if (error == 0 && taking.count > 0) {
        struct gs_write_change change = {.aggregate_type = gs_cell_type(cell),
                                         .aggregate_id = gs_cell_id(cell),
                                         .kind = GS_WRITE_OPS,
                                         .ops = taking.ops,
                                         .op_count = taking.count};
        struct gs_write write = {.event_type = gs_slice_make(type, sizeof type - 1),
                                 .internal = true,
                                 .change_count = 1,
                                 .changes = &change};
        error = gs_write_own(core, &write);
    }
    gs_arena_close(&taking.arena);
    return error;
}

/* The events that take over stand behind the batch with the closing. */
static bool are_closings_stored(const struct gs_core *core) {
    uint64_t stored = gs_vector_seq(&core->log.stored, &core->origins.self->origin);
    for (uint32_t i = 0; i < core->closings->closed_count; i++) {
        const struct gs_closed *closed = &core->closings->closed[i];
        if (gs_origin_equal(&closed->by, &core->origins.self->origin) && closed->seq > stored) {
            return false;
        }
    }
    return true;
}

static bool is_to_come(const struct gs_cell *cell) {
    return cell->aggregate == NULL && cell->has_rights && !cell->unreadable;
}

/* States that the walk comes to soon, if they may hold rights. */
static int ask_ahead(struct gs_core *core) {
    size_t end = core->closings->looked + BUCKETS_AHEAD;
    int error = 0;
    end = end < core->cells.table.bucket_count ? end : core->cells.table.bucket_count;
    for (size_t i = core->closings->looked, asked = 0; error == 0 && i < end && asked < AHEAD; i++) {
        for (struct gs_table_entry *it = gs_table_bucket(&core->cells.table, i); error == 0 && it != NULL;
             it = it->next) {
            if (is_to_come((struct gs_cell *)it)) {
                error = gs_cold_ask(core, (struct gs_cell *)it);
                asked++;
            }
        }
    }
    return error;
}

/* Looks into the next bucket, and adds the events that it writes to `events`. `ret_waits`: something of it has to be
 * loaded first. */
static int look(struct gs_core *core, uint32_t *events, bool *ret_waits) {
    struct gs_closings *closings = core->closings;
    size_t names = core->cells.table.count;
    struct gs_table_entry *it = gs_table_bucket(&core->cells.table, closings->looked);
    for (; it != NULL && names == core->cells.table.count; it = it->next) {
        struct gs_cell *cell = (struct gs_cell *)it;
        if (is_to_come(cell)) {
            *ret_waits = true;
            return ask_ahead(core);
        }
        const uint64_t version = cell->version;
        int error = cell->aggregate != NULL ? take_from(core, cell) : 0;
        *events += cell->version != version ? 1 : 0;
        if (error == GS_ENOMEM) {
            return error;
        }
        closings->look_for_rights = closings->look_for_rights || error == GS_EBUSY;
    }
    closings->looked +=
        names == core->cells.table.count ? 1 : 0; /* else what is written there has made a new one: again */
    return 0;
}

/* The event of a closing also wakes the timers, but that is too early if its batch waits for a slow commit. */
static void announce_inheritance(struct gs_core *core) {
    struct gs_closings *closings = core->closings;
    if (closings->reviewed_count != closings->closed_count && gs_closing_inherits_on_demand(core) &&
        are_closings_stored(core)) {
        closings->reviewed_count = closings->closed_count;
        gs_timers_request_review(core);
        gs_waits_wake(core);
        gs_cells_invalidate_views(core); /* state documents name their homes */
    }
}

int gs_takeover_tick(struct gs_core *core) {
    struct gs_closings *closings = core->closings;
    bool waits = false;
    int error = 0;
    announce_inheritance(core);
    if ((!closings->look_for_rights && !closings->is_looking) || !are_closings_stored(core) || gs_drain_is_on(core) ||
        core->mono_ms < closings->resume_mono_ms) {
        return 0;
    }
    if (!closings->is_looking) {
        closings->looked = 0;
        closings->look_for_rights = false;
        closings->is_looking = true;
    }
    const bool is_throttled = gs_closing_inherits_on_demand(core);
    uint32_t events = 0;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    for (int i = 0; error == 0 && !waits && i < BUCKETS_PER_TICK && closings->looked < core->cells.table.bucket_count &&
                    gs_time_slice_continues(&slice);
         i++) {
        error = look(core, &events, &waits);
        waits = waits || (is_throttled && events >= THROTTLED_EVENTS_PER_TICK);
    }
    closings->resume_mono_ms = is_throttled ? core->mono_ms + (uint64_t)events * THROTTLED_MS_PER_EVENT : 0;
    closings->is_looking = closings->looked < core->cells.table.bucket_count;
    return error;
}
