/* Derives the schedule from the aggregates. Every region schedules every timer, so a home can move at no cost. */
#include "node/base/action_type.h"
#include "node/core/closing/closing.h"
#include "node/core/home/home.h"
#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/show/erased_subjects.h"
#include "node/core/timers/attempt.h"
#include "node/core/timers/private.h"
#include "node/core/timers/tickets.h"
#include "node/model/actor.h"

#include <globalstate/expiry.h>
#include <globalstate/timers.h>

#include <stdlib.h>
#include <string.h>

enum { REVIEW_MS = 100 /* combines the reviews for a series of changes */ };

static struct gs_slice make_name(const struct gs_cell *cell, struct gs_slice key, uint8_t *ret_name) {
    const size_t length = cell->entry.key.length;
    memcpy(ret_name, cell->name, length);
    ret_name[length] = '/';
    if (key.length > 0) {
        memcpy(ret_name + length + 1, key.bytes, key.length);
    }
    return gs_slice_make(ret_name, length + 1 + key.length);
}

static struct gs_timer_entry *of_cell(struct gs_table_entry *found, const struct gs_cell *cell) {
    struct gs_timer_entry *entry = (struct gs_timer_entry *)found;
    return entry != NULL && entry->cell == cell ? entry : NULL;
}

/* Returns the aggregate's first entry whose key is not less than `key`, or NULL. */
static struct gs_timer_entry *seek(const struct gs_core *core, const struct gs_cell *cell, struct gs_slice key,
                                   struct gs_order_place *ret_place) {
    uint8_t name[GS_TIMER_NAME_MAX];
    return of_cell(gs_order_from(&core->timers->entries, make_name(cell, key, name), ret_place), cell);
}

static struct gs_timer_entry *first_of(const struct gs_core *core, const struct gs_cell *cell,
                                       struct gs_order_place *ret_place) {
    return cell->may_have_timers ? seek(core, cell, (struct gs_slice){0}, ret_place) : NULL;
}

static struct gs_timer_entry *next_of(const struct gs_core *core, const struct gs_cell *cell,
                                      struct gs_order_place *place) {
    return of_cell(gs_order_next(&core->timers->entries, place), cell);
}

bool gs_timer_is_erased(const struct gs_core *core, const struct gs_cell *cell, const struct gs_timer *timer) {
    const gs_hlc cutoff = gs_is_player_id(timer->player) ? gs_core_erasure_cutoff(core, timer->player) : 0;
    return cutoff != 0 && gs_aggregate_timer_clock(cell->aggregate, timer->key) <= cutoff;
}

bool gs_timers_await_deployment(const struct gs_core *core, const struct gs_cell *cell, uint64_t at_ms) {
    struct gs_order_place place;
    const struct gs_timer_entry *entry = first_of(core, cell, &place);
    while (entry != NULL && (entry->at_ms > at_ms || entry->failure == NULL || !entry->failure->awaits_deployment)) {
        entry = next_of(core, cell, &place);
    }
    return entry != NULL;
}

static void queue_at_once(struct gs_core *core, struct gs_timer_entry *entry) {
    const struct gs_timer_slot slot = {core->mono_ms + GS_TIMER_DELAY_MIN_MS, entry->due_ms, &entry->place};
    gs_timer_ticket_take(core, entry);
    gs_timer_queue_put(&core->timers->queues[GS_TIMERS_IMMEDIATE], slot);
}

static void add_entry(struct gs_core *core, struct gs_cell *cell, const struct gs_timer *timer, uint32_t count,
                      uint64_t not_before_ms) {
    struct gs_timer_entry *entry = calloc(1, sizeof *entry + cell->entry.key.length + 1 + timer->key.length);
    entry->entry.key = make_name(cell, timer->key, entry->name);
    entry->cell = cell;
    entry->at_ms = timer->at_ms;
    const bool is_delayed = not_before_ms > 0 && timer->at_ms <= not_before_ms;
    if (timer->at_ms == core->timers->successor.at_ms && timer->at_ms > 0) {
        not_before_ms = core->timers->successor.not_before_ms;
        entry->parts = core->timers->successor.parts;
    }
    entry->due_ms = timer->at_ms > not_before_ms ? timer->at_ms : not_before_ms;
    entry->player = gs_timer_hash_player(timer->player);
    entry->may_be_erased = gs_timer_is_erased(core, cell, timer);
    entry->count = count;
    gs_order_insert(&core->timers->entries, &entry->entry);
    cell->may_have_timers = true;
    core->stats.timers += count;
    if (is_delayed || entry->may_be_erased) {
        queue_at_once(core, entry);
        return;
    }
    gs_timer_queue_put(&core->timers->queues[GS_TIMERS_UPCOMING],
                       (struct gs_timer_slot){entry->at_ms, entry->due_ms, &entry->place});
}

