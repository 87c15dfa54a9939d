/* GET /events/{type}/{id}: the history of one aggregate, a page at a time.
 *
 * ?from&to   versions (a number) or times (RFC 3339), both included
 * ?order     "asc" (the default) or "desc"
 * ?actor&eventType  only events of this subject, of this type
 * ?cursor    where the page before ended: its "next"
 * What is filtered is found by jumps: the finder says which record may have such events next, and the aggregate's index
 * which version comes there. A page that took too many of them ends early.
 *
 * Where its first events are gone, `gone` says how many; a version among them that is asked for by number is a 410. */
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/request/query.h"

#include "node/history/event_rows.h"
#include "node/history/finding.h"
#include "node/history/locate.h"
#include "node/model/actor.h"

#include <globalstate/json_document.h>

#include <inttypes.h>

enum { PAGE = 128, FILTERED_ROWS = 32, JUMPS_MAX = 5000 };

struct query {
    struct gs_slice type, id;
    struct gs_history_range range;
    struct gs_finder_question wanted;
    uint32_t limit;
};

/* The document lets a bound be a version or a time. */
static void read_bound(const struct gs_request *request, const char *name, uint64_t *version, uint64_t *ms) {
    if (!gs_digits_parse(gs_digits_trim_fraction(gs_query_text(request, name)), version)) {
        *ms = gs_query_time(request, name, *ms);
    }
}

/* A cursor is the version at which the next page begins: "v17". */
static void read_cursor(const struct gs_request *request, struct gs_history_range *range) {
    struct gs_slice text = gs_query_text(request, "cursor");
    uint64_t version = 0;
    if (text.length > 0 && gs_digits_parse(gs_slice_make(text.bytes + 1, text.length - 1), &version)) {
        uint64_t *bound = range->descending ? &range->last : &range->first;
        bool further = range->descending ? version < *bound : version > *bound;
        *bound = further ? version : *bound;
    }
}

static int read_query(struct gs_request *request, struct query *query, struct gs_fault *fault) {
    *query = (struct query){.range = {.first = 1, .last = UINT64_MAX},
                            .wanted = {.actor = gs_query_text(request, "actor"),
                                       .event_type = gs_query_text(request, "eventType"),
                                       .to_ms = UINT64_MAX}};
    read_bound(request, "from", &query->range.first, &query->wanted.from_ms);
    read_bound(request, "to", &query->range.last, &query->wanted.to_ms);
    query->limit = (uint32_t)gs_query_uint(request, "limit");
    query->range.descending = gs_query_is(request, "order", "desc");
    read_cursor(request, &query->range);
    return gs_request_aggregate(request, &query->type, &query->id, fault);
}

struct page {
    struct gs_request *request;
    const struct gs_look *look;
    const struct query *query;
    struct gs_finder *finder; /* NULL: each event is looked at */
    uint64_t candidate;       /* the next record that may have what is wanted; 0: not known */
    uint32_t jumps;
    struct gs_event_cursor cursor;
    struct gs_event_row_query loaded; /* the query that has returned `rows` */
    struct gs_event_rows rows;
    struct gs_buffer *out;
    uint32_t shown;
    uint64_t next; /* the version that did not fit any more; 0: none */
};

/* In the order of the page. */
static bool is_before(const struct page *page, uint64_t position, uint64_t other) {
    return page->query->range.descending ? position > other : position < other;
}

/* Finds out which record may be the next one, from `position` on. GS_ENOTFOUND: none is. */
static int look_ahead(struct page *page, uint64_t position, struct gs_fault *fault) {
    if (page->finder == NULL || (page->candidate != 0 && !is_before(page, page->candidate, position))) {
        return 0;
    }
    page->jumps++;
    int error =
        gs_finder_next(page->finder, &page->query->wanted, position, page->query->range.descending, &page->candidate);
    return error == 0 || error == GS_ENOTFOUND ? error : gs_fault_set(fault, error);
}

static bool is_named(const struct gs_finder_question *wanted, struct gs_slice actor, struct gs_slice event_type) {
    return (wanted->actor.length == 0 || gs_actor_has_name(actor, wanted->actor)) &&
           (wanted->event_type.length == 0 || gs_slice_compare(wanted->event_type, event_type) == 0);
}

