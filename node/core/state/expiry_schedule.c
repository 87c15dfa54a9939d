/* When aggregates expire, and which of them are hidden. A cell that has an expiry time is in one of three heaps, so
 * that deletions that lag behind do not delay the hiding of other aggregates. */
#include "node/base/assertion.h"
#include "node/core/cold/cold.h"
#include "node/core/exchange/update.h"
#include "node/core/home/home.h"
#include "node/core/index/indexes.h"
#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/core/state/expiry.h"
#include "node/core/state/private.h"
#include "node/model/internal_types.h"

#include <globalstate/expiry.h>
#include <globalstate/heap.h>

#include <stdlib.h>
#include <string.h>

bool gs_expiry_has_passed(const struct gs_core *core, uint64_t at_ms) {
    return at_ms <= gs_removal_time_ms(core) && !core->mode.recovering;
}

static struct gs_expiry_heap *heap_of(struct gs_core *core, const struct gs_cell *cell) {
    return cell->awaits_acks ? &core->expiries->acks.waiting
           : cell->expired   ? &core->expiries->overdue
                             : &core->expiries->upcoming;
}

static void put(struct gs_expiry_heap *heap, uint32_t place, struct gs_due due) {
    heap->items[place] = due;
    due.cell->expiry = place + 1;
}

static bool precedes(const struct gs_expiry_heap *heap, const struct gs_due *left, const struct gs_due *right) {
    (void)heap;
    return left->ms < right->ms;
}

GS_HEAP_DEFINE(struct gs_expiry_heap, struct gs_due, items, precedes, put)

void gs_expiry_unschedule(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiry_heap *heap = heap_of(core, cell);
    if (cell->expiry == 0) {
        return;
    }
    uint32_t place = cell->expiry - 1;
    struct gs_due last = heap->items[--heap->count];
    cell->expiry = 0;
    cell->awaits_acks = false;
    if (last.cell != cell) {
        heap_replace(heap, heap->count, place, last);
    }
}

static void enqueue(struct gs_core *core, struct gs_cell *cell, bool awaits_acks, uint64_t key) {
    if (cell->awaits_acks != awaits_acks) {
        gs_expiry_unschedule(core, cell);
        cell->awaits_acks = awaits_acks;
    }
    struct gs_expiry_heap *heap = heap_of(core, cell);
    if (cell->expiry == 0) {
        gs_array_reserve((void **)&heap->items, &heap->capacity, heap->count, sizeof *heap->items);
        cell->expiry = ++heap->count;
    }
    heap_replace(heap, heap->count, cell->expiry - 1, (struct gs_due){.ms = key, .cell = cell});
}

void gs_expiry_put(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms) {
    enqueue(core, cell, false, at_ms);
}

static int add_events(struct gs_vector *vector, const struct gs_cell *cell) {
    GS_ASSERT(cell->aggregate != NULL);
    const struct gs_context *context = gs_aggregate_context(cell->aggregate);
    int error = 0;
    for (uint32_t i = 0; i < context->count && error == 0; i++) {
        const gs_origin *origin = &context->entries[i].origin;
        const struct gs_head head = {.origin = *origin, .seq = gs_context_seq(context, origin)};
        error = gs_vector_raise(vector, &head);
    }
    return error;
}

int gs_expiry_await_acks(struct gs_core *core, struct gs_cell *cell, const struct gs_expiry *expiry) {
    GS_ASSERT(cell->expired);
    struct gs_expiry_acks *acks = &core->expiries->acks;
    if (gs_vector_seq(&acks->foreign, &expiry->set.origin) > 0 &&
        gs_home_step_of(core, gs_cell_type(cell)) != GS_HOME_OWNED) {
        enqueue(core, cell, true, UINT64_MAX);
        return 0;
    }
    const int error = add_events(&acks->next, cell);
    if (error == 0) {
        enqueue(core, cell, true, acks->ended + 2);
    }
    return error;
}

