#include "node/service/history/moment.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/table.h"
#include "node/history/locate.h"
#include "node/model/internal_types.h"
#include "node/model/render/hidden.h"
#include "node/runtime/gateway/cursor.h"
#include "node/runtime/gateway/renames.h"
#include "node/service/history/look.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <globalstate/expiry.h>
#include <globalstate/json_document.h>

#include <inttypes.h>
#include <sodium.h>

enum { SCAN_MS = 5000 }; /* a page ends after following the log for so long, and has then listed in vain */

/* A cursor is these numbers and the last listed id, with periods between them. A moment is the first two. */
enum part {
    MOMENT, /* the position of the last record that belongs to the moment */
    MOMENT_MARK,
    POSITION, /* the record at which the scan continues, and the event and change in it */
    EVENT,
    CHANGE,
    MARK,     /* of the record before POSITION */
    EARLIEST, /* the earliest time, in milliseconds, of the changes that the scan has met, or 0 */
    PART_COUNT
};

struct page {
    uint64_t at[PART_COUNT];
    struct gs_slice type, after;
    struct gs_command *list;
    struct gs_schema schema; /* only the renames, and the paths of the fields */
    struct gs_look look;
    uint64_t first, last;    /* the record at which this request's scan begins, and the log's last indexed one */
    uint64_t until_ms;       /* when the scan ends, in monotonic time */
    struct gs_table seen;    /* the ids that this request's scan has met */
    struct gs_buffer hidden; /* the elements of that member */
    uint32_t count, erased;
};

static void close_page(void *state) {
    struct page *page = state;
    gs_table_close(&page->seen);
    gs_buffer_close(&page->hidden);
}

/* A mark identifies the log up to a position, so that no other region or later history continues a list. */
static int find_mark(const struct gs_request *request, const struct gs_past *past, uint64_t position, uint64_t *ret) {
    const struct gs_cursor_log log =
        gs_cursor_log_of(past->region, past->origins, past->origin_count, request->service->gateway);
    struct gs_located found = {.needs_hash = true};
    const int error = position > 0 ? gs_locate_record(past->reader, position, &found) : 0;
    *ret = gs_cursor_prefix(&found.head.hash);
    for (size_t i = 0; i < sizeof log.id; i++) {
        *ret = *ret << 8 | log.id[i];
    }
    return error == GS_ENOTFOUND ? 0 : error; /* retention can remove the last record too */
}

/* Runs `step` in a read transaction. */
static int look_at(struct gs_request *request, struct gs_response *response, struct gs_fault *fault, gs_step_fn step) {
    struct page *page = request->state;
    uint64_t stored = 0;
    page->look = (struct gs_look){};
    int error = gs_look_open(request, &page->look, fault);
    struct gs_history_reader *reader = page->look.past.reader;
    error = error != 0 ? error : reader->methods->extent(reader, &stored, &page->last);
    error = error != 0 ? error : step(request, response, fault);
    gs_look_close(&page->look);
    response->status = 200;
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

/* Calls `visit` for each further change. A result of 1 ends the scan before that change. Returns 1, 0 or an error. */
static int scan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault,
                int (*visit)(struct gs_request *, struct gs_buffer *, const struct gs_event_cursor *)) {
    struct page *page = request->state;
    uint64_t *at = page->at;
    struct gs_event_cursor cursor = {.past = &page->look.past, .problem = &fault->problem};
    struct gs_event_scan range = {.last = page->last, .type = page->type};
    int result = 0;
    while (result == 0 && (result = gs_event_cursor_next(&cursor, &range, &at[POSITION], &at[EVENT])) > 0) {
        for (result = 0; result == 0 && at[CHANGE] < cursor.event->change_count; at[CHANGE] += result == 0) {
            cursor.change = &cursor.event->changes[at[CHANGE]];
            result = visit(request, &response->body, &cursor);
        }
        at[CHANGE] = result == 0 ? 0 : at[CHANGE];
        at[EVENT] -= result != 0;
    }
    gs_event_cursor_close(&cursor);
    return result;
}

