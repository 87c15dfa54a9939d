#include "node/service/subscriptions/losses.h"

/* Retention has removed none of the subscription's events after this position. */
static int find_floor(struct gs_queue *queue) {
    struct gs_base base = {0};
    int error = queue->past.reader->methods->base(queue->past.reader, &base);
    queue->floor = queue->settings.type_count == 0 ? base.position : 0;
    for (uint32_t i = 0; i < queue->settings.type_count; i++) {
        uint64_t floor = gs_base_floor(&base, queue->settings.types[i]);
        queue->floor = floor > queue->floor ? floor : queue->floor;
    }
    gs_base_close(&base);
    return error;
}

/* Looks up an event's position and time by its id. Returns GS_ENOTFOUND if it was removed. */
static int locate(struct gs_queue *queue, struct gs_work_item *item) {
    int error = gs_queue_describe(queue, item);
    gs_work_item_close(item);
    return error;
}

static int collect_waiting(struct gs_queue *queue) {
    struct gs_work *work = &queue->work;
    uint32_t kept = 0;
    int error = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        struct gs_work_item *item = &work->items[i];
        struct gs_work_item named = {.origin = item->origin, .seq = item->seq};
        int found = error == 0 && item->lease == 0 && item->position <= queue->floor ? locate(queue, &named) : 0;
        if (found == GS_ENOTFOUND) {
            gs_work_item_close(item);
            queue->reach.gone++;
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
        struct gs_work_item item = {.origin = parked->origin,
                                    .seq = parked->seq,
                                    .position = parked->position,
                                    .written_ms = parked->written_ms};
        int error = item.position <= queue->floor ? locate(queue, &item) : 0;
        if (error == GS_ENOTFOUND) {
            queue->reach.gone += gs_work_unpark(work, &item.origin, item.seq) ? 1 : 0;
            continue;
        }
        if (error != 0) {
            return error;
        }
        parked->position = item.position;
        parked->written_ms = item.written_ms;
        if (queue->parked_since_ms == 0 || item.written_ms < queue->parked_since_ms) {
            queue->parked_since_ms = item.written_ms;
        }
    }
    return 0;
}

int gs_losses_collect(struct gs_queue *queue) {
    int error = find_floor(queue);
    error = error != 0 ? error : collect_waiting(queue);
    return error != 0 ? error : collect_parked(queue);
}

int gs_losses_store(struct gs_queue *queue) {
    struct gs_problem problem = {0};
    bool is_stale = queue->stored_position <= queue->floor && queue->reach.position > queue->stored_position;
    is_stale = is_stale || queue->stores_foreign;
    return queue->ours && is_stale ? gs_queue_store(queue, GS_QUEUE_PLACE, (struct gs_slice){0}, &problem) : 0;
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
