#include "node/service/history/feed.h"

#include "node/model/actor.h"

#include "node/model/internal_types.h"
#include "node/model/ownership.h"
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

/* Only an aggregate's own shard accepts its id as a filter, so that feed includes the events that it shares with
 * another successor. */
static bool is_of_this_shard(const struct gs_feed *feed, const struct gs_event *event) {
    return gs_event_is_owned(feed->look->past.shard, event) ||
           (feed->id.length > 0 && !gs_type_is_internal(feed->type));
}

static bool is_wanted(const struct gs_feed *feed) {
    const struct gs_event *event = &feed->record.events[feed->place.event];
    return (feed->actor.length == 0 || gs_actor_has_name(event->actor, feed->actor)) &&
           (feed->subject.length == 0 || gs_actor_owns_event(event->actor, event->detached, feed->subject)) &&
           (feed->known == NULL || gs_causal_token_seq(feed->known, &feed->record.head.origin) < event->seq) &&
           is_of_this_shard(feed, event);
}

static bool covers(const void *context, struct gs_slice type, struct gs_slice id) {
    const struct gs_feed *feed = context;
    return (feed->type.length == 0 || gs_slice_compare(feed->type, type) == 0) &&
           (feed->id.length == 0 || gs_slice_compare(feed->id, id) == 0) &&
           gs_principal_covers(feed->request->principal, type, id);
}

static void pass_event(struct gs_feed *feed) {
    if (feed->cut != NULL) {
        gs_causal_token_raise(feed->cut, &feed->record.head.origin, feed->record.events[feed->place.event].seq);
    }
    feed->place.event++;
}

/* Events of the record at the place; moves it. */
static int show_record(struct gs_feed *feed, struct gs_fault *fault) {
    const struct gs_past_filter filter = {.covers = covers, .context = feed};
    int error = gs_past_record_load(&feed->look->past, feed->place.position, &feed->record, &fault->problem);
    if (error == GS_ENOTFOUND && feed->skips_gone) {
        fault->problem.code = 0;
        feed->place = (struct gs_feed_place){.position = feed->place.position + 1};
        return 0;
    }
    while (error == 0 && feed->place.event < feed->record.head.count && feed->shown < feed->limit &&
           feed->out->length <= GS_LOOK_BODY_MAX) {
        bool shown = false;
        if (!is_wanted(feed)) {
            pass_event(feed);
            continue;
        }
        error = gs_past_event_write(&feed->look->past, &feed->record, (uint32_t)feed->place.event, NULL, &filter,
                                    feed->out, &shown);
        feed->shown += shown ? 1 : 0;
        pass_event(feed);
        if (shown && feed->after_event != NULL) {
            feed->after_event(feed->context);
        }
    }
    if (error == 0 && feed->place.event >= feed->record.head.count) {
        feed->place = (struct gs_feed_place){.position = feed->place.position + 1};
    }
    return error;
}

int gs_feed_write(struct gs_feed *feed, uint64_t last, struct gs_fault *fault) {
    int error = 0;
    uint32_t records = 0;
    while (error == 0 && feed->place.position <= last && feed->shown < feed->limit && records++ < RECORDS_MAX &&
           feed->out->length <= GS_LOOK_BODY_MAX) {
        error = show_record(feed, fault);
    }
    return error;
}

void gs_feed_close(struct gs_feed *feed) {
    gs_past_record_close(&feed->record);
}
