#include "node/service/request/query.h"

#include "node/history/past.h"
#include "node/service/context.h"
#include "node/service/request/text.h"

enum { NAME_SHOWN_MAX = 64, TIME_MAX = 64, OFFSET_SIZE = 6 /* "+02:00" */ };

struct gs_slice gs_digits_trim_fraction(struct gs_slice text) {
    size_t end = text.length;
    while (end > 0 && text.bytes[end - 1] == '0') {
        end--;
    }
    return end > 1 && end < text.length && text.bytes[end - 1] == '.' ? gs_slice_make(text.bytes, end - 1) : text;
}

static bool read_number(struct gs_slice text, uint64_t *ret_number) {
    return gs_digits_parse(gs_digits_trim_fraction(text), ret_number);
}

static bool read_score(struct gs_slice text, int64_t *ret_score) {
    text = gs_digits_trim_fraction(text);
    bool negative = text.length > 1 && text.bytes[0] == '-';
    int64_t score = 0;
    bool ok = text.length > 0;
    for (size_t i = negative ? 1 : 0; ok && i < text.length; i++) {
        int digit = text.bytes[i] - '0';
        ok = digit >= 0 && digit <= 9 && !__builtin_mul_overflow(score, 10, &score) &&
             !__builtin_add_overflow(score, negative ? -digit : digit, &score);
    }
    *ret_score = ok ? score : *ret_score;
    return ok;
}

static const struct gs_query_parameter *find(const struct gs_route *route, struct gs_slice name) {
    for (size_t i = 0; i < route->parameter_count; i++) {
        if (gs_slice_is(name, route->parameters[i].name)) {
            return &route->parameters[i];
        }
    }
    return NULL;
}

static bool is_word(struct gs_slice value, const char *words) {
    struct gs_slice rest = gs_text_slice(words);
    struct gs_slice word;
    while (gs_slice_next(&rest, ' ', &word)) {
        if (gs_slice_compare(word, value) == 0) {
            return true;
        }
    }
    return false;
}

/* Restores the plus sign of an unencoded offset such as "+02:00", which query decoding has turned into a space. */
static bool read_time(struct gs_slice text, uint64_t *ret_ms) {
    uint8_t copy[TIME_MAX];
    if (text.length > sizeof copy) {
        return false;
    }
    if (text.length > 0) {
        memcpy(copy, text.bytes, text.length);
    }
    if (text.length > OFFSET_SIZE && copy[text.length - OFFSET_SIZE] == ' ') {
        copy[text.length - OFFSET_SIZE] = '+';
    }
    return gs_time_parse(gs_digits_trim_fraction(gs_slice_make(copy, text.length)), ret_ms) == 0;
}

static int check_value(const struct gs_query_patterns *patterns, const struct gs_query_parameter *query,
                       struct gs_slice value, struct gs_problem *problem) {
    uint64_t number = 0;
    int64_t score = 0;
    switch (query->form) {
    case GS_QUERY_TEXT:
        return 0;
    case GS_QUERY_INTEGER:
        return read_number(value, &number) && number >= query->min && number <= query->max
                   ? 0
                   : gs_problem_set(problem, GS_EINVAL, query->name, "must be an integer from %llu to %llu",
                                    (unsigned long long)query->min, (unsigned long long)query->max);
    case GS_QUERY_SCORE:
        return read_score(value, &score) ? 0
                                         : gs_problem_set(problem, GS_EINVAL, query->name, "must be a 64-bit integer");
    case GS_QUERY_WORD:
        return is_word(value, query->wanted)
                   ? 0
                   : gs_problem_set(problem, GS_EINVAL, query->name, "must be one of: %s", query->wanted);
    case GS_QUERY_PATTERN:
        return gs_query_pattern_fits(patterns, query->pattern, value)
                   ? 0
                   : gs_problem_set(problem, GS_EINVAL, query->name, "must be %s", query->wanted);
    case GS_QUERY_TIME:
        return read_time(value, &number) ? 0
                                         : gs_problem_set(problem, GS_EINVAL, query->name,
                                                          "must be a time (RFC 3339), or milliseconds since 1970");
    case GS_QUERY_VERSION_OR_TIME:
        return read_number(value, &number) || read_time(value, &number)
                   ? 0
                   : gs_problem_set(problem, GS_EINVAL, query->name, "must be a version or a time (RFC 3339)");
    }
    return 0;
}

static bool is_repeated(const struct gs_target *target, uint32_t index) {
    for (uint32_t i = 0; i < index; i++) {
        if (gs_slice_compare(target->parameters[i].name, target->parameters[index].name) == 0) {
            return true;
        }
    }
    return false;
}

static int check_one(const struct gs_request *request, uint32_t index, struct gs_problem *problem) {
    const struct gs_parameter *parameter = &request->target.parameters[index];
    const struct gs_query_parameter *query = find(request->route, parameter->name);
    int shown = (int)(parameter->name.length > NAME_SHOWN_MAX ? NAME_SHOWN_MAX : parameter->name.length);
    if ((query == NULL || !query->repeatable) && is_repeated(&request->target, index)) {
        return gs_problem_set(problem, GS_EREQUEST, NULL, "the query parameter \"%.*s\" appears more than once", shown,
                              (const char *)parameter->name.bytes);
    }
    if (query == NULL) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the query parameter \"%.*s\" is not supported by this route",
                              shown, (const char *)parameter->name.bytes);
    }
    return check_value(&request->service->query_patterns, query, parameter->value, problem);
}

int gs_query_check(const struct gs_request *request, struct gs_fault *fault) {
    const struct gs_route *route = request->route;
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < request->target.parameter_count; i++) {
        error = check_one(request, i, &fault->problem);
    }
    for (size_t i = 0; error == 0 && i < route->parameter_count; i++) {
        if (route->parameters[i].required && gs_query_text(request, route->parameters[i].name).bytes == NULL) {
            error = gs_problem_set(&fault->problem, GS_EINVAL, route->parameters[i].name, "is required");
        }
    }
    return error;
}

struct gs_slice gs_query_text(const struct gs_request *request, const char *name) {
    return gs_target_parameter(&request->target, name);
}

bool gs_query_is(const struct gs_request *request, const char *name, const char *word) {
    return gs_slice_is(gs_query_text(request, name), word);
}

uint64_t gs_query_uint(const struct gs_request *request, const char *name) {
    uint64_t number = 0;
    if (!read_number(gs_query_text(request, name), &number)) {
        const struct gs_query_parameter *query = find(request->route, gs_text_slice(name));
        number = query != NULL ? query->absent : 0;
    }
    return number;
}

int64_t gs_query_score(const struct gs_request *request, const char *name) {
    int64_t score = 0;
    (void)read_score(gs_query_text(request, name), &score);
    return score;
}

uint64_t gs_query_time(const struct gs_request *request, const char *name, uint64_t absent) {
    struct gs_slice text = gs_query_text(request, name);
    uint64_t ms = 0;
    return text.bytes != NULL && read_time(text, &ms) ? ms : absent;
}
