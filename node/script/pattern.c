#include "node/script/pattern.h"

#include <ctype.h>
#include <string.h>

struct matching {
    const struct gs_pattern *pattern;
    struct gs_slice subject;
    int64_t *steps;
    struct gs_pattern_match *match;
};

static const size_t NOWHERE = SIZE_MAX;

/* Passes over the class that begins at `at`: a byte, %x or [set]. 0 if it does not end. */
static size_t class_length(struct gs_slice text, size_t at) {
    if (text.bytes[at] == '%') {
        return at + 1 < text.length ? 2 : 0;
    }
    if (text.bytes[at] != '[') {
        return 1;
    }
    size_t end = at + 1;
    end += end < text.length && text.bytes[end] == '^';
    do { /* a ] that comes first is a member */
        if (end >= text.length) {
            return 0;
        }
        end += text.bytes[end] == '%' ? 2 : 1;
    } while (end >= text.length || text.bytes[end] != ']');
    return end + 1 - at;
}

static const char *parse_capture(struct gs_pattern *pattern, struct gs_pattern_item *item, struct gs_slice text,
                                 size_t *at, bool *open) {
    if (text.bytes[*at] == ')') {
        uint32_t capture = pattern->capture_count;
        while (capture > 0 && !open[capture - 1]) {
            capture--;
        }
        if (capture == 0) {
            return "a pattern closes a capture that is not open";
        }
        open[capture - 1] = false;
        item->kind = GS_PATTERN_CLOSE;
        item->capture = (uint8_t)(capture - 1);
        *at += 1;
        return NULL;
    }
    if (pattern->capture_count == GS_PATTERN_CAPTURES_MAX) {
        return "a pattern has more than 32 captures";
    }
    bool is_position = *at + 1 < text.length && text.bytes[*at + 1] == ')';
    item->kind = is_position ? GS_PATTERN_POSITION : GS_PATTERN_OPEN;
    item->capture = (uint8_t)pattern->capture_count++;
    open[item->capture] = !is_position;
    *at += is_position ? 2 : 1;
    return NULL;
}

/* %b, %f and %1; false if it is a class. */
static bool parse_special(struct gs_pattern *pattern, struct gs_pattern_item *item, struct gs_slice text, size_t *at,
                          const bool *open, const char **ret_problem) {
    int letter = *at + 1 < text.length ? text.bytes[*at + 1] : 0;
    if (text.bytes[*at] != '%' || (letter != 'b' && letter != 'f' && !isdigit(letter))) {
        return false;
    }
    size_t length = 0;
    *at += 2;
    if (letter == 'b') {
        item->kind = GS_PATTERN_BALANCED;
        length = 2;
        *ret_problem = text.length - *at < 2 ? "a pattern is missing the two bytes after %b" : NULL;
    } else if (letter == 'f') {
        item->kind = GS_PATTERN_FRONTIER;
        length = *at < text.length && text.bytes[*at] == '[' ? class_length(text, *at) : 0;
        *ret_problem = length == 0 ? "a pattern is missing the [set] after %f" : NULL;
    } else {
        item->kind = GS_PATTERN_AGAIN;
        item->capture = (uint8_t)(letter - '1');
        bool closed = letter != '0' && item->capture < pattern->capture_count && !open[item->capture];
        *ret_problem = closed ? NULL : "a pattern refers to a capture that is not closed";
    }
    if (*ret_problem == NULL) {
        item->text = gs_slice_make(text.bytes + *at, length);
        *at += length;
    }
    return true;
}

static const char *parse_item(struct gs_pattern *pattern, struct gs_pattern_item *item, struct gs_slice text,
                              size_t *at, bool *open) {
    const char *problem = NULL;
    if (text.bytes[*at] == '(' || text.bytes[*at] == ')') {
        return parse_capture(pattern, item, text, at, open);
    }
    if (parse_special(pattern, item, text, at, open, &problem)) {
        return problem;
    }
    size_t length = class_length(text, *at);
    if (length == 0) {
        return text.bytes[*at] == '[' ? "a pattern is missing a ]" : "a pattern ends with %";
    }
    item->kind = GS_PATTERN_ONE;
    item->text = gs_slice_make(text.bytes + *at, length);
    *at += length;
    if (*at < text.length && text.bytes[*at] != 0 && strchr("*+-?", text.bytes[*at]) != NULL) {
        item->repeat = (char)text.bytes[*at];
        *at += 1;
    }
    return NULL;
}