void gs_expiry_release(struct gs_core *core, uint32_t limit) {
    struct gs_expiry_acks *acks = &core->expiries->acks;
    while (acks->waiting.count > 0 && acks->waiting.items[0].ms <= acks->ended) {
        const struct gs_due first = acks->waiting.items[0];
        if (limit-- == 0) {
            acks->refresh_mono_ms = core->mono_ms;
            break;
        }
        /* A state in memory precedes a backlog, which would otherwise checkpoint, evict and load it once more. */
        gs_expiry_put(core, first.cell, first.cell->aggregate != NULL ? 1 : gs_removal_time_ms(core));
    }
}

uint32_t gs_expiry_waiting_count(const struct gs_core *core) {
    return core->expiries->acks.waiting.count;
}

bool gs_expiry_renews(const struct gs_delta *delta) {
    bool any = false;
    for (const struct gs_change *it = delta->changes; it < delta->changes + delta->count && !any; it++) {
        any = it->kind == GS_OP_SET && it->path.depth == 1 && gs_slice_is(it->path.names[0], GS_EXPIRY_NAME) &&
              !gs_change_marks_deletion(it);
    }
    return any;
}

bool gs_expiry_find(const struct gs_cell *cell, struct gs_expiry *ret_expiry) {
    if (!gs_aggregate_expiry(cell->aggregate, ret_expiry)) {
        return false;
    }
    if (ret_expiry->is_left && gs_hlc_ms(cell->updated) < ret_expiry->at_ms) {
        ret_expiry->at_ms = gs_hlc_ms(cell->updated);
    }
    ret_expiry->at_ms += ret_expiry->at_ms == 0 ? 1 : 0; /* 0 stands for "never" in marks and views */
    return true;
}

uint64_t gs_expiry_at(const struct gs_cell *cell) {
    struct gs_expiry expiry;
    return !gs_expiry_find(cell, &expiry) ? 0 : expiry.is_announced ? 1 : expiry.at_ms;
}

uint64_t gs_expiry_upcoming_ms(const struct gs_core *core, const struct gs_cell *cell) {
    return cell->expiry != 0 && !cell->expired ? core->expiries->upcoming.items[cell->expiry - 1].ms : 0;
}

/* Leaves the cell in neither heap if the mark changes. */
static void mark(struct gs_core *core, struct gs_cell *cell, bool expired) {
    if (cell->expired != expired) {
        gs_expiry_unschedule(core, cell);
        gs_cell_drop_view(core, cell);
        cell->expired = expired;
        core->expiries->hidden = expired ? core->expiries->hidden + 1 : core->expiries->hidden - 1;
    }
}

static void note_hidden(struct gs_core *core, const struct gs_cell *cell, uint64_t at_ms) {
    if (cell->expired && at_ms > core->expiries->hidden_until_ms) {
        core->expiries->hidden_until_ms = at_ms;
    }
}

static void schedule(struct gs_core *core, struct gs_cell *cell, uint64_t at_ms) {
    note_hidden(core, cell, at_ms);
    gs_expiry_put(core, cell, at_ms);
}

int gs_expiry_follow(struct gs_core *core, struct gs_cell *cell) {
    struct gs_expiry expiry = {0};
    const uint64_t at_ms = gs_expiry_find(cell, &expiry) ? expiry.at_ms : 0;
    struct gs_expiry_acks *acks = &core->expiries->acks;
    acks->have_homes_changed |= gs_slice_is(gs_cell_type(cell), GS_HOMES_TYPE);
    if (gs_slice_is(gs_cell_type(cell), GS_ORIGIN_TYPE) && add_events(&acks->handovers, cell) != 0) {
        return GS_ENOMEM;
    }
    cell->announced = expiry.is_announced;
    if (expiry.is_announced) {
        mark(core, cell, true);
        return gs_expiry_await_acks(core, cell, &expiry);
    }
    bool passed = at_ms != 0 && gs_expiry_has_passed(core, at_ms);
    if (cell->expired) {
        mark(core, cell, at_ms != 0 ? passed : gs_aggregate_has_only_rights(cell->aggregate));
    }
    if (at_ms != 0) {
        schedule(core, cell, at_ms);
        return 0;
    }
    gs_expiry_unschedule(core, cell);
    return 0;
}

