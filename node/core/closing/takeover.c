/* Moves the homes and rights that closed origins hold to their heir, with one event for each aggregate that has any.
 *
 * No request of this node depends on the walk, because a write takes over what it needs (node/core/drain/actor.c). The
 * walk is urgent only for rights that must be discarded. For all others, it changes the holder that documents name.
 *
 * Every region must load the aggregate to apply an event of the walk, so the walk pauses for each event's estimated
 * cost. Once these costs reach QUICK_COST_MS, it skips all that is not urgent. A second pass then visits the rest,
 * SLOWDOWN times more slowly.
 *
 * An origin walks after it has closed another one, and again if a region gives rights to an origin from which it
 * inherits. A start repeats the walk unless the note GS_NOTE_TAKEOVER, [origin, seq], covers all closings of the node's
 * origin. A lost note costs a walk. An outdated one leaves rights where they are until a write needs them. */
#include "node/core/closing/closing.h"

#include "node/base/time_slice.h"
#include "node/core/closing/private.h"
#include "node/core/cold/cold.h"
#include "node/core/cold/eviction.h"
#include "node/core/drain/drain.h"
#include "node/core/exchange/update.h"
#include "node/core/origins/registry.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/timers/timers.h"
#include "node/core/waits/waits.h"
#include "node/core/write/spend.h"
#include "node/core/write/write.h"

#include <globalstate/rights.h>

enum {
    AHEAD_MAX = 256,       /* states that are loaded for the walk at once, … */
    BUCKETS_AHEAD = 65536, /* … if there are as many among so many names */
    BUCKETS_PER_TICK = 16384,
    PAUSE_MS_MAX = 64, /* a tick ends when its events have earned this pause */
    MS_PER_EVENT = 2,
    /* The first event of a new origin makes every region load, unpack and pack the whole aggregate. */
    BYTES_PER_MS = 2048,
    MS_PER_EVENT_MAX = 100,
    QUICK_COST_MS = 20000,
    LOAD_SLOWDOWN = 4, /* for a state that the second pass loads, but that needs no event */
    SLOWDOWN = 64
};

struct taking {
    struct gs_core *core;
    struct gs_arena arena;
    struct gs_op *ops;
    uint32_t count;
};

static void add_op(struct taking *taking, const struct gs_path *path, struct gs_op kind, int64_t amount) {
    struct gs_op *op = &taking->ops[taking->count++];
    *op = kind;
    op->value = gs_spend_encode_amount(&taking->arena, amount);
    gs_path_copy(path, &taking->arena, &op->path);
}

static int look_at_counter(void *context, const struct gs_rights *rights) {
    struct taking *taking = context;
    const gs_origin *self = &taking->core->origins.self->origin;
    for (uint32_t i = 0; i < rights->count; i++) {
        const struct gs_rights_holder *holder = &rights->holders[i];
        if (holder->rights <= 0 || !gs_closing_inherits(taking->core, &holder->origin, self)) {
            continue;
        }
        if (gs_drain_is_lent(taking->core, &holder->origin)) {
            taking->core->closings->takeover.has_skipped = true;
            continue;
        }
        if (taking->ops == NULL) {
            taking->ops = gs_arena_alloc(&taking->arena, GS_OPS_PER_EVENT_MAX * sizeof *taking->ops);
        }
        if (taking->count + 1 > GS_OPS_PER_EVENT_MAX) {
            taking->core->closings->takeover.is_due = true; /* the rest another time */
            return 0;
        }
        const struct gs_op takeover = {.kind = GS_OP_TAKEOVER, .target = holder->origin, .has_target = true};
        add_op(taking, &rights->path, takeover, holder->rights);
    }
    return 0;
}

static int take_from(struct gs_core *core, const struct gs_cell *cell) {
    struct taking taking = {.core = core};
    gs_aggregate_visit_rights(cell->aggregate, look_at_counter, &taking);
    int error = 0;
    if (taking.count > 0) {
        error = gs_write_own_ops(core, "gs.rights.takeover", (struct gs_slice){0}, gs_cell_type(cell), gs_cell_id(cell),
                                 taking.ops, taking.count);
    }
    gs_arena_close(&taking.arena);
    return error;
}

static int is_dropped(void *context, const struct gs_rights *rights) {
    (void)context;
    return rights->is_unset ? 1 : 0;
}

/* True if the cell is left for the second pass. */
static bool is_deferred(const struct gs_takeover *takeover, const struct gs_cell *cell) {
    if (takeover->is_slow || takeover->cost_ms < QUICK_COST_MS) {
        return false;
    }
    return cell->aggregate != NULL ? gs_aggregate_visit_rights(cell->aggregate, is_dropped, NULL) == 0
                                   : !cell->leaves_rights;
}