const char *gs_pattern_parse(struct gs_slice text, struct gs_pattern *ret_pattern) {
    struct gs_pattern *pattern = ret_pattern;
    bool open[GS_PATTERN_CAPTURES_MAX] = {false};
    pattern->count = 0;
    pattern->capture_count = 0;
    pattern->anchored = text.length > 0 && text.bytes[0] == '^';
    pattern->to_end = false;
    for (size_t at = pattern->anchored; at < text.length;) {
        if (text.bytes[at] == '$' && at + 1 == text.length) {
            pattern->to_end = true;
            break;
        }
        if (pattern->count == GS_PATTERN_ITEMS_MAX) {
            return "a pattern has more than 64 items";
        }
        struct gs_pattern_item *item = &pattern->items[pattern->count++];
        *item = (struct gs_pattern_item){0};
        const char *problem = parse_item(pattern, item, text, &at, open);
        if (problem != NULL) {
            return problem;
        }
    }
    for (uint32_t i = 0; i < pattern->capture_count; i++) {
        if (open[i]) {
            return "a pattern does not close a capture";
        }
    }
    return NULL;
}

static bool in_letter_class(int byte, int letter) {
    bool is;
    switch (tolower(letter)) {
    case 'a':
        is = isalpha(byte) != 0;
        break;
    case 'c':
        is = iscntrl(byte) != 0;
        break;
    case 'd':
        is = isdigit(byte) != 0;
        break;
    case 'g':
        is = isgraph(byte) != 0;
        break;
    case 'l':
        is = islower(byte) != 0;
        break;
    case 'p':
        is = ispunct(byte) != 0;
        break;
    case 's':
        is = isspace(byte) != 0;
        break;
    case 'u':
        is = isupper(byte) != 0;
        break;
    case 'w':
        is = isalnum(byte) != 0;
        break;
    case 'x':
        is = isxdigit(byte) != 0;
        break;
    default:
        return byte == letter; /* %. is a full stop */
    }
    return is != (isupper(letter) != 0);
}

static bool in_set(int byte, struct gs_slice set) {
    const uint8_t *at = set.bytes + 1;
    const uint8_t *end = set.bytes + set.length - 1; /* the ] */
    bool inside = *at != '^';
    at += !inside;
    while (at < end) {
        if (*at == '%') {
            if (in_letter_class(byte, at[1])) {
                return inside;
            }
            at += 2;
        } else if (at + 2 < end && at[1] == '-') {
            if (at[0] <= byte && byte <= at[2]) {
                return inside;
            }
            at += 3;
        } else if (*at++ == byte) {
            return inside;
        }
    }
    return !inside;
}

static bool in_class(int byte, struct gs_slice text) {
    switch (text.bytes[0]) {
    case '.':
        return true;
    case '%':
        return in_letter_class(byte, text.bytes[1]);
    case '[':
        return in_set(byte, text);
    default:
        return text.bytes[0] == byte;
    }
}

static int byte_at(const struct matching *m, size_t at) {
    return at < m->subject.length ? m->subject.bytes[at] : 0;
}

/* Whether the byte at `at` is there and of the item's class. Every way through a pattern leads through here. */
static bool is_one(const struct matching *m, const struct gs_pattern_item *item, size_t at) {
    *m->steps -= 1 + (int64_t)(item->text.length / 8);
    return *m->steps > 0 && at < m->subject.length && in_class(m->subject.bytes[at], item->text);
}

static size_t match_from(const struct matching *m, uint32_t index, size_t at);

