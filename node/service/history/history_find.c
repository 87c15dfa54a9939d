/* GET /history searches the events of all aggregates by actor, event type, change and time.
 *
 * Results are in the order in which this region applied them, newest first unless ?order=asc. The search index yields
 * the candidate records, and the cursor is the next event to examine. A page also has a limit on records, so an empty
 * page need not be the last. */
#include "node/model/actor.h"
#include "node/model/ownership.h"
#include "node/service/handlers.h"
#include "node/service/history/feed.h"
#include "node/service/request/query.h"
#include "node/store/finder/finder.h"

#include <globalstate/json_document.h>

#include <inttypes.h>

enum { RECORDS_MAX = 5000 };

struct search {
    struct gs_request *request;
    const struct gs_look *look;
    struct gs_finder *finder;
    struct gs_finder_question question;
    bool back;
    uint32_t limit, shown;
    struct gs_feed_place place; /* the next event to look at; UINT64_MAX: the last of its record */
    bool more;
    struct gs_past_record record;
    struct gs_buffer *out;
};

static bool covers(const void *context, struct gs_slice type, struct gs_slice id) {
    const struct search *search = context;
    struct gs_slice wanted = search->question.aggregate_type;
    return (wanted.length == 0 || gs_slice_compare(wanted, type) == 0) &&
           gs_principal_covers(search->request->principal, type, id);
}

static bool is_wanted(const struct gs_finder_question *question, const struct gs_event *event) {
    uint64_t ms = gs_hlc_ms(event->clock);
    return ms >= question->from_ms && ms <= question->to_ms &&
           (question->actor.length == 0 || gs_actor_has_name(event->actor, question->actor)) &&
           (question->event_type.length == 0 || gs_slice_compare(question->event_type, event->event_type) == 0);
}

/* Appends the event if it matches. If the page is full, the next page begins at this event. */
static int show_event(struct search *search, uint32_t number, struct gs_fault *fault) {
    const struct gs_past_filter filter = {.covers = covers, .context = search};
    size_t length = search->out->length;
    bool shown = false;
    const struct gs_event *event = &search->record.events[number];
    if (!is_wanted(&search->question, event) || !gs_event_is_owned(search->look->past.shard, event)) {
        return 0;
    }
    int error = gs_past_event_write(&search->look->past, &search->record, number, NULL, &filter, search->out, &shown);
    if (error != 0) {
        return fault->problem.code != 0 ? error : gs_fault_set(fault, error);
    }
    search->more = shown && (search->shown == search->limit || length > GS_LOOK_BODY_MAX);
    if (search->more) {
        search->out->length = length;
        search->place.event = number;
    } else {
        search->shown += shown ? 1 : 0;
    }
    return 0;
}

/* Skips a record that retention has removed. */
static int show_record(struct search *search, struct gs_fault *fault) {
    int error = gs_past_record_load(&search->look->past, search->place.position, &search->record, &fault->problem);
    uint32_t count = error == 0 ? search->record.head.count : 0;
    uint64_t from = search->place.event;
    if (error != 0 && error != GS_ENOTFOUND) {
        return fault->problem.code != 0 ? error : gs_fault_set(fault, error);
    }
    fault->problem.code = 0;
    error = 0;
    for (uint32_t i = 0; i < count && error == 0 && !search->more; i++) {
        uint32_t number = search->back ? count - 1 - i : i;
        if (search->back ? number <= from : number >= from) {
            error = show_event(search, number, fault);
        }
    }
    return error;
}

static int find_events(struct search *search, struct gs_fault *fault) {
    int error = 0;
    for (uint32_t records = 0; error == 0 && !search->more; records++) {
        uint64_t position = 0;
        error = gs_finder_next(search->finder, &search->question, search->place.position, search->back, &position);
        if (error != 0) {
            return error == GS_ENOTFOUND ? 0 : gs_fault_set(fault, error);
        }
        if (position != search->place.position) {
            search->place = (struct gs_feed_place){.position = position, .event = search->back ? UINT64_MAX : 0};
        }
        search->more = records == RECORDS_MAX;
        error = search->more ? 0 : show_record(search, fault);
        if (!search->more) {
            search->place = (struct gs_feed_place){.position = search->back ? position - 1 : position + 1,
                                                   .event = search->back ? UINT64_MAX : 0};
        }
    }
    return error;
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
                            .look = &look,
                            .question = {.actor = gs_query_text(request, "actor"),
                                         .event_type = gs_query_text(request, "eventType"),
                                         .aggregate_type = gs_query_text(request, "type"),
                                         .from_ms = gs_query_time(request, "from", 0),
                                         .to_ms = gs_query_time(request, "to", UINT64_MAX)},
                            .back = !gs_query_is(request, "order", "asc"),
                            .limit = (uint32_t)gs_query_uint(request, "limit"),
                            .out = &response->body};
    search.place = read_cursor(request, search.back);
    int error = gs_look_open(request, &look, fault);
    error = error == 0 ? gs_look_settle(request, &look, &search.finder, fault) : error;
    gs_json_object(search.out, NULL);
    gs_json_array(search.out, "events");
    error = error == 0 ? find_events(&search, fault) : error;
    gs_json_end_array(search.out);
    write_cursor(&search);
    gs_json_end_object(search.out);
    response->status = 200;
    gs_past_record_close(&search.record);
    gs_look_close(&look);
    return error;
}

int gs_handle_find_history(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_look(request, read_log);
}
