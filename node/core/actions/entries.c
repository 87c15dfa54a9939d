#include "node/core/actions/entries.h"

#include "node/core/actions/cost.h"

#include <globalstate/entries.h>
#include <globalstate/json.h>

#include <stdlib.h>

enum { DEFAULT_LIMIT = 100, DEFAULT_N = 10, PAGE_BYTES_MAX = 256 * 1024, PAGE_BYTES_PER_STEP = 3 };

/* The parameters up to SINCE are the ways to select entries. */
enum parameter { TOP, AROUND, MEMBERS, FROM, LAST, CURSOR, SINCE, N, LIMIT, MIN_SCORE, MAX_SCORE, ORDER, PARAMETERS };

static const char *const names[PARAMETERS] = {"top",   "around", "members", "from",     "last",     "cursor",
                                              "since", "n",      "limit",   "minScore", "maxScore", "order"};

struct query {
    struct gs_slice values[PARAMETERS]; /* canonical; empty if absent */
    struct gs_slice around;
    struct gs_arena *arena;
    struct gs_problem *problem;
    int error; /* the first one */
};

static bool has(const struct query *query, enum parameter parameter) {
    return query->values[parameter].length > 0;
}

static void reject(struct query *query, enum parameter parameter, const char *reason) {
    if (query->error == 0) {
        query->error = gs_problem_set(query->problem, GS_EINVAL, names[parameter], "%s", reason);
    }
}

static int split(struct gs_slice map, struct query *query) {
    struct gs_reader reader;
    gs_reader_init(&reader, map.bytes, map.length);
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        int known = 0;
        while (known < PARAMETERS && !gs_slice_is(name, names[known])) {
            known++;
        }
        if (known == PARAMETERS) {
            return gs_problem_set(query->problem, GS_EINVAL, "", "the query has the unknown member \"%.*s\"",
                                  (int)name.length, (const char *)name.bytes);
        }
        query->values[known] = gs_skip_value(&reader);
    }
    return 0;
}

/* With a cursor, `top` is the page size. */
static int check_choice(const struct query *query) {
    enum parameter chosen = PARAMETERS;
    for (enum parameter way = TOP; way <= SINCE; way++) {
        if (has(query, way) && chosen != PARAMETERS && !(chosen == TOP && way == CURSOR)) {
            return gs_problem_set(query->problem, GS_EINVAL, names[way], "cannot be combined with %s", names[chosen]);
        }
        chosen = has(query, way) ? way : chosen;
    }
    return chosen == SINCE && has(query, ORDER)
               ? gs_problem_set(query->problem, GS_EINVAL, names[SINCE], "cannot be combined with order")
               : 0;
}

static int64_t read_integer(struct query *query, enum parameter parameter, int64_t absent) {
    struct gs_reader reader;
    gs_reader_init(&reader, query->values[parameter].bytes, query->values[parameter].length);
    const int64_t number = has(query, parameter) ? gs_read_int(&reader) : absent;
    if (reader.error != 0) {
        reject(query, parameter, "must be an integer");
    }
    return number;
}

/* An integer stands for its digits, as in a URL. The bytes of the result are NULL if the value is absent. */
static struct gs_slice read_text(struct query *query, enum parameter parameter, struct gs_slice value) {
    struct gs_reader reader;
    if (value.length == 0) {
        return (struct gs_slice){0};
    }
    if (gs_value_kind(value) == GS_KIND_INT) {
        struct gs_buffer digits = {0};
        gs_json_write(value, &digits);
        value = gs_slice_make(digits.failed == 0 ? gs_arena_copy(query->arena, digits.bytes, digits.length) : NULL,
                              digits.length);
        gs_buffer_close(&digits);
        query->error = value.bytes == NULL ? GS_ENOMEM : query->error;
        return value.bytes != NULL ? value : (struct gs_slice){0};
    }
    gs_reader_init(&reader, value.bytes, value.length);
    const struct gs_slice text = gs_read_str(&reader, SIZE_MAX);
    if (reader.error != 0) {
        reject(query, parameter, parameter == MEMBERS ? "must be a list of strings" : "must be a string");
    }
    return text;
}

/* Cuts the text before the first comma off `*rest`. */
static struct gs_slice take_name(struct gs_slice *rest) {
    struct gs_slice name = gs_slice_make(rest->bytes, 0);
    while (name.length < rest->length && rest->bytes[name.length] != ',') {
        name.length++;
    }
    const size_t taken = name.length < rest->length ? name.length + 1 : name.length;
    *rest = gs_slice_make(rest->bytes + taken, rest->length - taken);
    return name;
}

/* Accepts a list, an empty table, or names with commas between them. */
static void read_members(struct query *query, struct gs_entries_wanted *wanted) {
    struct gs_reader reader;
    gs_reader_init(&reader, query->values[MEMBERS].bytes, query->values[MEMBERS].length);
    const enum gs_kind kind = gs_peek_kind(&reader);
    struct gs_slice text = kind == GS_KIND_STR ? gs_read_str(&reader, SIZE_MAX) : (struct gs_slice){0};
    uint32_t count = kind == GS_KIND_STR   ? 1
                     : kind == GS_KIND_MAP ? gs_read_map(&reader, 0)
                                           : gs_read_array(&reader, GS_ENTRIES_MAX);
    for (size_t i = 0; i < text.length; i++) {
        count += text.bytes[i] == ',' ? 1 : 0;
    }
    if (reader.error != 0 || count > GS_ENTRIES_MAX) {
        reject(query, MEMBERS, "must be a list of at most 1000 strings");
        return;
    }
    struct gs_slice *members = gs_arena_alloc(query->arena, ((size_t)count + 1) * sizeof *members);
    query->error = members == NULL ? GS_ENOMEM : query->error;
    for (uint32_t i = 0; members != NULL && i < count; i++) {
        members[i] = kind == GS_KIND_STR ? take_name(&text) : read_text(query, MEMBERS, gs_skip_value(&reader));
    }
    wanted->members = members;
    wanted->member_count = count;
}