/* Matches a greedy or lazy repetition, with backtracking. */
static size_t match_repeated(const struct matching *m, uint32_t index, size_t at) {
    const struct gs_pattern_item *item = &m->pattern->items[index];
    size_t least = at + (item->repeat == '+');
    if (item->repeat == '-') {
        for (;; at++) {
            size_t end = match_from(m, index + 1, at);
            if (end != NOWHERE || !is_one(m, item, at)) {
                return end;
            }
        }
    }
    size_t most = at;
    while ((item->repeat != '?' || most == at) && is_one(m, item, most)) {
        most++;
    }
    for (; most >= least && *m->steps > 0; most--) {
        size_t end = match_from(m, index + 1, most);
        if (end != NOWHERE || most == 0) {
            return end;
        }
        *m->steps -= 1;
    }
    return NOWHERE;
}

static size_t pass_balanced(const struct matching *m, const struct gs_pattern_item *item, size_t at) {
    if (at >= m->subject.length || m->subject.bytes[at] != item->text.bytes[0]) {
        return NOWHERE;
    }
    size_t depth = 1;
    for (size_t end = at + 1; end < m->subject.length; end++) {
        *m->steps -= 1;
        if (m->subject.bytes[end] == item->text.bytes[1]) {
            if (--depth == 0) {
                return end + 1;
            }
        } else if (m->subject.bytes[end] == item->text.bytes[0]) {
            depth++;
        }
    }
    return NOWHERE;
}

static size_t pass_again(const struct matching *m, const struct gs_pattern_item *item, size_t at) {
    if (m->match->captures[item->capture].is_position) {
        return NOWHERE;
    }
    size_t start = m->match->captures[item->capture].start;
    size_t length = m->match->captures[item->capture].end - start;
    *m->steps -= (int64_t)(length / 64);
    bool same =
        length <= m->subject.length - at && memcmp(m->subject.bytes + start, m->subject.bytes + at, length) == 0;
    return same ? at + length : NOWHERE;
}

/* What an item takes that can match in one way only, or NOWHERE. */
static size_t pass(const struct matching *m, const struct gs_pattern_item *item, size_t at) {
    switch (item->kind) {
    case GS_PATTERN_ONE:
        return is_one(m, item, at) ? at + 1 : NOWHERE;
    case GS_PATTERN_OPEN:
    case GS_PATTERN_POSITION:
        m->match->captures[item->capture].start = at;
        m->match->captures[item->capture].end = at;
        m->match->captures[item->capture].is_position = item->kind == GS_PATTERN_POSITION;
        return at;
    case GS_PATTERN_CLOSE:
        m->match->captures[item->capture].end = at;
        return at;
    case GS_PATTERN_BALANCED:
        return pass_balanced(m, item, at);
    case GS_PATTERN_FRONTIER:
        return !in_set(at == 0 ? 0 : byte_at(m, at - 1), item->text) && in_set(byte_at(m, at), item->text) ? at
                                                                                                           : NOWHERE;
    case GS_PATTERN_AGAIN:
        return pass_again(m, item, at);
    }
    return NOWHERE;
}

/* Where the items from `index` on end when they begin at `at`, or NOWHERE. Calls itself once for each repeated item at
 * most, so that the pattern bounds the depth, not the subject. A capture that a failed way has set is set again by
 * each other way, since the items before it are the same. */
static size_t match_from(const struct matching *m, uint32_t index, size_t at) {
    for (; index < m->pattern->count; index++) {
        const struct gs_pattern_item *item = &m->pattern->items[index];
        *m->steps -= 1 + (int64_t)(item->text.length / 8);
        if (*m->steps <= 0) {
            return NOWHERE;
        }
        if (item->repeat != 0) {
            return match_repeated(m, index, at);
        }
        at = pass(m, item, at);
        if (at == NOWHERE) {
            return NOWHERE;
        }
    }
    return !m->pattern->to_end || at == m->subject.length ? at : NOWHERE;
}

int gs_pattern_find(const struct gs_pattern *pattern, struct gs_slice subject, size_t from, int64_t *steps,
                    struct gs_pattern_match *ret_match) {
    struct matching m = {.pattern = pattern, .subject = subject, .steps = steps, .match = ret_match};
    for (size_t start = from; start <= subject.length; start++) {
        size_t end = match_from(&m, 0, start);
        if (*steps <= 0) {
            return -1;
        }
        if (end != NOWHERE) {
            ret_match->start = start;
            ret_match->end = end;
            return 1;
        }
        if (pattern->anchored) {
            break;
        }
        *steps -= 1;
    }
    return 0;
}
