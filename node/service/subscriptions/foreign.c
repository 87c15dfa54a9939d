#include "node/service/subscriptions/foreign.h"

int gs_queue_is_foreign(struct gs_queue *queue, struct gs_event_name name, bool *ret_is_foreign) {
    *ret_is_foreign = false;
    if (!gs_gateway_is_successor(queue->gateway)) {
        return 0;
    }
    int error = queue->past.reader == NULL ? gs_queue_begin_read(queue) : 0;
    error = error != 0 ? error : gs_queue_find(queue, &name.origin, name.seq);
    *ret_is_foreign = error == 0 && !gs_event_cursor_is_owned(&queue->cursor);
    return error == GS_ENOTFOUND ? 0 : error;
}

static int drop_items(struct gs_queue *queue) {
    struct gs_work *work = &queue->work;
    uint32_t kept = 0;
    int error = 0;
    for (uint32_t i = 0; i < work->count; i++) {
        const struct gs_event_name name = {.origin = work->items[i].origin, .seq = work->items[i].seq};
        bool is_foreign = false;
        error = error != 0 ? error : gs_queue_is_foreign(queue, name, &is_foreign);
        if (is_foreign) {
            gs_work_item_close(&work->items[i]);
            queue->is_stale = true;
        } else {
            work->items[kept++] = work->items[i];
        }
    }
    work->count = kept;
    return error;
}

static int drop_parked(struct gs_queue *queue) {
    struct gs_work *work = &queue->work;
    int error = 0;
    for (uint32_t i = work->parked_count; error == 0 && i > 0; i--) {
        const struct gs_event_name name = {.origin = work->parked[i - 1].origin, .seq = work->parked[i - 1].seq};
        bool is_foreign = false;
        error = gs_queue_is_foreign(queue, name, &is_foreign);
        if (is_foreign) {
            (void)gs_work_unpark(work, &name.origin, name.seq);
            queue->is_stale = true;
        }
    }
    return error;
}

int gs_queue_drop_foreign(struct gs_queue *queue) {
    if (!gs_gateway_is_successor(queue->gateway)) {
        return 0;
    }
    const int error = drop_items(queue);
    return error != 0 ? error : drop_parked(queue);
}