/* The type's last aggregate may have been deleted between the moment and the core's list. */
static int add_type(struct gs_request *request, struct gs_buffer *, const struct gs_event_cursor *cursor) {
    struct gs_list_result *list = &((struct page *)request->state)->list->result.list;
    const struct gs_slice type = cursor->change->aggregate_type;
    bool is_new = !gs_name_is_reserved(type);
    for (uint32_t i = 0; is_new && i < list->type_count; i++) {
        is_new = gs_slice_compare(list->types[i].type, type) != 0;
    }
    list->has_more_types |= is_new && list->type_count == GS_TYPES_MAX;
    if (is_new && !list->has_more_types) {
        list->types[list->type_count++] =
            (struct gs_type_count){.type = {gs_arena_copy(&request->arena, type.bytes, type.length), type.length}};
    }
    return 0;
}

static int write_types(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = request->state;
    const int error = scan(request, response, fault, add_type);
    gs_json_object(&response->body, NULL);
    gs_types_write(request->principal, &page->list->result.list, &response->body);
    gs_json_format(&response->body, "moment", "%" PRIu64 ".%" PRIu64, page->at[MOMENT], page->at[MOMENT_MARK]);
    gs_json_end_object(&response->body);
    return error;
}

/* Sets `*ret` if the event that made this version came after the moment. Retention has removed only earlier ones. */
static int is_later(const struct page *page, struct gs_slice id, uint64_t version, bool *ret) {
    struct gs_history_entry entry = {};
    const struct gs_history_range range = {.first = version, .last = version};
    const int error = gs_locate_version(page->look.past.reader, page->type, id, range, &entry);
    *ret = error == 0 && entry.position > page->at[MOMENT];
    return error == GS_ENOTFOUND ? 0 : error;
}

static int write_earlier(struct page *page, const struct gs_event_cursor *cursor, uint64_t version,
                         struct gs_buffer *out) {
    const struct gs_slice id = cursor->change->aggregate_id;
    const struct gs_past *past = &page->look.past;
    const struct gs_schema *schema = &page->schema;
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_past_state state = {};
    int error =
        cursor->change->delta.erases ? 0 : gs_past_rebuild(past, page->type, id, &point, &state, cursor->problem);
    const bool is_erased = error == 0 && (state.aggregate == NULL || gs_aggregate_is_erased(state.aggregate));
    page->erased += is_erased;
    if (error == 0 && !is_erased && gs_aggregate_is_visible(state.aggregate)) {
        const struct gs_document document = {.type = page->type,
                                             .id = id,
                                             .version = version,
                                             .updated = state.updated,
                                             .region = past->region,
                                             .aggregate = state.aggregate,
                                             .schema = schema};
        gs_document_write(&document, gs_past_namer(past), out);
        gs_hidden_write(state.aggregate, schema, &page->hidden);
        page->count++;
    }
    gs_past_state_close(&state);
    return error;
}

static bool is_full(const struct page *page, const struct gs_buffer *out) {
    return page->count == page->list->request.list.limit || out->length + page->hidden.length >= GS_LOOK_BODY_MAX;
}

static int add_changed(struct gs_request *request, struct gs_buffer *out, const struct gs_event_cursor *cursor) {
    struct page *page = request->state;
    const struct gs_slice id = cursor->change->aggregate_id;
    if (is_full(page, out) || (cursor->record->position > page->first && gs_mono_ms() > page->until_ms)) {
        return 1;
    }
    if (gs_slice_compare(cursor->change->aggregate_type, page->type) != 0 || gs_slice_compare(id, page->after) <= 0 ||
        gs_table_find(&page->seen, id) != NULL) {
        return 0;
    }
    struct gs_table_entry *entry = gs_arena_alloc(&request->arena, sizeof *entry);
    entry->key = gs_text_copy(&request->arena, id);
    const uint64_t ms = gs_hlc_ms(cursor->event->clock);
    page->at[EARLIEST] = page->at[EARLIEST] == 0 || ms < page->at[EARLIEST] ? ms : page->at[EARLIEST];
    uint64_t version = 0;
    bool has_changed = false;
    gs_table_insert(&page->seen, entry);
    int error = gs_event_cursor_version(cursor, cursor->change, &version, NULL);
    error = error != 0 || version == 1 ? error : is_later(page, id, version - 1, &has_changed);
    return error != 0 || version == 1 || has_changed ? error : write_earlier(page, cursor, version - 1, out);
}