static bool is_full(const struct page *page) {
    return page->shown == page->query->limit || page->out->length > GS_LOOK_BODY_MAX || page->jumps > JUMPS_MAX;
}

/* Finds the entry's row, or else moves the cursor to its event. One query has the rows that can still fill the page. */
static int visit(struct page *page, const struct gs_past_filter *filter, const struct gs_history_entry *entry,
                 const struct gs_event_row **ret_row) {
    const struct query *query = page->query;
    const struct gs_past *past = &page->look->past;
    int error = 0;
    if (entry->version < page->loaded.first || entry->version > page->loaded.last) {
        const uint64_t left = page->finder == NULL ? query->limit - page->shown : FILTERED_ROWS;
        const uint64_t count = left < GS_EVENT_ROWS_WANTED_MAX ? left : GS_EVENT_ROWS_WANTED_MAX;
        const uint64_t first = !query->range.descending ? entry->version
                               : entry->version > count ? entry->version - count + 1
                                                        : 1;
        page->loaded = (struct gs_event_row_query){
            .type = query->type, .id = query->id, .first = first, .last = first + count - 1};
        error = gs_event_rows_load(past, &page->loaded, &page->rows);
    }
    for (uint32_t i = 0; i < page->rows.count; i++) {
        const struct gs_event_row *row = &page->rows.items[i];
        if (row->entry.version == entry->version && gs_event_row_is_usable(past, filter, row)) {
            *ret_row = row;
            return 0;
        }
    }
    return error != 0 ? error : gs_event_cursor_visit(&page->cursor, query->type, query->id, entry);
}

static int show(struct page *page, const struct gs_history_entry *entry, struct gs_fault *fault) {
    const struct gs_finder_question *wanted = &page->query->wanted;
    struct gs_past_filter filter = gs_look_filter(page->request);
    uint64_t ms = gs_hlc_ms(entry->clock);
    int error = look_ahead(page, entry->position, fault);
    if (error != 0 || ms < wanted->from_ms || ms > wanted->to_ms ||
        (page->finder != NULL && page->candidate != entry->position)) {
        return error;
    }
    bool names = wanted->actor.length > 0 || wanted->event_type.length > 0;
    const struct gs_event_row *row = NULL;
    if (names || !is_full(page)) { /* else it is the next one, whatever it is */
        error = visit(page, &filter, entry, &row);
    }
    const struct gs_event *event = page->cursor.event;
    if (error != 0 || (names && !(row != NULL ? is_named(wanted, row->actor, row->event_type)
                                              : is_named(wanted, event->actor, event->event_type)))) {
        return error;
    }
    if (is_full(page)) {
        page->next = entry->version;
        return 0;
    }
    page->shown++;
    return row != NULL ? gs_event_row_write(&page->look->past, row, page->cursor.omits_ops, page->out)
                       : gs_event_cursor_write(&page->cursor, &filter, page->out, NULL);
}