/* A list that lacks the aggregate is answered once the event that set the time is stored. */
static void relist(struct gs_core *core, struct gs_cell *cell) {
    gs_cell_relist(core, cell);
    gs_indexes_touch(core, cell->last_group);
    core->cells.unlisted_group =
        cell->last_group > core->cells.unlisted_group ? cell->last_group : core->cells.unlisted_group;
}

int gs_expiry_review(struct gs_core *core, struct gs_cell *cell) {
    if (!cell->expired || cell->announced) {
        return 0;
    }
    /* A load must not begin a wait again, because the state may be evicted during each one. */
    struct gs_expiry expiry;
    if (cell->expiry != 0 && gs_expiry_find(cell, &expiry) && !expiry.is_announced &&
        gs_expiry_has_passed(core, expiry.at_ms)) {
        note_hidden(core, cell, expiry.at_ms);
        return 0;
    }
    int error = gs_expiry_follow(core, cell);
    if (error == 0 && !cell->expired) {
        relist(core, cell);
    }
    return error;
}

void gs_expiry_check(struct gs_core *core, struct gs_cell *cell) {
    if (cell == NULL || cell->expiry == 0 || cell->expired) {
        return;
    }
    uint64_t at_ms = core->expiries->upcoming.items[cell->expiry - 1].ms;
    if (!gs_expiry_has_passed(core, at_ms)) {
        return;
    }
    mark(core, cell, true);
    schedule(core, cell, at_ms);
    relist(core, cell);
}

void gs_expiry_hide_rights(struct gs_core *core, struct gs_cell *cell) {
    if (cell->expired || cell->expiry != 0 ||
        (cell->aggregate != NULL && !gs_aggregate_has_only_rights(cell->aggregate))) {
        return;
    }
    mark(core, cell, true);
    relist(core, cell);
}

/* The clock was set back, or is found to be wrong. An aggregate that is not in memory is reviewed when it is loaded. */
static int review_all(struct gs_core *core) {
    const struct gs_expiry_heap *overdue = &core->expiries->overdue;
    uint32_t count = overdue->count;
    struct gs_due *items = malloc(count * sizeof *items); /* a review reorders the heap */
    memcpy(items, overdue->items, count * sizeof *items);
    core->expiries->hidden_until_ms = 0;
    int error = 0;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        struct gs_cell *cell = items[i].cell;
        if (cell->aggregate != NULL) {
            error = gs_expiry_review(core, cell);
        } else {
            gs_cold_ask(core, cell);
        }
    }
    free(items);
    return error;
}

static bool is_first_due(const struct gs_core *core) {
    const struct gs_expiry_heap *upcoming = &core->expiries->upcoming;
    return upcoming->count > 0 && gs_expiry_has_passed(core, upcoming->items[0].ms);
}

int gs_expiry_advance(struct gs_core *core, uint32_t limit) {
    const struct gs_expiries *expiries = core->expiries;
    bool went_back = expiries->overdue.count > 0 && expiries->hidden_until_ms != 0 &&
                     !gs_expiry_has_passed(core, expiries->hidden_until_ms);
    int error = went_back ? review_all(core) : 0;
    for (uint32_t i = 0; i < limit && error == 0 && is_first_due(core); i++) {
        gs_expiry_check(core, expiries->upcoming.items[0].cell);
    }
    return error;
}

bool gs_expiry_any(const struct gs_core *core) {
    return core->expiries->hidden > 0 || is_first_due(core);
}
