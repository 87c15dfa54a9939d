#include "node/service/subscriptions/expiries.h"

#include "node/history/expiry_outcome.h"
#include "node/model/event_types.h"
#include "node/model/render/event_changes.h"

#include <string.h>

static bool is_of_selected_region(const struct gs_queue *queue, const struct gs_event_cursor *cursor) {
    const char *writer = gs_past_region(&queue->past, &cursor->record->head.origin);
    const struct gs_slice here = gs_slice_make(queue->region, strlen(queue->region));
    return writer[0] == '\0' || gs_queue_settings_deliver(&queue->settings, here, writer);
}

static bool wants_report(const struct gs_queue *queue, const struct gs_event *deletion) {
    struct gs_event report = *deletion;
    report.event_type = gs_slice_make(GS_EXPIRED_EVENT_TYPE, strlen(GS_EXPIRED_EVENT_TYPE));
    return gs_event_type_has(deletion->event_type, GS_EVENTS_SILENT) &&
           gs_queue_settings_want(&queue->settings, &report);
}

/* An error counts as a correction, because delivery is at least once. */
bool gs_queue_examines_deletion(const struct gs_queue *queue, const struct gs_event_cursor *cursor) {
    bool corrects = false;
    return wants_report(queue, cursor->event) && (gs_expiry_corrects_copy(cursor, &corrects) != 0 || corrects);
}

/* Damage among the aggregate's other events must not block the subscription. */
static int ignore_damage(const struct gs_queue *queue, int error) {
    if (error == GS_ECORRUPT) {
        gs_history_pool_note_damage(gs_gateway_history(queue->gateway));
    }
    return error == GS_ECORRUPT ? 0 : error;
}

int gs_queue_drop_void(struct gs_queue *queue, struct gs_work_item *item, bool *ret_is_dropped) {
    bool is_void = false;
    int error = queue->expiries.is_current ? 0 : gs_queue_begin_read(queue); /* a renewal may not be indexed yet */
    queue->expiries.is_current = true;
    error = error != 0 ? error : gs_queue_seek(queue, item->position, item->event);
    error = error != 0 ? error : ignore_damage(queue, gs_expiry_is_void(&queue->cursor, &is_void));
    if (is_void) {
        gs_work_remove(&queue->work, item);
        queue->expiries.has_dropped = true;
    }
    *ret_is_dropped = is_void;
    return error;
}

/* The worker may have received that event before it became void. It then recognizes the id. */
static int reinstate(struct gs_queue *queue, struct gs_choice *choice) {
    const struct gs_event_cursor *cursor = &queue->cursor;
    int error = gs_expiry_seek_reinstated(&queue->cursor);
    if (error != 0 || !is_of_selected_region(queue, cursor) ||
        gs_work_find(&queue->work, &cursor->record->head.origin, cursor->event->seq) != NULL) {
        return error == GS_ENOTFOUND ? 0 : ignore_damage(queue, error);
    }
    struct gs_work_item item = {.origin = cursor->record->head.origin, .seq = cursor->event->seq};
    error = gs_queue_describe(queue, &item);
    if (error != 0) {
        gs_work_item_close(&item);
        return error;
    }
    gs_work_add(&queue->work, &item);
    gs_choice_offer_added(choice, &queue->work, item.position, item.event);
    return 0;
}

int gs_queue_screen(struct gs_queue *queue, struct gs_choice *choice, bool *ret_is_dropped) {
    const struct gs_event *event = queue->cursor.event;
    const gs_origin origin = queue->cursor.record->head.origin;
    const uint64_t seq = event->seq;
    *ret_is_dropped = false;
    if (!gs_event_type_has(event->event_type, GS_EVENTS_SILENT)) {
        return gs_event_announces_expiry(event)
                   ? gs_queue_drop_void(queue, gs_work_find(&queue->work, &origin, seq), ret_is_dropped)
                   : 0;
    }
    *ret_is_dropped = !is_of_selected_region(queue, &queue->cursor) ||
                      (queue->settings.event_type_count > 0 && !gs_queue_settings_want(&queue->settings, event));
    if (*ret_is_dropped) {
        gs_work_remove(&queue->work, gs_work_find(&queue->work, &origin, seq));
    }
    return gs_queue_examines_deletion(queue, &queue->cursor) ? reinstate(queue, choice) : 0;
}