static void remove_entry(struct gs_core *core, struct gs_timer_entry *entry) {
    if (entry->attempt != NULL) {
        entry->attempt->entry = NULL;
    }
    gs_timer_ticket_drop(core, entry);
    gs_timer_queue_remove(&entry->place);
    gs_order_remove(&core->timers->entries, entry->entry.key);
    core->stats.timers -= entry->count;
    free(entry->failure);
    free(entry);
}

struct rebuilding {
    struct gs_core *core;
    struct gs_cell *cell;
    uint64_t not_before_ms;
};

static int add_timer(void *context, const struct gs_timer *timer) {
    const struct rebuilding *rebuilding = context;
    if (gs_id_valid(timer->key)) {
        add_entry(rebuilding->core, rebuilding->cell, timer, 1, rebuilding->not_before_ms);
    }
    return 0;
}

static void rebuild(struct gs_core *core, struct gs_cell *cell, uint64_t not_before_ms) {
    struct gs_order_place place;
    for (struct gs_timer_entry *entry = first_of(core, cell, &place); entry != NULL;
         entry = first_of(core, cell, &place)) {
        remove_entry(core, entry);
    }
    cell->may_have_timers = false;
    if (!gs_aggregate_is_visible(cell->aggregate)) {
        return; /* a revival schedules the timers again */
    }
    gs_aggregate_visit_timers(cell->aggregate, add_timer, &(struct rebuilding){core, cell, not_before_ms});
}

static void follow_key(struct gs_core *core, struct gs_cell *cell, struct gs_slice key) {
    struct gs_order_place place;
    struct gs_timer timer;
    if (!gs_id_valid(key)) {
        return;
    }
    struct gs_timer_entry *entry = seek(core, cell, key, &place);
    if (entry != NULL && gs_slice_compare(gs_timer_entry_key(entry), key) == 0) {
        remove_entry(core, entry);
    }
    if (gs_aggregate_timer(cell->aggregate, key, &timer)) {
        add_entry(core, cell, &timer, 1, gs_removal_time_ms(core));
    }
}

void gs_timers_request_review(struct gs_core *core) {
    if (core->timers->review_mono_ms == 0) {
        core->timers->review_mono_ms = core->mono_ms + REVIEW_MS;
    }
}

/* Timers that are in no queue have an attempt, which checks for an erasure before each run. */
static void follow_erasure(struct gs_core *core, struct gs_slice player) {
    const uint32_t hash = gs_timer_hash_player(player);
    struct gs_order_place place;
    for (struct gs_table_entry *found = gs_order_from(&core->timers->entries, gs_slice_make("", 0), &place);
         found != NULL; found = gs_order_next(&core->timers->entries, &place)) {
        struct gs_timer_entry *entry = (struct gs_timer_entry *)found;
        if (entry->player == hash && entry->attempt == NULL) {
            entry->may_be_erased = true;
            queue_at_once(core, entry);
        }
    }
}

/* Makes postponed timers due if the change of an internal aggregate may let them fire. */
static void wake(struct gs_core *core, const struct gs_cell *changed) {
    static const char *const types[] = {GS_ORIGIN_TYPE, GS_MEMBER_TYPE, GS_HOMES_TYPE, GS_SCHEMA_TYPE, GS_ACTION_TYPE};
    struct gs_timers *timers = core->timers;
    struct gs_timer_queue *elsewhere = &timers->queues[GS_TIMERS_ELSEWHERE];
    struct gs_slice type;
    for (size_t i = 0; i < sizeof types / sizeof types[0] && timers->review_mono_ms == 0; i++) {
        timers->review_mono_ms = gs_slice_is(gs_cell_type(changed), types[i]) ? core->mono_ms + REVIEW_MS : 0;
    }
    const struct gs_cell *cell = elsewhere->count > 0 && gs_home_names(gs_cell_type(changed), &type)
                                     ? gs_cell_find(core, type, gs_cell_id(changed))
                                     : NULL;
    struct gs_order_place place;
    struct gs_timer_entry *entry = cell != NULL ? first_of(core, cell, &place) : NULL;
    for (; entry != NULL; entry = next_of(core, cell, &place)) {
        if (entry->place.queue == elsewhere) {
            gs_timer_queue_hasten(&entry->place);
        }
    }
}