static bool is_to_come(const struct gs_takeover *takeover, const struct gs_cell *cell) {
    return cell->aggregate == NULL && cell->has_rights && !cell->unreadable && !is_deferred(takeover, cell);
}

/* Loads the next states that may hold rights. They stay in a full cache until their visit, so the walk asks only for as
 * many as it normally visits in half of GS_COLD_STAY_MS. While they need no event, it asks for more each time. */
static void ask_ahead(struct gs_core *core) {
    gs_cold_await_rights(core, true);
    const struct gs_takeover *takeover = &core->closings->takeover;
    const uint32_t ahead = takeover->ahead > 0 && !takeover->is_slow ? takeover->ahead : 1;
    core->closings->takeover.ahead = 2 * ahead < AHEAD_MAX ? 2 * ahead : AHEAD_MAX;
    size_t end = core->closings->takeover.bucket + BUCKETS_AHEAD;
    end = end < core->cells.table.bucket_count ? end : core->cells.table.bucket_count;
    for (size_t i = core->closings->takeover.bucket, asked = 0; i < end && asked < ahead; i++) {
        for (struct gs_table_entry *it = gs_table_bucket(&core->cells.table, i); it != NULL; it = it->next) {
            if (is_to_come(takeover, (struct gs_cell *)it)) {
                gs_cold_ask_in_background(core, (struct gs_cell *)it);
                asked++;
            }
        }
    }
}

static uint64_t pause_after_event(const struct gs_cell *cell) {
    const uint64_t ms = MS_PER_EVENT + gs_aggregate_bytes(cell->aggregate) / BYTES_PER_MS;
    return ms < MS_PER_EVENT_MAX ? ms : MS_PER_EVENT_MAX;
}

/* Looks into the next bucket, and adds the pauses for its events and loads to `pause_ms`. `ret_waits`: something
 * of it has to be loaded first. */
static int look(struct gs_core *core, uint64_t *pause_ms, bool *ret_waits) {
    struct gs_takeover *takeover = &core->closings->takeover;
    size_t names = core->cells.table.count;
    uint64_t loads_ms = 0;
    struct gs_table_entry *it = gs_table_bucket(&core->cells.table, takeover->bucket);
    for (; it != NULL && names == core->cells.table.count; it = it->next) {
        struct gs_cell *cell = (struct gs_cell *)it;
        if (is_deferred(takeover, cell)) {
            continue;
        }
        if (is_to_come(takeover, cell)) {
            *ret_waits = true;
            if (!cell->asked) {
                ask_ahead(core);
            }
            return 0;
        }
        const uint64_t version = cell->version;
        int error = cell->aggregate != NULL ? take_from(core, cell) : 0;
        if (cell->version != version) {
            *pause_ms += pause_after_event(cell) * (takeover->is_slow ? SLOWDOWN : 1);
            takeover->cost_ms += pause_after_event(cell);
            takeover->ahead = (uint32_t)(GS_COLD_STAY_MS / 2 / pause_after_event(cell));
        } else if (cell->is_passing && cell->has_rights) {
            loads_ms += pause_after_event(cell);
        }
        if (error == GS_ENOMEM) {
            return error;
        }
        takeover->is_due = takeover->is_due || error == GS_EBUSY;
        takeover->has_skipped = takeover->has_skipped || error != 0 || (cell->aggregate == NULL && cell->has_rights);
    }
    takeover->cost_ms += loads_ms;
    *pause_ms += takeover->is_slow ? LOAD_SLOWDOWN * loads_ms : 0;
    takeover->bucket +=
        names == core->cells.table.count ? 1 : 0; /* else what is written there has made a new one: again */
    return 0;
}

/* The last event of this node's origin, including those that are not sealed yet. */
static uint64_t find_own_seq(const struct gs_core *core) {
    return gs_vector_seq(&core->origins.applied, &core->origins.self->origin) + core->log.writer.count;
}

/* An origin inherits only through closings of its own, so those of other origins need no walk here. */
static bool has_new_closing(const struct gs_core *core) {
    const struct gs_closings *closings = core->closings;
    const gs_origin *self = &core->origins.self->origin;
    const bool has_walked =
        gs_origin_equal(&closings->takeover.by, self) && closings->takeover.seq <= find_own_seq(core);
    for (uint32_t i = 0; i < closings->closed_count; i++) {
        const struct gs_closed *closed = &closings->closed[i];
        if (gs_origin_equal(&closed->by, self) && (!has_walked || closed->seq > closings->takeover.seq)) {
            return true;
        }
    }
    return false;
}

