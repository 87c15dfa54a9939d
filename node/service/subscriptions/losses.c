#include "node/service/subscriptions/losses.h"

#include "node/base/clock.h"
#include "node/history/locate.h"
#include "node/model/truncation.h"

#include <stdio.h>

/* Retention has removed none of the subscription's events after this position. */
static int find_floor(struct gs_queue *queue) {
    struct gs_base base = {0};
    int error = queue->past.reader->methods->base(queue->past.reader, &base);
    queue->floor = gs_locate_floor(&base, queue->settings.types, queue->settings.type_count);
    gs_base_close(&base);
    return error;
}

static int collect_waiting(struct gs_queue *queue) {
    struct gs_work *work = &queue->work;
    uint32_t kept = 0;
    int error = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        struct gs_work_item *item = &work->items[i];
        bool may_be_removed = error == 0 && item->lease == 0 && item->position <= queue->floor;
        int found = may_be_removed ? gs_queue_find(queue, &item->origin, item->seq) : 0;
        if (found == GS_ENOTFOUND) {
            gs_work_item_close(item);
            queue->reach.gap++;
        } else {
            error = error != 0 ? error : found;
            work->items[kept++] = *item;
        }
    }
    work->count = kept;
    return error;
}

static int collect_parked(struct gs_queue *queue) {
    struct gs_work *work = &queue->work;
    queue->parked_since_ms = 0;
    for (uint32_t i = work->parked_count; i-- > 0;) {
        struct gs_parked *parked = &work->parked[i];
        const struct gs_event_name name = {.origin = parked->origin, .seq = parked->seq};
        if (parked->position <= queue->floor) {
            int error = gs_queue_find(queue, &name.origin, name.seq);
            if (error == GS_ENOTFOUND) {
                queue->reach.gap += gs_work_unpark(work, &name.origin, name.seq) ? 1 : 0;
                continue;
            }
            if (error != 0) {
                return error;
            }
            parked->position = queue->cursor.record->position;
            parked->written_ms = gs_hlc_ms(queue->cursor.event->clock);
        }
        if (queue->parked_since_ms == 0 || parked->written_ms < queue->parked_since_ms) {
            queue->parked_since_ms = parked->written_ms;
        }
    }
    return 0;
}

int gs_losses_collect(struct gs_queue *queue) {
    int error = find_floor(queue);
    error = error != 0 ? error : collect_waiting(queue);
    return error != 0 ? error : collect_parked(queue);
}

int gs_losses_collect_all(struct gs_queue *queue) {
    int error = gs_losses_collect(queue);
    while (error == 0 && queue->reach.position <= queue->floor && queue->work.count < GS_WORK_ITEMS_MAX) {
        error = gs_queue_next(queue);
        if (error == 0) {
            gs_queue_meet(queue);
        } else if (error == GS_EBUSY) {
            error = 0;
        }
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

int gs_losses_refuse(const struct gs_queue *queue, struct gs_problem *problem) {
    if (queue->reach.gap == 0) {
        return 0;
    }
    return gs_problem_set(problem, GS_EGONE, "subscription",
                          "the subscription is stopped by a gap: this region lacks events that it may not have "
                          "processed; process them in %s or accept the gap, with globalstate subscription resume",
                          queue->source[0] != '\0' ? queue->source : "another region");
}

int gs_losses_store(struct gs_queue *queue, uint64_t retention_ms) {
    struct gs_problem problem = {0};
    const bool is_old = queue->stored_position <= queue->floor || gs_wall_ms() > queue->stored_ms + retention_ms / 2;
    const bool is_due = queue->is_stale || (is_old && queue->reach.position > queue->stored_position);
    return queue->ours && queue->reach.gap == 0 && is_due
               ? gs_queue_store(queue, GS_QUEUE_PLACE, (struct gs_slice){0}, &problem)
               : 0;
}

void gs_losses_add_holds(const struct gs_queue *queue, struct gs_buffer *holds) {
    const struct gs_work *work = &queue->work;
    uint64_t first = queue->reach.position;
    first = queue->reach.gap == 0 && queue->stored_position < first ? queue->stored_position : first;
    first = work->count > 0 && work->items[0].position < first ? work->items[0].position : first;
    for (uint32_t i = 0; i < work->parked_count; i++) {
        first = work->parked[i].position < first ? work->parked[i].position : first;
    }
    for (uint32_t i = 0; i == 0 || i < queue->settings.type_count; i++) {
        struct gs_truncation_hold hold = {.position = first > 0 ? first - 1 : 0};
        if (queue->settings.type_count > 0) {
            const struct gs_slice type = queue->settings.types[i];
            (void)snprintf(hold.type, sizeof hold.type, "%.*s", (int)type.length, (const char *)type.bytes);
        }
        gs_buffer_append(holds, &hold, sizeof hold);
    }
}

uint64_t gs_losses_retention_ms(const struct gs_queue_settings *settings, const struct gs_retention *retention) {
    uint64_t shortest_ms = GS_RETENTION_FOREVER;
    uint32_t count = retention == NULL ? 0 : settings->type_count > 0 ? settings->type_count : retention->count;
    for (uint32_t i = 0; i < count; i++) {
        uint64_t ms =
            settings->type_count > 0 ? gs_retention_ms(retention, settings->types[i]) : retention->rules[i].ms;
        shortest_ms = ms < shortest_ms ? ms : shortest_ms;
    }
    return shortest_ms;
}
