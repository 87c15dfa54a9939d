/* GET /subjects/{subject}/export: everything that this region has written down about one subject, a page at a time: its
 * events, then its entries in the audit log.
 *
 * A cursor says where to go on: "ePOSITION.EVENT" in the feed, "aNUMBER" before an audit entry; it stays good across
 * restarts. Pages are bounded in entries, bytes, records read and time, so one may be empty and not the last. */
#include "node/service/access/audit_filter.h"
#include "node/service/actions/timers.h"
#include "node/service/handlers.h"
#include "node/service/history/feed.h"
#include "node/service/history/subject.h"
#include "node/service/request/query.h"

#include "node/model/actor.h"
#include "node/store/audit/audit.h"

#include <globalstate/json_document.h>

#include <inttypes.h>

enum { RECORDS_MAX = 20000, SCANNED_AT_ONCE = 32 };

struct place {
    bool in_audit;
    struct gs_feed_place events;
    uint64_t before; /* entries with a lesser number; 0: from the newest */
};

static struct place read_cursor(const struct gs_request *request) {
    struct gs_slice text = gs_query_text(request, "cursor");
    struct place place = {.events = {.position = 1}};
    if (text.length > 0) {
        struct gs_slice rest = gs_slice_make(text.bytes + 1, text.length - 1);
        place.in_audit = text.bytes[0] == 'a';
        (void)(place.in_audit ? gs_digits_parse(rest, &place.before) : gs_feed_place_parse(rest, &place.events));
    }
    return place;
}

/* Where the search index ends, the feed scans the rest of the page. */
static int write_candidates(struct gs_feed *feed, struct gs_subject_search *search, struct gs_fault *fault) {
    int error = 0;
    for (uint64_t read = 0; error == 0 && read < RECORDS_MAX && feed->shown < feed->limit &&
                            feed->out->length <= GS_LOOK_BODY_MAX &&
                            (read == 0 || gs_subject_search_has_time(search));) {
        const uint64_t next = gs_subject_search_next(search, feed->place.position);
        const uint64_t count = search->finder != NULL || search->reader != NULL ? 1 : SCANNED_AT_ONCE;
        feed->place = next == feed->place.position ? feed->place : (struct gs_feed_place){.position = next};
        if (next + count > search->last) {
            return gs_feed_write(feed, search->last, fault);
        }
        error = gs_feed_write(feed, next + count - 1, fault);
        read += count;
    }
    return error;
}

static int write_events(struct gs_request *request, struct gs_slice subject, uint32_t limit, struct place *place,
                        struct gs_buffer *out, struct gs_fault *fault) {
    struct gs_look look = {0};
    struct gs_feed feed = {
        .request = request, .look = &look, .out = out, .place = place->events, .limit = limit, .subject = subject};
    struct gs_subject_search search = {0};
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : gs_subject_search_begin(request, &look, subject, &search);
    error = error != 0 ? error : write_candidates(&feed, &search, fault);
    place->events = feed.place;
    place->in_audit = feed.place.position > search.last;
    gs_event_cursor_close(&feed.cursor);
    gs_look_close(&look);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

/* The array of entries; false in `ret_more` at the end. */
static int write_audit(const struct gs_request *request, struct gs_slice subject, uint32_t limit, struct place *place,
                       bool *ret_more, struct gs_buffer *out, struct gs_fault *fault) {
    const struct gs_audit_query query = {
        .kind = -1, .subject = subject, .until_ms = UINT64_MAX, .before = place->before, .limit = limit};
    *ret_more = false;
    if (request->service->audit == NULL) {
        gs_buffer_text(out, "[]");
        return 0;
    }
    int error = gs_audit_query_covered(request->service, request->principal, &query, false, out, &place->before);
    *ret_more = place->before != 0;
    return error != 0 ? gs_fault_set(fault, error) : 0;
}

static int write_page(struct gs_request *request, struct gs_slice subject, uint32_t limit, struct place *place,
                      struct gs_buffer *out, struct gs_fault *fault) {
    bool was_in_audit = place->in_audit;
    bool more = true;
    gs_json_array(out, "events");
    int error = was_in_audit ? 0 : write_events(request, subject, limit, place, out, fault);
    gs_json_end_array(out);
    gs_json_name(out, "audit");
    if (was_in_audit && error == 0) {
        error = write_audit(request, subject, limit, place, &more, out, fault);
    } else {
        gs_buffer_text(out, "[]");
    }
    if (!more) {
        gs_json_null(out, "next");
    } else if (place->in_audit) {
        gs_json_format(out, "next", "a%" PRIu64, place->before);
    } else {
        gs_json_format(out, "next", "e%" PRIu64 ".%" PRIu64, place->events.position, place->events.event);
    }
    gs_json_end_object(out);
    return error;
}

static int export_page(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice subject;
    struct place place = read_cursor(request);
    uint32_t limit = (uint32_t)gs_query_uint(request, "limit");
    int error = gs_subject_read(request, &subject, fault);
    if (error == 0) {
        error = write_page(request, subject, limit, &place, &response->body, fault);
    }
    if (error == 0) {
        response->status = 200;
    }
    return error;
}

static int read_disk(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response, (void)fault;
    return read_cursor(request).in_audit ? gs_await_disk(request, export_page) : gs_await_look(request, export_page);
}

int gs_handle_export_subject(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_slice subject = {0};
    struct gs_actor_id *id = gs_step_state(request, sizeof *id, NULL);
    const int error = gs_subject_read(request, &subject, fault);
    if (error != 0) {
        return error;
    }
    *id = gs_actor_id_from_name(subject);
    gs_json_object(&response->body, NULL);
    gs_json_slice(&response->body, "subject", subject);
    const struct gs_timers_request own = {.player = gs_actor_id_text(id)};
    return gs_is_player_id(own.player) && gs_query_text(request, "cursor").length == 0
               ? gs_await_timer_export(request, own, read_disk)
               : read_disk(request, response, fault);
}
