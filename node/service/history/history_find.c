/* GET /history searches the events of all aggregates by id, actor, event type, change and time.
 *
 * Results are in the order in which this region applied them, newest first unless ?order=asc. The search index yields
 * the candidate records, and the cursor is the next event to examine. A page also has a limit on records, so an empty
 * page need not be the last. */
#include "node/history/event_rows.h"
#include "node/history/rollback/rollback_plan.h"
#include "node/model/actor.h"
#include "node/service/handlers.h"
#include "node/service/history/feed.h"
#include "node/service/request/query.h"
#include "node/store/finder/finder.h"

#include <globalstate/json_document.h>

#include <inttypes.h>
#include <string.h>

enum { RECORDS_MAX = 5000, SCATTERED_GAP = 4 /* the mean distance of records from which rows are faster */ };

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
    bool uses_rows;
    uint64_t loaded_until; /* the last position, in the order of the search, that `rows` may have */
    struct gs_event_rows rows;
    struct gs_buffer *out;
};

static bool matches(const struct search *search, const struct gs_event *event) {
    const struct gs_finder_question *question = &search->question;
    const struct gs_past_filter filter = gs_look_filter(search->request);
    uint64_t ms = gs_hlc_ms(event->clock);
    return ms >= question->from_ms && ms <= question->to_ms &&
           (search->actor.length == 0 || gs_actor_has_name(event->actor, search->actor)) &&
           (search->subject.length == 0 ||
            gs_actor_owns_event(event->actor, gs_past_filter_detached(&filter, event), search->subject)) &&
           (question->event_type.length == 0 || gs_slice_compare(question->event_type, event->event_type) == 0);
}

static bool is_wanted(const void *context, const struct gs_event_cursor *cursor) {
    return matches(context, cursor->event);
}

/* Shows the row, or else the cursor's event. If the page is full, the next page begins at this event. */
static int show_event(struct search *search, const struct gs_event_row *row) {
    const struct gs_event_cursor *cursor = &search->cursor;
    struct gs_past_filter filter = gs_look_filter(search->request);
    filter.type = search->question.aggregate_type;
    size_t length = search->out->length;
    bool shown = row != NULL && (filter.type.length == 0 || gs_slice_compare(filter.type, row->type) == 0);
    int error = row == NULL ? gs_event_cursor_write(cursor, &filter, search->out, &shown)
                : shown     ? gs_event_row_write(cursor->past, row, false, search->out)
                            : 0;
    search->more = shown && (search->shown == search->limit || length > GS_LOOK_BODY_MAX);
    if (search->more) {
        search->out->length = length;
        search->place = row != NULL ? (struct gs_feed_place){row->entry.position, row->entry.event}
                                    : (struct gs_feed_place){cursor->record->position, cursor->number};
    } else {
        search->shown += shown ? 1 : 0;
    }
    return error;
}

/* Loads the actor's rows for the records that can still fill the page, unless they lie together in the log. */
static int load_rows(struct search *search) {
    uint64_t positions[GS_EVENT_ROWS_WANTED_MAX] = {search->place.position};
    uint32_t count = 1;
    while (count < GS_EVENT_ROWS_WANTED_MAX && count <= search->limit - search->shown &&
           gs_finder_next(search->finder, &search->question,
                          search->back ? positions[count - 1] - 1 : positions[count - 1] + 1, search->back,
                          &positions[count]) == 0) {
        count++;
    }
    search->loaded_until = positions[count - 1];
    const uint64_t span = search->back ? positions[0] - search->loaded_until : search->loaded_until - positions[0];
    const struct gs_event_row_query query = {
        .kind = GS_ROWS_OF_ACTOR, .actor = search->actor, .positions = positions, .position_count = count};
    return span < (uint64_t)SCATTERED_GAP * count ? 0 : gs_event_rows_load(search->cursor.past, &query, &search->rows);
}

/* Shows the current record from its rows, and moves past it. Does nothing unless all of them are usable. */
static int show_rows(struct search *search) {
    const struct gs_past_filter filter = gs_look_filter(search->request);
    const struct gs_feed_place place = search->place;
    const bool back = search->back;
    const bool is_loaded = back ? search->loaded_until - 1 < place.position : search->loaded_until >= place.position;
    int error = is_loaded ? 0 : load_rows(search);
    const struct gs_event_row *last = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < search->rows.count; i++) {
        if (search->rows.items[i].entry.position == place.position) {
            last = &search->rows.items[i];
            count++;
            if (!gs_event_row_is_usable(search->cursor.past, &filter, last)) {
                return 0;
            }
        }
    }
    for (uint32_t i = 0; error == 0 && i < count && !search->more; i++) {
        const struct gs_event_row *row = last - (back ? i : count - 1 - i);
        const struct gs_event event = {.clock = row->entry.clock, .event_type = row->event_type, .actor = row->actor};
        const bool is_ahead = back ? row->entry.event <= place.event : row->entry.event >= place.event;
        error = is_ahead && matches(search, &event) ? show_event(search, row) : 0;
    }
    if (count > 0 && !search->more) {
        search->place = (struct gs_feed_place){back ? place.position - 1 : place.position + 1, back ? UINT64_MAX : 0};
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
        error = search->uses_rows && search->cursor.past->reader->methods->event_rows != NULL && !search->more
                    ? show_rows(search)
                    : 0;
        while (error == 0 && !search->more &&
               (error = gs_event_cursor_next(&search->cursor, &scan, &place->position, &place->event)) > 0) {
            error = show_event(search, NULL);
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
        error = show_event(search, NULL);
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
    search.uses_rows = search.actor.length > 0 && search.subject.length == 0 &&
                       !gs_actor_names_player_id(search.actor) && !memchr(search.actor.bytes, 0, search.actor.length);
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
    gs_arena_close(&search.rows.arena);
    gs_look_close(&look);
    return error;
}

int gs_handle_find_history(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return gs_await_look(request, read_log);
}