static int write_hidden(struct page *page, struct gs_slice extra) {
    if (extra.bytes[0] == '{') { /* an encoded state is a MessagePack array */
        gs_json_raw(&page->hidden, NULL, extra);
        return 0;
    }
    struct gs_aggregate *copy = NULL;
    const int error = gs_aggregate_decode(extra.bytes, extra.length, NULL, &copy);
    if (error == 0) {
        gs_hidden_write(copy, &page->schema, &page->hidden);
    }
    gs_aggregate_free(copy);
    return error;
}

/* Returns 1 if the type has further aggregates, 0 or an error. */
static int add_unchanged(struct page *page, struct gs_buffer *out) {
    const struct gs_list_result *list = &page->list->result.list;
    uint32_t i = 0;
    int error = 0;
    for (; error == 0 && i < list->view_count && !is_full(page, out); i++) {
        page->after = gs_view_id(list->views[i]);
        bool has_changed = gs_table_find(&page->seen, page->after) != NULL;
        if (!has_changed && page->at[EARLIEST] > 0 && gs_hlc_ms(list->updated[i]) >= page->at[EARLIEST]) {
            error = is_later(page, page->after, list->views[i]->version, &has_changed);
        }
        if (error == 0 && !has_changed) {
            error = write_hidden(page, list->extras[i]);
            gs_json_raw(out, NULL, list->views[i]->json);
            page->count++;
        }
    }
    return error != 0 ? error : i < list->view_count || list->next.length > 0;
}

static int check_log(const struct gs_request *request, const struct page *page, struct gs_fault *fault) {
    const struct gs_past *past = &page->look.past;
    const uint64_t position = page->at[POSITION] - 1;
    struct gs_base base = {};
    uint64_t mark = 0;
    int error = past->reader->methods->base(past->reader, &base);
    error = error != 0 ? error : find_mark(request, past, position, &mark);
    const uint64_t compared = position <= base.position ? UINT32_MAX : UINT64_MAX; /* without the record's hash */
    if (error == 0 && (position > page->last || ((mark ^ page->at[MARK]) & compared) != 0)) {
        error = gs_problem_set(&fault->problem, GS_EGONE, "moment",
                               "is from another region, or this region has begun a new incarnation since; begin again");
    } else if (error == 0 && gs_base_floor(&base, page->type) > page->at[MOMENT]) {
        error = gs_problem_set(&fault->problem, GS_EGONE, "moment",
                               "is older than the retention of the type's events (GS_RETENTION); begin again");
    }
    gs_base_close(&base);
    return error;
}

