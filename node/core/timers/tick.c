/* Decides when timers are attempted. A tick works for one time slice, and the queues take turns, so neither a burst of
 * timers nor many failing ones delay requests or starve each other. */
#include "node/base/time_slice.h"
#include "node/core/actions/call.h"
#include "node/core/home/home.h"
#include "node/core/peers/removal_time.h"
#include "node/core/replica.h"
#include "node/core/timers/attempt.h"
#include "node/core/timers/private.h"
#include "node/core/timers/tickets.h"
#include "node/core/waits/waits.h"
#include "node/core/write/writers.h"

#include <stdlib.h>

enum {
    BUSY_MS = 250, /* the retry delay while this node accepts no writes */
    POLL_MS = 50,  /* the retry delay of an attempt that waits for a load, or for room in the next commit */
    COUNT_MS = 1000
};

static uint64_t least(uint64_t left, uint64_t right) {
    return left < right ? left : right;
}

static bool may_write(const struct gs_core *core) {
    return core->config.scripts != NULL && gs_writer_may(core, GS_WRITER_TIMERS) && !gs_waits_are_shut(core);
}

/* Returns the monotonic time at which the first timer of a queue can start. */
static uint64_t start_mono_ms(const struct gs_core *core, uint32_t kind) {
    const struct gs_timers *timers = core->timers;
    const uint64_t due_ms = gs_timer_queue_due_ms(&timers->queues[kind]);
    if (due_ms == UINT64_MAX || (timers->attempts != NULL && timers->unused == NULL) ||
        (kind == GS_TIMERS_RETRYING && timers->waiting >= GS_TIMER_WAITING_MAX)) {
        return UINT64_MAX;
    }
    if (kind != GS_TIMERS_UPCOMING) {
        return due_ms;
    }
    const uint64_t now_ms = gs_removal_time_ms(core);
    if (due_ms <= now_ms) {
        return core->mono_ms;
    }
    return core->mono_ms + (gs_removal_time_is_paused(core) ? BUSY_MS : due_ms - now_ms);
}

static struct gs_timer_entry *find_due(const struct gs_core *core) {
    struct gs_timers *timers = core->timers;
    for (int i = 0; i < GS_TIMER_QUEUES; i++) {
        const uint32_t kind = timers->next_queue;
        timers->next_queue = (kind + 1) % GS_TIMER_QUEUES;
        if (start_mono_ms(core, kind) <= core->mono_ms) {
            void *entry = (char *)timers->queues[kind].slots[0].place - offsetof(struct gs_timer_entry, place);
            return entry;
        }
    }
    return NULL;
}

/* Appends an attempt to the list. No timer is due while all attempts are in use. */
static void add_attempt(struct gs_core *core, struct gs_timer_entry *entry, struct gs_timer_attempt **link) {
    struct gs_timers *timers = core->timers;
    if (timers->attempts == NULL) {
        timers->unused = timers->attempts = calloc(GS_TIMER_ATTEMPTS_MAX, sizeof *timers->attempts);
        for (int i = 1; i < GS_TIMER_ATTEMPTS_MAX; i++) {
            timers->attempts[i - 1].next = &timers->attempts[i];
        }
    }
    struct gs_timer_attempt *attempt = timers->unused;
    gs_timer_ticket_take(core, entry);
    timers->unused = attempt->next;
    *attempt = (struct gs_timer_attempt){.entry = entry};
    gs_timer_queue_remove(&entry->place);
    *link = entry->attempt = attempt;
}

