#include "node/script/analysis/lint_conversions.h"

#include <globalstate/map_keys.h>

enum { OPERAND_TOKENS_MAX = 32, SEARCHED_TOKENS_MAX = 100 };

/* `tostring(k)` is the STRING of `k`, and `7` is the NUMBER of 7. */
struct key {
    struct gs_slice base;
    enum { AS_IS, STRING, NUMBER } form;
};

/* The expression `table[key]`. */
struct member {
    struct gs_slice table;
    struct key key;
    struct gs_token after;
};

struct search {
    struct gs_slice source;
    struct gs_slice alias; /* a variable that holds `converted`, or empty */
    struct key converted;
};

static bool is(struct gs_token token, const char *words) {
    return gs_token_is_any(token.text, words);
}

static struct gs_token next(const struct search *search, struct gs_token token) {
    return gs_token_next(search->source, token);
}

static struct gs_slice span(struct gs_token first, struct gs_token last) {
    return gs_slice_make(first.text.bytes, (size_t)(last.text.bytes - first.text.bytes) + last.text.length);
}

/* Returns the last token of the operand that begins with `token`, and sets `*index` to its last outer `[`. */
static struct gs_token end_operand(const struct search *search, struct gs_token token, struct gs_token *index) {
    for (int depth = 0, left = OPERAND_TOKENS_MAX; left > 0; left--) {
        const struct gs_token following = next(search, token);
        if (following.kind == GS_TOKEN_END || (depth == 0 && !is(token, ".") && !is(following, "( [ ."))) {
            break;
        }
        *index = depth == 0 && is(following, "[") ? following : *index;
        depth += is(following, "( [") - is(following, ") ]");
        token = following;
    }
    return token;
}

/* Reads the key that begins with `*token`, and moves behind it. */
static struct key read_key(const struct search *search, struct gs_token *token) {
    struct gs_token first = *token, unused = {};
    struct gs_token last = end_operand(search, first, &unused);
    struct key key = {.base = span(first, last)};
    *token = next(search, last);
    if (is(*token, "..")) {
        const struct gs_token second = next(search, *token);
        last = end_operand(search, second, &unused);
        *token = next(search, last);
        return is(first, "\"\" ''")    ? (struct key){span(second, last), STRING}
               : is(second, "\"\" ''") ? (struct key){key.base, STRING}
                                       : (struct key){span(first, last), AS_IS};
    }
    first = is(first, "math") ? next(search, next(search, first)) : first;
    if (is(first, "tostring tonumber tointeger") && is(next(search, first), "(")) {
        const struct gs_token inner = next(search, next(search, first));
        return (struct key){span(inner, end_operand(search, inner, &unused)), is(first, "tostring") ? STRING : NUMBER};
    }
    if (gs_key_read_integer(gs_token_plain_text(first), &(int64_t){})) {
        return (struct key){gs_token_plain_text(first), STRING};
    }
    return gs_slice_compare(key.base, search->alias) == 0 ? search->converted : (struct key){key.base, AS_IS};
}

static bool read_member(const struct search *search, struct gs_token first, struct member *ret_member) {
    struct gs_token index = {};
    const struct gs_token last = first.kind == GS_TOKEN_WORD ? end_operand(search, first, &index) : first;
    if (index.kind == GS_TOKEN_END) {
        return false;
    }
    struct gs_token token = next(search, index);
    *ret_member = (struct member){span(first, index), read_key(search, &token), next(search, last)};
    return token.end == last.end;
}

static bool has_other_form(const struct member *a, const struct member *b) {
    return gs_slice_compare(a->table, b->table) == 0 && gs_slice_compare(a->key.base, b->key.base) == 0 &&
           a->key.form != b->key.form;
}

static bool gets_nil(const struct search *search, const struct member *member) {
    return is(member->after, "=") && is(next(search, member->after), "nil");
}

/* Returns the line on which the statement at `first`, or code after it, removes the member that it assigns, or 0. A
 * removal under a condition counts only if the condition tests the key, and not the value. */
static int find_removal(const struct search *search, struct gs_token first) {
    struct member assigned, other;
    if (!read_member(search, first, &assigned) || gets_nil(search, &assigned)) {
        return 0;
    }
    if (is(assigned.after, ",")) { /* Lua assigns from right to left. */
        const bool is_pair = read_member(search, next(search, assigned.after), &other);
        return is_pair && has_other_form(&assigned, &other) && gets_nil(search, &other) ? first.line : 0;
    }
    bool is_certain = true, tests_key = false;
    struct gs_token token = assigned.after;
    for (int depth = 0, left = is(token, "=") ? SEARCHED_TOKENS_MAX : 0; left > 0; left--) {
        const struct gs_token previous = token;
        token = next(search, token);
        depth += is(token, "do if function repeat") - is(token, "end until");
        const bool is_key = gs_slice_compare(token.text, assigned.key.base) == 0 && !is(previous, ".");
        is_certain = is_certain && depth >= 0 && !(depth == 0 && is(token, "else elseif")) &&
                     !(is_key && is(next(search, token), "="));
        tests_key = !is(token, "if else elseif end") &&
                    (tests_key ||
                     (is(previous, "type") && gs_slice_compare(next(search, token).text, assigned.key.base) == 0) ||
                     (is_key && is_certain && search->alias.length > 0 && is(previous, "~=")));
        if (gs_slice_compare(token.text, first.text) == 0 && !is(previous, ".") && read_member(search, token, &other) &&
            has_other_form(&assigned, &other)) {
            tests_key = tests_key || (is_certain && is(previous, "if") && is(other.after, "then"));
            if (gets_nil(search, &other) && (tests_key || (is_certain && depth == 0))) {
                return token.line;
            }
        }
    }
    return 0;
}

void gs_lint_conversions_check(struct gs_facts *facts) {
    struct search search = {.source = facts->source};
    if (!facts->reports || !facts->lint->is_action) {
        return;
    }
    int line = find_removal(&search, *facts->token);
    const struct gs_token name = is(*facts->token, "local") ? next(&search, *facts->token) : *facts->token;
    struct gs_token token = next(&search, name);
    if (is(token, "=")) {
        token = next(&search, token);
        search.converted = read_key(&search, &token);
        search.alias = name.text;
    }
    for (int left = search.converted.form != AS_IS ? OPERAND_TOKENS_MAX : 0; left > 0 && line == 0; left--) {
        line = find_removal(&search, token);
        token = next(&search, token);
    }
    if (line != 0) {
        gs_facts_refuse(
            facts, facts->token->line,
            "this converts a key in place, but 7 and \"7\" are one key, so line %d removes the only member; "
            "delete the conversion, or fill a new table",
            line);
    }
}