static int write_states(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct page *page = request->state;
    struct gs_buffer *out = &response->body;
    gs_rename_table_find(gs_gateway_renames(request->service->gateway), page->type, &request->arena, &page->schema);
    page->schema.fields = page->list->result.list.fields;
    page->schema.count = page->list->result.list.field_count;
    struct gs_past_records *records = gs_arena_alloc(&request->arena, sizeof *records);
    *records = (struct gs_past_records){};
    page->look.past.records = records;
    page->first = page->at[POSITION];
    page->until_ms = gs_mono_ms() + SCAN_MS;
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    gs_json_array(&page->hidden, NULL);
    int more = check_log(request, page, fault);
    more = more != 0 ? more : scan(request, response, fault, add_changed);
    more = more != 0 ? more : add_unchanged(page, out);
    gs_past_records_close(records);
    gs_json_end_array(out);
    gs_json_end_array(&page->hidden);
    gs_json_raw(out, "hidden", gs_contents_of(&page->hidden));
    gs_json_uint(out, "erased", page->erased);
    const int error = more < 0 ? more : find_mark(request, &page->look.past, page->at[POSITION] - 1, &page->at[MARK]);
    gs_buffer_text(out, more > 0 ? ",\"next\":\"" : ",\"next\":null}");
    for (size_t i = POSITION; more > 0 && i < PART_COUNT; i++) {
        gs_buffer_printf(out, "%" PRIu64 ".", page->at[i]);
    }
    gs_buffer_append(out, page->after.bytes, more > 0 ? page->after.length : 0);
    gs_buffer_text(out, more > 0 ? "\"}" : "");
    return error;
}

static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct page *page = request->state;
    return look_at(request, response, fault, page->type.length > 0 ? write_states : write_types);
}

/* The read transaction begins after the core's list, so it has every event that the list reflects. */
static int await_log(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    return gs_await_look(request, respond);
}

static int take_moment(struct gs_request *request, struct gs_response *, struct gs_fault *) {
    struct page *page = request->state;
    page->at[MOMENT] = page->last;
    page->at[POSITION] = page->last + 1;
    return find_mark(request, &page->look.past, page->last, &page->at[MOMENT_MARK]);
}

static int choose_moment(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const int error = look_at(request, response, fault, take_moment);
    return error != 0 ? error : gs_await_success(request, ((struct page *)request->state)->list, await_log);
}

int gs_moment_list_types(struct gs_request *request) {
    struct page *page = gs_step_state(request, sizeof *page, NULL);
    page->list = gs_step_command(request, GS_COMMAND_LIST);
    page->list->request.list = (struct gs_list_request){.types_only = true, .with_states = true};
    return gs_await_look(request, choose_moment);
}

static bool read_parts(struct gs_slice *text, enum part first, enum part end, uint64_t *at) {
    struct gs_slice part;
    while (first < end && gs_slice_next(text, '.', &part) && gs_digits_parse(part, &at[first])) {
        first++;
    }
    return first == end;
}

int gs_moment_list_states(struct gs_request *request, struct gs_slice type, struct gs_fault *fault) {
    static const char *const excluded[] = {"where", "order",     "prefix", "count",
                                           "ids",   "usedNames", "fields", "outline"};
    for (size_t i = 0; i < sizeof excluded / sizeof *excluded; i++) {
        if (gs_query_text(request, excluded[i]).bytes != NULL) {
            return gs_problem_set(&fault->problem, GS_EINVAL, excluded[i], "cannot be combined with moment");
        }
    }
    struct page *page = gs_step_state(request, sizeof *page, close_page);
    struct gs_slice moment = gs_query_text(request, "moment");
    if (gs_name_is_reserved(type) || !read_parts(&moment, MOMENT, POSITION, page->at) || moment.bytes != NULL) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "moment",
                              "must come from GET /state?moment=now, and applies only to a game's types");
    }
    page->type = type;
    page->after = gs_query_text(request, "cursor");
    page->at[POSITION] = page->at[MOMENT] + 1;
    page->at[MARK] = page->at[MOMENT_MARK];
    if (page->after.bytes != NULL &&
        (!read_parts(&page->after, POSITION, PART_COUNT, page->at) || page->at[POSITION] <= page->at[MOMENT])) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "cursor", "is not from a page of this moment");
    }
    randombytes_buf(page->seen.secret, sizeof page->seen.secret);
    page->list = gs_step_command(request, GS_COMMAND_LIST);
    page->list->request.list = (struct gs_list_request){
        .type = type, .after = page->after, .limit = (uint32_t)gs_query_uint(request, "limit"), .with_states = true};
    return gs_await_success(request, page->list, await_log);
}