/* Whether what is left of the range, without its first `passed` versions, begins at the next candidate or behind it. */
static int reaches(struct page *page, const struct gs_history_range *range, uint64_t passed, bool *ret_reaches) {
    struct gs_history_range rest = *range;
    struct gs_history_entry entry;
    rest.first += range->descending ? 0 : passed;
    rest.last -= range->descending ? passed : 0;
    int error = gs_locate_version(page->look->past.reader, page->query->type, page->query->id, rest, &entry);
    *ret_reaches = error != 0 || !is_before(page, entry.position, page->candidate);
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Passes over the versions before the candidate: in steps that double, then halve. */
static int jump(struct page *page, struct gs_history_range *range) {
    uint64_t low = 0;
    uint64_t high = range->last - range->first + 1;
    int error = 0;
    for (uint64_t step = PAGE; error == 0 && low + step < high; step *= 2) {
        bool there = false;
        error = reaches(page, range, low + step, &there);
        high = there ? low + step : high;
        low = there ? low : low + step + 1;
        if (there) {
            break;
        }
    }
    while (error == 0 && low < high) {
        uint64_t middle = low + (high - low) / 2;
        bool there = false;
        error = reaches(page, range, middle, &there);
        high = there ? middle : high;
        low = there ? low : middle + 1;
    }
    range->first += range->descending ? 0 : low;
    range->last -= range->descending ? low : 0;
    return error;
}

static int write_page(struct page *page, struct gs_fault *fault) {
    const struct query *query = page->query;
    const struct gs_history_entry *entry = NULL;
    struct gs_versions versions;
    int error = 0;
    const uint32_t size = page->finder == NULL && query->limit < PAGE ? query->limit + 1 : PAGE;
    gs_versions_begin(&versions, page->look->past.reader, query->type, query->id, query->range, size);
    while (page->next == 0 && (entry = gs_versions_next(&versions, &error)) != NULL) {
        error = show(page, entry, fault);
        if (error == 0 && gs_versions_ends_page(&versions) && versions.range.first <= versions.range.last &&
            page->candidate != 0 && is_before(page, entry->position, page->candidate)) {
            error = jump(page, &versions.range);
        }
    }
    return error == GS_ENOTFOUND && fault->problem.code == 0 ? 0 : error; /* nothing more is wanted */
}

/* By time alone they are found without the finder, too, while it has a long way to go. */
static int open_finder(struct page *page, struct gs_fault *fault) {
    const struct gs_finder_question *wanted = &page->query->wanted;
    bool names = wanted->actor.length > 0 || wanted->event_type.length > 0;
    if (!names && wanted->from_ms == 0 && wanted->to_ms == UINT64_MAX) {
        return 0;
    }
    int error = gs_look_settle(page->request, page->look, &page->finder, fault);
    if (error != 0 && !names) {
        fault->problem.code = 0;
        page->finder = NULL;
        return 0;
    }
    return error;
}

static int answer(struct gs_request *request, const struct gs_look *look, const struct query *query,
                  struct gs_response *response, struct gs_fault *fault) {
    struct gs_history_reader *reader = look->past.reader;
    uint64_t version = 0;
    struct gs_past_oldest oldest = {0};
    int error = gs_past_oldest(&look->past, query->type, query->id, &oldest);
    error = error == 0 ? reader->methods->version(reader, query->type, query->id, &version) : error;
    if (error == 0 && version == 0) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, NULL, "there are no events for %.*s/%.*s",
                              (int)query->type.length, (const char *)query->type.bytes, (int)query->id.length,
                              (const char *)query->id.bytes);
    }
    bool names_any = query->range.last > 0 && query->range.first <= query->range.last;
    bool names_gone = names_any && ((query->range.first > 1 && query->range.first <= oldest.gone) ||
                                    query->range.last <= oldest.gone);
    if (error == 0 && names_gone) {
        gs_problem_set(&fault->problem, GS_EGONE, NULL,
                       "the first %" PRIu64 " events of the aggregate are no longer retained", oldest.gone);
        return gs_look_gone(look, query->type, query->id, fault);
    }
    struct query bounded = *query;
    bounded.range.last = version < query->range.last ? version : query->range.last;
    struct page page = {.request = request, .look = look, .query = &bounded, .out = &response->body};
    page.cursor = (struct gs_event_cursor){.past = &look->past, .problem = &fault->problem, .is_sparse = true};
    page.cursor.omits_ops = gs_query_is(request, "ops", "false");
    error = error == 0 ? open_finder(&page, fault) : error;
    gs_json_object(page.out, NULL);
    gs_json_array(page.out, "events");
    if (error == 0) {
        error = write_page(&page, fault);
    }
    gs_event_cursor_close(&page.cursor);
    gs_arena_close(&page.rows.arena);
    if (error != 0) {
        return fault->problem.code != 0 ? error : gs_fault_set(fault, error);
    }
    gs_json_end_array(page.out);
    if (page.next != 0) {
        gs_json_format(page.out, "next", "v%" PRIu64, page.next);
    } else {
        gs_json_null(page.out, "next");
    }
    gs_json_uint(page.out, "gone", oldest.gone);
    gs_json_end_object(page.out);
    response->status = 200;
    return 0;
}

static int read_log(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_look look = {0};
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : answer(request, &look, request->state, response, fault);
    gs_look_close(&look);
    return error;
}

int gs_handle_get_history(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct query *query = gs_step_state(request, sizeof *query, NULL);
    (void)response;
    int error = read_query(request, query, fault);
    if (error != 0) {
        return error;
    }
    gs_catch_volatile(request, query->type, query->id);
    return gs_await_look(request, read_log);
}
