#include "node/model/entries_query.h"

#include "node/base/assertion.h"

#include <string.h>

enum { DEFAULT_LIMIT = 100, DEFAULT_N = 10 };

/* The parameters up to SINCE are the ways to select entries. */
enum parameter { TOP, AROUND, MEMBERS, FROM, LAST, CURSOR, SINCE, N, LIMIT, MIN_SCORE, MAX_SCORE, ORDER, NONE };
static_assert((int)MEMBERS == GS_ENTRIES_MEMBERS && (int)NONE == GS_ENTRIES_PARAMETERS, "the header has these numbers");

const struct gs_entries_parameter gs_entries_parameters[GS_ENTRIES_PARAMETERS] = {
    {"top", false},  {"around", true}, {"members", true}, {"from", false},     {"last", false},     {"cursor", true},
    {"since", true}, {"n", false},     {"limit", false},  {"minScore", false}, {"maxScore", false}, {"order", true}};

struct query {
    const struct gs_entries_argument *arguments;
    struct gs_problem *problem;
    int error; /* the first one */
};

static bool has(const struct query *query, enum parameter parameter) {
    return query->arguments[parameter].is_given;
}

static void require(struct query *query, bool holds, enum parameter parameter, const char *reason, const char *other) {
    if (!holds && query->error == 0) {
        query->error =
            gs_problem_set(query->problem, GS_EINVAL, gs_entries_parameters[parameter].name, "%s%s", reason, other);
    }
}

/* With a cursor, `top` is the page size. */
static void check_choice(struct query *query) {
    enum parameter chosen = NONE;
    for (enum parameter way = TOP; way <= SINCE; way++) {
        if (has(query, way) && chosen != NONE) {
            require(query, chosen == TOP && way == CURSOR, way, "cannot be combined with ",
                    gs_entries_parameters[chosen].name);
        }
        chosen = has(query, way) ? way : chosen;
    }
    require(query, chosen != SINCE || !has(query, ORDER), SINCE, "cannot be combined with ", "order");
}

static int64_t read_integer(struct query *query, enum parameter parameter, int64_t absent) {
    require(query, !has(query, parameter) || query->arguments[parameter].is_valid, parameter, "must be an integer", "");
    return has(query, parameter) ? query->arguments[parameter].integer : absent;
}

static struct gs_slice read_text(struct query *query, enum parameter parameter) {
    require(query, !has(query, parameter) || query->arguments[parameter].is_valid, parameter, "must be a string", "");
    return has(query, parameter) ? query->arguments[parameter].text : (struct gs_slice){0};
}

int gs_entries_query_parse(const struct gs_entries_argument arguments[GS_ENTRIES_PARAMETERS], struct gs_arena *arena,
                           struct gs_entries_wanted *wanted, struct gs_problem *problem) {
    struct query *query = &(struct query){.arguments = arguments, .problem = problem};
    check_choice(query);
    const enum parameter size = has(query, AROUND) ? N : has(query, LAST) ? LAST : has(query, TOP) ? TOP : LIMIT;
    const int64_t limit = read_integer(query, size, size == N ? DEFAULT_N : DEFAULT_LIMIT);
    const int64_t from = read_integer(query, FROM, 1);
    require(query, limit >= 1 && limit <= GS_ENTRIES_MAX, size, "must be from 1 to 1000", "");
    require(query, from >= 1, FROM, "must be at least 1", "");
    const struct gs_slice around = read_text(query, AROUND);
    *wanted =
        (struct gs_entries_wanted){.from = (uint64_t)from,
                                   .limit = (uint32_t)limit,
                                   .has_scores = has(query, MIN_SCORE) || has(query, MAX_SCORE),
                                   .around = has(query, AROUND) ? gs_arena_copy(arena, &around, sizeof around) : NULL,
                                   .is_last = has(query, LAST)};
    wanted->min_score = read_integer(query, MIN_SCORE, INT64_MIN);
    wanted->max_score = read_integer(query, MAX_SCORE, INT64_MAX);
    if (has(query, ORDER)) {
        const struct gs_slice order = read_text(query, ORDER);
        require(query, gs_slice_is(order, "asc") || gs_slice_is(order, "desc"), ORDER, "must be \"asc\" or \"desc\"",
                "");
        wanted->order = gs_slice_is(order, "asc") ? GS_ORDER_ASCENDING : GS_ORDER_DESCENDING;
    }
    wanted->cursor = read_text(query, CURSOR);
    wanted->since = read_text(query, SINCE);
    return query->error;
}

int gs_entries_split_members(struct gs_slice text, uint8_t separator, struct gs_arena *arena,
                             struct gs_entries_wanted *wanted) {
    GS_ASSERT(wanted->member_count == 0);
    struct gs_slice *members = NULL;
    uint32_t capacity = 0;
    while (text.bytes != NULL) {
        const uint8_t *end = memchr(text.bytes, separator, text.length);
        const size_t length = end != NULL ? (size_t)(end - text.bytes) : text.length;
        if (wanted->member_count == GS_ENTRIES_MAX) {
            return GS_ETOOBIG;
        }
        gs_arena_grow(arena, (void *)&members, wanted->member_count, &capacity, 8, sizeof *members);
        members[wanted->member_count++] = gs_slice_make(text.bytes, length);
        text = end != NULL ? gs_slice_make(end + 1, text.length - length - 1) : (struct gs_slice){0};
    }
    wanted->members = members;
    return 0;
}