/* The event of a closing also wakes the timers, but that is too early if its batch waits for a slow commit. */
void gs_takeover_review(struct gs_core *core) {
    struct gs_takeover *takeover = &core->closings->takeover;
    if (takeover->reviewed_count != core->closings->closed_count && gs_closing_are_own_stored(core)) {
        takeover->reviewed_count = core->closings->closed_count;
        takeover->is_due = takeover->is_due || has_new_closing(core);
        if (takeover->is_due && takeover->is_slow) { /* urgent work must not wait for the end of the second pass */
            takeover->is_walking = takeover->is_slow = false;
        }
        gs_timers_request_review(core);
        gs_waits_wake(core);
        gs_cells_invalidate_views(core); /* state documents name their homes */
    }
}

void gs_takeover_recover(struct gs_core *core, struct gs_slice bytes) {
    struct gs_takeover noted = {.is_noted = true};
    struct gs_reader reader;
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    gs_read_array_exact(&reader, 2);
    gs_read_bin_exact(&reader, noted.by.bytes, GS_ORIGIN_SIZE);
    noted.seq = gs_read_uint(&reader);
    if (gs_reader_finish(&reader) == 0) {
        core->closings->takeover = noted;
    }
}

/* True if the walk has left nothing, and its events are stored. All members must also have applied the closings,
 * because until then they may still give rights to the closed origins. */
static bool is_finished(const struct gs_core *core) {
    const struct gs_closings *closings = core->closings;
    const gs_origin *self = &core->origins.self->origin;
    bool finished = gs_origin_equal(&closings->takeover.by, self) && !closings->takeover.has_skipped &&
                    closings->takeover.seq <= gs_vector_seq(&core->log.stored, self);
    for (uint32_t i = 0; finished && i < closings->closed_count; i++) {
        const struct gs_origin_state *of = gs_registry_find(core, &closings->closed[i].of);
        finished = !gs_origin_equal(&closings->closed[i].by, self) || (of != NULL && of->folded);
    }
    return finished;
}

static void set_noted(struct gs_takeover *takeover, bool is_noted, struct gs_update *update) {
    struct gs_buffer note = {0};
    if (takeover->is_noted == is_noted) {
        return;
    }
    takeover->is_noted = is_noted;
    if (is_noted) {
        gs_write_array(&note, 2);
        gs_write_bin(&note, takeover->by.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(&note, takeover->seq);
    }
    gs_update_note(update, GS_NOTE_TAKEOVER, &note);
}

/* If another walk is due, its first pass precedes the second one, and does only urgent work. */
static void end_pass(struct gs_takeover *takeover) {
    const bool has_deferred = !takeover->is_slow && takeover->cost_ms >= QUICK_COST_MS;
    takeover->is_walking = takeover->is_slow = has_deferred && !takeover->is_due;
    takeover->cost_ms = has_deferred ? takeover->cost_ms : 0;
    takeover->bucket = 0;
}

static int walk(struct gs_core *core) {
    struct gs_takeover *takeover = &core->closings->takeover;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    uint64_t pause_ms = 0;
    bool waits = false;
    int error = 0;
    if (!takeover->is_walking) {
        takeover->bucket = 0;
        takeover->is_due = takeover->has_skipped = false;
    }
    for (int i = 0; error == 0 && !waits && pause_ms < PAUSE_MS_MAX && i < BUCKETS_PER_TICK &&
                    takeover->bucket < core->cells.table.bucket_count && gs_time_slice_continues(&slice);
         i++) {
        error = look(core, &pause_ms, &waits);
    }
    takeover->resume_mono_ms = core->mono_ms + pause_ms;
    takeover->is_walking = takeover->bucket < core->cells.table.bucket_count;
    if (!takeover->is_walking) {
        end_pass(takeover);
    }
    if (takeover->is_slow && !waits) {
        gs_cold_await_rights(core, false);
    }
    takeover->by = core->origins.self->origin;
    takeover->seq = find_own_seq(core);
    return error;
}

int gs_takeover_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_takeover *takeover = &core->closings->takeover;
    if (!takeover->is_walking || gs_drain_is_on(core)) {
        gs_cold_await_rights(core, false);
    }
    if (!takeover->is_due && !takeover->is_walking) {
        if (!takeover->is_noted && is_finished(core)) {
            set_noted(takeover, true, update);
        }
        return 0;
    }
    /* The events that take over must follow the batch with the closing, which has then been reviewed. */
    const bool may_walk =
        gs_closing_are_own_stored(core) && !gs_drain_is_on(core) && core->mono_ms >= takeover->resume_mono_ms;
    set_noted(takeover, false, update);
    return may_walk ? walk(core) : 0;
}