static enum gs_entries_order read_order(struct query *query) {
    const struct gs_slice order = read_text(query, ORDER, query->values[ORDER]);
    if (!has(query, ORDER)) {
        return GS_ORDER_DEFAULT;
    }
    if (!gs_slice_is(order, "asc") && !gs_slice_is(order, "desc")) {
        reject(query, ORDER, "must be \"asc\" or \"desc\"");
    }
    return gs_slice_is(order, "asc") ? GS_ORDER_ASCENDING : GS_ORDER_DESCENDING;
}

static int read_wanted(struct query *query, struct gs_entries_wanted *wanted) {
    const enum parameter size = has(query, AROUND) ? N : has(query, LAST) ? LAST : has(query, TOP) ? TOP : LIMIT;
    const int64_t limit = read_integer(query, size, size == N ? DEFAULT_N : DEFAULT_LIMIT);
    const int64_t from = read_integer(query, FROM, 1);
    if (limit < 1 || limit > GS_ENTRIES_MAX) {
        reject(query, size, "must be from 1 to 1000");
    }
    if (from < 1) {
        reject(query, FROM, "must be at least 1");
    }
    query->around = read_text(query, AROUND, query->values[AROUND]);
    wanted->from = (uint64_t)from;
    wanted->limit = (uint32_t)limit;
    wanted->has_scores = has(query, MIN_SCORE) || has(query, MAX_SCORE);
    wanted->min_score = read_integer(query, MIN_SCORE, INT64_MIN);
    wanted->max_score = read_integer(query, MAX_SCORE, INT64_MAX);
    wanted->around = has(query, AROUND) ? &query->around : NULL;
    wanted->order = read_order(query);
    wanted->is_last = has(query, LAST);
    wanted->cursor = read_text(query, CURSOR, query->values[CURSOR]);
    wanted->since = read_text(query, SINCE, query->values[SINCE]);
    if (has(query, MEMBERS)) {
        read_members(query, wanted);
    }
    return query->error;
}

/* An allocator for the page's JSON. A buffer doubles, so this never fails for a page within the limit. */
static void *resize_page(void *context, void *pointer, size_t size) {
    bool *is_too_large = context;
    if (size == 0) {
        free(pointer);
        return NULL;
    }
    *is_too_large = *is_too_large || size > (size_t)2 * PAGE_BYTES_MAX;
    return *is_too_large ? NULL : realloc(pointer, size);
}

static int convert_page(struct gs_action_run *run, const struct gs_buffer *json, struct gs_slice *ret_page,
                        struct gs_problem *problem) {
    struct gs_buffer page = {0};
    int error = gs_json_parse_rounded((const char *)json->bytes, json->length, GS_VALUE_DEPTH_MAX + 4, &page, problem);
    if (error == 0) {
        *ret_page = gs_slice_make(gs_arena_copy(run->arena, page.bytes, page.length), page.length);
        error = ret_page->bytes != NULL ? 0 : GS_ENOMEM;
    }
    run->steps += json->length / PAGE_BYTES_PER_STEP;
    gs_buffer_close(&page);
    return error;
}

int gs_action_read_entries(struct gs_action_run *run, const struct gs_aggregate *state, const struct gs_schema *schema,
                           struct gs_slice pointer, struct gs_slice query, struct gs_slice *ret_page,
                           struct gs_problem *problem) {
    struct query parsed = {.arena = run->arena, .problem = problem};
    struct gs_entries_wanted wanted = {0};
    struct gs_path path;
    if (gs_path_parse(pointer, run->arena, &path) != 0) {
        return gs_problem_set(problem, GS_EINVAL, "path", "must be a JSON Pointer, like /board");
    }
    int error = split(query, &parsed);
    error = error != 0 ? error : check_choice(&parsed);
    error = error != 0 ? error : read_wanted(&parsed, &wanted);
    *ret_page = (struct gs_slice){0};
    error = error != 0 || state == NULL ? error : gs_action_charge_search(run, state, schema, path, &wanted, problem);
    if (error != 0 || state == NULL) {
        return error;
    }
    bool is_too_large = false;
    struct gs_memory memory = {.resize = resize_page, .context = &is_too_large};
    struct gs_buffer json = {.memory = &memory};
    error = gs_aggregate_write_entries(state, schema, &path, &wanted, &json, problem);
    if (is_too_large || json.length > PAGE_BYTES_MAX) {
        error = gs_problem_set(problem, GS_ETOOBIG, "", "the page exceeds %d bytes", PAGE_BYTES_MAX);
    }
    error = error != 0 ? error : convert_page(run, &json, ret_page, problem);
    gs_buffer_close(&json);
    return error;
}
