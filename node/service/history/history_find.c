/* GET /history searches the events of all aggregates by id, actor, event type, change and time.
 *
 * Results are in the order in which this region applied them, newest first unless ?order=asc. The search index yields
 * the candidate records, and the cursor is the next event to examine. A page also has a limit on records, so an empty
 * page need not be the last. */
#include "node/history/rollback/rollback_plan.h"
#include "node/model/actor.h"
#include "node/service/handlers.h"
#include "node/service/history/feed.h"
#include "node/service/request/query.h"
#include "node/store/finder/finder.h"

#include <globalstate/json_document.h>

#include <inttypes.h>

enum { RECORDS_MAX = 5000 };

struct search {
    struct gs_request *request;
    struct gs_finder *finder;
    struct gs_finder_question question; /* its actor is `actor`, or else `subject` */
    struct gs_slice actor, subject;
    bool back;
    uint32_t limit, shown;
    struct gs_feed_place place; /* the next event to look at; UINT64_MAX: the last of its record */
    bool more;
    struct gs_event_cursor cursor;
    struct gs_buffer *out;
};

static bool is_wanted(const void *context, const struct gs_event_cursor *cursor) {
    const struct search *search = context;
    const struct gs_finder_question *question = &search->question;
    const struct gs_event *event = cursor->event;
    const struct gs_past_filter filter = gs_look_filter(search->request);
    uint64_t ms = gs_hlc_ms(event->clock);
    return ms >= question->from_ms && ms <= question->to_ms &&
           (search->actor.length == 0 || gs_actor_has_name(event->actor, search->actor)) &&
           (search->subject.length == 0 ||
            gs_actor_owns_event(event->actor, gs_past_filter_detached(&filter, event), search->subject)) &&
           (question->event_type.length == 0 || gs_slice_compare(question->event_type, event->event_type) == 0);
}

/* If the page is full, the next page begins at this event. */
static int show_event(struct search *search) {
    struct gs_past_filter filter = gs_look_filter(search->request);
    filter.type = search->question.aggregate_type;
    size_t length = search->out->length;
    bool shown = false;
    int error = gs_event_cursor_write(&search->cursor, &filter, search->out, &shown);
    search->more = shown && (search->shown == search->limit || length > GS_LOOK_BODY_MAX);
    if (search->more) {
        search->out->length = length;
        search->place = (struct gs_feed_place){search->cursor.record->position, search->cursor.number};
    } else {
        search->shown += shown ? 1 : 0;
    }
    return error;
}

static int find_events(struct search *search, struct gs_fault *fault) {
    struct gs_event_scan scan = {.is_descending = search->back, .wants = is_wanted, .context = search};
    struct gs_feed_place *place = &search->place;
    int error = 0;
    for (uint32_t records = 0; error == 0 && !search->more; records++) {
        error = gs_finder_next(search->finder, &search->question, place->position, search->back, &scan.last);
        if (error != 0) {
            return error == GS_ENOTFOUND ? 0 : gs_fault_set(fault, error);
        }
        if (scan.last != place->position) {
            *place = (struct gs_feed_place){.position = scan.last, .event = search->back ? UINT64_MAX : 0};
        }
        search->more = records == RECORDS_MAX;
        while (error == 0 && !search->more &&
               (error = gs_event_cursor_next(&search->cursor, &scan, &place->position, &place->event)) > 0) {
            error = show_event(search);
        }
    }
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static int find_by_id(struct search *search, struct gs_slice id, struct gs_fault *fault) {
    struct gs_event_cursor *cursor = &search->cursor;
    struct gs_rollback_event named;
    if (gs_rollback_event_parse(id, &named) != 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "eventId", "is not the id of an event");
    }
    gs_past_resolve_id(cursor->past, &named.origin, &named.seq);
    int error = gs_event_cursor_find(cursor, &named.origin, named.seq);
    if (error == GS_ENOTFOUND) {
        fault->problem = (struct gs_problem){0};
        return 0;
    }
    if (error == 0 && is_wanted(search, cursor) && gs_event_cursor_is_owned(cursor)) {
        error = show_event(search);
    }
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static void write_cursor(const struct search *search) {
    if (!search->more) {
        gs_json_null(search->out, "next");
    } else if (search->place.event == UINT64_MAX) {
        gs_json_format(search->out, "next", "%" PRIu64, search->place.position);
    } else {
        gs_json_format(search->out, "next", "%" PRIu64 ".%" PRIu64, search->place.position, search->place.event);
    }
}

/* A position alone stands for all of its record. */
static struct gs_feed_place read_cursor(const struct gs_request *request, bool back) {
    struct gs_slice text = gs_query_text(request, "cursor");
    struct gs_feed_place place = {.position = back ? INT64_MAX : 1, .event = back ? UINT64_MAX : 0};
    if (text.length > 0 && !gs_feed_place_parse(text, &place)) {
        (void)gs_digits_parse(text, &place.position);
    }
    return place;
}

static int read_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_look look = {0};
    struct search search = {.request = request,
                            .cursor = {.past = &look.past, .problem = &fault->problem},
                            .actor = gs_query_text(request, "actor"),
                            .subject = gs_query_text(request, "subject"),
                            .question = {.event_type = gs_query_text(request, "eventType"),
                                         .aggregate_type = gs_query_text(request, "type"),
                                         .from_ms = gs_query_time(request, "from", 0),
                                         .to_ms = gs_query_time(request, "to", UINT64_MAX)},
                            .back = !gs_query_is(request, "order", "asc"),
                            .limit = (uint32_t)gs_query_uint(request, "limit"),
                            .out = &response->body};
    const struct gs_slice id = gs_query_text(request, "eventId");
    search.question.actor = search.actor.length > 0 ? search.actor : search.subject;
    search.place = read_cursor(request, search.back);
    int error = gs_look_open(request, &look, fault);
    error = error == 0 && id.bytes == NULL ? gs_look_settle(request, &look, &search.finder, fault) : error;
    gs_json_object(search.out, NULL);
    gs_json_array(search.out, "events");
    if (error == 0) {
        error = id.bytes != NULL ? find_by_id(&search, id, fault) : find_events(&search, fault);
    }
    gs_json_end_array(search.out);
    write_cursor(&search);
    gs_json_end_object(search.out);
    response->status = 200;
    gs_event_cursor_close(&search.cursor);
    gs_look_close(&look);
    return error;
}

int gs_handle_find_history(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_look(request, read_log);
}