/* True if the change may remove timers without naming them. */
static bool clears_timers(const struct gs_change *change) {
    return change->kind == GS_OP_UNSET &&
           (change->path.depth == 0 || (change->path.depth == 1 && gs_slice_is(change->path.names[0], GS_EXPIRY_NAME) &&
                                        change->cleared_count > 0 && change->cleared[0].type == GS_TYPE_MAP));
}

void gs_timers_follow(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta) {
    if (core->stats.timers > 0 && memcmp(cell->name, "gs.", 3) == 0) {
        wake(core, cell);
        /* A snapshot can bring many erasures, each of which would scan the schedule. */
        const bool erases = delta != NULL && gs_slice_is(gs_cell_type(cell), GS_ERASED_SUBJECT_TYPE);
        if (erases) {
            follow_erasure(core, gs_cell_id(cell));
        }
    }
    const bool had_timers = cell->may_have_timers;
    bool rebuilds =
        delta == NULL || !cell->listed || (cell->may_have_timers && !gs_aggregate_is_visible(cell->aggregate));
    for (uint32_t i = 0; !rebuilds && i < delta->count; i++) {
        const struct gs_change *change = &delta->changes[i];
        rebuilds = cell->may_have_timers && clears_timers(change);
        if (gs_path_is_timer(&change->path)) {
            follow_key(core, cell, change->path.names[1]);
        }
    }
    if (rebuilds) {
        rebuild(core, cell, delta != NULL ? gs_removal_time_ms(core) : 0);
    }
    if ((had_timers || cell->may_have_timers) && delta != NULL && !core->mode.recovering) {
        core->timers->changed_group = core->log.open.number;
    }
}

void gs_timers_loaded(struct gs_core *core, struct gs_cell *cell) {
    struct gs_order_place place;
    if (core->timers->oldest != NULL) {
        core->timers->advance_mono_ms = core->mono_ms;
    }
    const struct gs_timer_entry *entry = first_of(core, cell, &place);
    if (entry != NULL && gs_timer_entry_key(entry).length == 0) {
        rebuild(core, cell, 0);
    }
}

void gs_timers_mark(const struct gs_core *core, const struct gs_cell *cell, struct gs_keep_marks *marks) {
    struct gs_order_place place;
    for (const struct gs_timer_entry *entry = first_of(core, cell, &place); entry != NULL;
         entry = next_of(core, cell, &place)) {
        marks->timer_ms = marks->timer_count == 0 || entry->at_ms < marks->timer_ms ? entry->at_ms : marks->timer_ms;
        marks->timer_count += entry->count;
    }
}

void gs_timers_restore(struct gs_core *core, struct gs_cell *cell, const struct gs_keep_marks *marks) {
    if (marks->timer_count > 0) {
        add_entry(core, cell, &(struct gs_timer){.at_ms = marks->timer_ms}, marks->timer_count, 0);
    }
}

uint32_t gs_timers_waiting_count(const struct gs_core *core) {
    return core->timers->waiting;
}

void gs_timers_close_schedule(struct gs_timers *timers) {
    struct gs_order_place place;
    struct gs_table_entry *next = gs_order_from(&timers->entries, gs_slice_make("", 0), &place);
    while (next != NULL) {
        struct gs_timer_entry *entry = (struct gs_timer_entry *)next;
        next = gs_order_next(&timers->entries, &place);
        free(entry->failure);
        free(entry->ticket);
        free(entry);
    }
    gs_order_close(&timers->tickets);
    free(timers->urgent.slots);
    gs_order_close(&timers->entries);
    for (int i = 0; i < GS_TIMER_QUEUES; i++) {
        free(timers->queues[i].slots);
    }
}
