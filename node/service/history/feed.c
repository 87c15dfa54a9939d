#include "node/service/history/feed.h"

#include "node/model/actor.h"

#include "node/model/internal_types.h"
#include "node/runtime/gateway/cursor.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

enum { RECORDS_MAX = 20000 /* looked through by one request: none of their events may be wanted */ };

bool gs_feed_place_parse(struct gs_slice text, struct gs_feed_place *ret_place) {
    struct gs_slice rest = text;
    struct gs_slice part;
    struct gs_feed_place place;
    bool ok = gs_slice_next(&rest, '.', &part) && gs_digits_parse(part, &place.position) &&
              gs_slice_next(&rest, '.', &part) && gs_digits_parse(part, &place.event) && rest.bytes == NULL &&
              place.position > 0;
    if (ok) {
        *ret_place = place;
    }
    return ok;
}

static bool is_wanted(const void *context, const struct gs_event_cursor *cursor) {
    const struct gs_feed *feed = context;
    const struct gs_event *event = cursor->event;
    const struct gs_past_filter filter = gs_look_filter(feed->request);
    return (feed->actor.length == 0 || gs_actor_has_name(event->actor, feed->actor)) &&
           (feed->subject.length == 0 ||
            gs_actor_owns_event(event->actor, gs_past_filter_detached(&filter, event), feed->subject)) &&
           (feed->known == NULL || gs_causal_token_seq(feed->known, &cursor->record->head.origin) < event->seq);
}

static int pass_event(void *context, const struct gs_event_cursor *cursor) {
    const struct gs_feed *feed = context;
    if (feed->cut != NULL) {
        gs_causal_token_raise(feed->cut, &cursor->record->head.origin, cursor->event->seq,
                              gs_cursor_prefix(&cursor->record->head.hash));
    }
    return 0;
}

/* Only an aggregate's own shard accepts its id as a filter, so that feed includes the events that it shares with
 * another successor. */
int gs_feed_write(struct gs_feed *feed, uint64_t last, struct gs_fault *fault) {
    struct gs_past_filter filter = gs_look_filter(feed->request);
    filter.type = feed->type;
    filter.id = feed->id;
    struct gs_event_cursor *cursor = &feed->cursor;
    struct gs_feed_place *place = &feed->place;
    const bool is_far = last > place->position && last - place->position >= RECORDS_MAX;
    struct gs_event_scan scan = {.last = is_far ? place->position + RECORDS_MAX - 1 : last,
                                 .includes_shared = feed->id.length > 0 && !gs_type_is_internal(feed->type),
                                 .wants = is_wanted,
                                 .skip = pass_event,
                                 .context = feed};
    cursor->past = &feed->look->past;
    cursor->problem = &fault->problem;
    cursor->publishes = true;
    int error = 0;
    while (error == 0 && feed->shown < feed->limit && feed->out->length <= GS_LOOK_BODY_MAX &&
           (error = gs_event_cursor_next(cursor, &scan, &place->position, &place->event)) > 0) {
        bool shown = false;
        error = gs_event_cursor_write(cursor, &filter, feed->out, &shown);
        feed->shown += shown ? 1 : 0;
        (void)pass_event(feed, cursor);
        if (shown && feed->after_event != NULL) {
            feed->after_event(feed->context);
        }
        if (error == 0 && place->event == cursor->record->head.count) {
            *place = (struct gs_feed_place){.position = place->position + 1};
        }
    }
    return error;
}