/* Continues the attempts from the oldest on, and then starts new ones. */
static int advance(struct gs_core *core, struct gs_update *update) {
    struct gs_timers *timers = core->timers;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    struct gs_timer_attempt **link = &timers->oldest;
    bool has_called = false;
    int error = 0;
    timers->advance_mono_ms = 0;
    for (int visits = 0; error == 0 && visits < 4 * GS_TIMER_ATTEMPTS_MAX; visits++) {
        struct gs_timer_entry *due = *link == NULL ? find_due(core) : NULL;
        if (due != NULL) {
            add_attempt(core, due, link);
        }
        struct gs_timer_attempt *attempt = *link;
        if (attempt == NULL) {
            break;
        }
        if (attempt->entry != NULL && attempt->command_count == 0) {
            /* One call always starts, so that the calls of clients cannot starve timers. */
            if (!gs_time_slice_continues(&slice) || (has_called && gs_calls_are_paused(core))) {
                timers->advance_mono_ms = core->mono_ms;
                break;
            }
            error = gs_timer_attempt_advance(core, attempt, update);
            has_called = has_called || attempt->command_count > 0;
            slice.skips = attempt->command_count > 0 ? 0 : slice.skips; /* any call can take milliseconds */
        }
        if (attempt->entry == NULL && attempt->command_count == 0) {
            gs_timer_attempt_close(attempt);
            *link = attempt->next;
            attempt->next = timers->unused;
            timers->unused = attempt;
            continue;
        }
        if (attempt->command_count == 0 && timers->advance_mono_ms == 0) {
            timers->advance_mono_ms = core->mono_ms + POLL_MS;
        }
        link = &attempt->next;
    }
    return error;
}

static uint64_t count_overdue(const struct gs_core *core) {
    const struct gs_timers *timers = core->timers;
    const uint64_t now_ms = gs_removal_time_ms(core);
    const uint64_t before_ms = now_ms - least(now_ms, GS_TIMER_OVERDUE_MS);
    uint64_t count = gs_timer_queue_count_due(&timers->queues[GS_TIMERS_UPCOMING], before_ms);
    for (int kind = GS_TIMERS_UPCOMING + 1; kind < GS_TIMER_QUEUES; kind++) {
        for (uint32_t i = 0; i < timers->queues[kind].count; i++) {
            count += timers->queues[kind].slots[i].since_ms < before_ms ? 1 : 0;
        }
    }
    for (const struct gs_timer_attempt *attempt = timers->oldest; attempt != NULL; attempt = attempt->next) {
        count += attempt->entry != NULL && gs_timer_entry_since_ms(attempt->entry) < before_ms ? 1 : 0;
    }
    return count;
}

static bool is_idle(const struct gs_core *core) {
    return core->stats.timers == 0 && core->stats.timers_overdue == 0 && core->timers->oldest == NULL;
}

int gs_timers_tick(struct gs_core *core, struct gs_update *update) {
    struct gs_timers *timers = core->timers;
    if (is_idle(core)) {
        return 0;
    }
    if (core->mono_ms >= timers->count_mono_ms) {
        timers->count_mono_ms = core->mono_ms + COUNT_MS;
        core->stats.timers_overdue = count_overdue(core);
    }
    if (!may_write(core)) {
        timers->resume_mono_ms = core->mono_ms + BUSY_MS;
        return 0;
    }
    timers->resume_mono_ms = 0;
    if (timers->review_mono_ms != 0 && core->mono_ms >= timers->review_mono_ms) {
        timers->review_mono_ms = 0;
        gs_timer_queue_expedite(&timers->queues[GS_TIMERS_RETRYING]);
        gs_timer_queue_expedite(&timers->queues[GS_TIMERS_ELSEWHERE]);
    }
    return advance(core, update);
}

void gs_timers_set_off(struct gs_core *core, bool is_off) {
    core->timers->is_off = is_off;
}

uint64_t gs_timers_deadline(const struct gs_core *core) {
    const struct gs_timers *timers = core->timers;
    if (is_idle(core)) {
        return UINT64_MAX;
    }
    uint64_t next = timers->count_mono_ms; /* this periodic tick also notices that the wall clock was set */
    next = timers->advance_mono_ms != 0 ? least(next, timers->advance_mono_ms) : next;
    next = timers->review_mono_ms != 0 ? least(next, timers->review_mono_ms) : next;
    for (uint32_t kind = 0; kind < GS_TIMER_QUEUES; kind++) {
        next = least(next, start_mono_ms(core, kind));
    }
    return next > timers->resume_mono_ms ? next : timers->resume_mono_ms;
}

void gs_timers_close(struct gs_core *core) {
    for (struct gs_timer_attempt *attempt = core->timers->oldest; attempt != NULL; attempt = attempt->next) {
        gs_timer_attempt_close(attempt);
    }
    free(core->timers->attempts);
    gs_buffer_close(&core->timers->crashes);
    gs_timers_close_schedule(core->timers);
    *core->timers = (struct gs_timers){0};
}
