#include "node/script/analysis/outline.h"

#include <string.h>

enum { MARGIN = 4 };
enum { STEPS_BASE = 1000000, STEPS_PER_TOKEN = 200 }; /* the limit of work */
enum { ANY_USE, DEFINITIONS };                        /* the groups that belong to no variable */

/* The occurrences of one word that are in one group. */
struct gs_outline_chain {
    uint32_t group, first, last;
};

/* Every small unit of work calls it. */
static void count_step(const struct gs_outline *outline) {
    if (++outline->facts->outline_work > STEPS_BASE + ((uint64_t)STEPS_PER_TOKEN * outline->count)) {
        lua_pushnil(outline->facts->lua);
        (void)lua_error(outline->facts->lua);
    }
}

bool gs_outline_is(const struct gs_outline *outline, uint32_t at, const char *words) {
    count_step(outline);
    return gs_token_is_any(outline->tokens[at].token.text, words);
}

bool gs_outline_is_same(const struct gs_outline *outline, uint32_t a, uint32_t b) {
    count_step(outline);
    return gs_slice_compare(outline->tokens[a].token.text, outline->tokens[b].token.text) == 0;
}

bool gs_outline_is_operator(const struct gs_outline *outline, uint32_t at) {
    count_step(outline);
    return gs_token_priority(outline->tokens[at].token) > 0;
}

void gs_outline_add(struct gs_outline *outline) {
    const struct gs_facts *facts = outline->facts;
    const struct gs_outline_source source = {facts->library, facts->source};
    const struct gs_outline_source *kept =
        gs_room_need(facts->lua, gs_arena_copy(facts->arena, &source, sizeof source));
    const uint32_t start = outline->count + MARGIN - 1;
    struct gs_token token = {0};
    for (uint32_t outer = 0, empty_count = 0; empty_count < 2 * MARGIN; outline->count++) {
        const uint32_t at = outline->count;
        gs_facts_grow(facts, (void *)&outline->tokens, at, &outline->capacity, sizeof *outline->tokens);
        token = at > start && empty_count == MARGIN ? gs_token_next(source.text, token) : (struct gs_token){0};
        empty_count += token.kind == GS_TOKEN_END ? 1 : 0;
        outline->tokens[at] = (struct gs_outline_token){.token = token, .source = kept, .outer = outer};
        if (at == start || gs_outline_is(outline, at, "( [ { function if do repeat")) {
            outer = at;
        } else if (outer != 0 && (token.kind == GS_TOKEN_END || gs_outline_is(outline, at, ") ] } end until"))) {
            outline->tokens[outer].closing = at;
            outer = outline->tokens[outer].outer;
        }
    }
}

uint32_t gs_outline_skip(const struct gs_outline *outline, uint32_t at) {
    return (outline->tokens[at].closing != 0 ? outline->tokens[at].closing : at) + 1;
}

uint32_t gs_outline_skip_operand(const struct gs_outline *outline, uint32_t at) {
    while (gs_outline_is(outline, at, "not - # ~")) {
        at++;
    }
    for (at = gs_outline_skip(outline, at);;) {
        if (gs_outline_is(outline, at, ". :")) {
            at += 2;
        } else if (gs_outline_is(outline, at, "( [ {") || outline->tokens[at].token.kind == GS_TOKEN_STRING) {
            at = gs_outline_skip(outline, at);
        } else {
            return at;
        }
    }
}

uint32_t gs_outline_skip_expression(const struct gs_outline *outline, uint32_t at) {
    at = gs_outline_skip_operand(outline, at);
    while (gs_outline_is_operator(outline, at)) {
        at = gs_outline_skip_operand(outline, at + 1);
    }
    return at;
}

uint32_t gs_outline_expression(const struct gs_outline *outline, uint32_t first, uint32_t index) {
    if (outline->tokens[first].token.kind == GS_TOKEN_END ||
        gs_outline_is(outline, first, ") ; end else elseif until")) {
        return 0;
    }
    for (; index > 0; index--) {
        first = gs_outline_skip_expression(outline, first);
        if (!gs_outline_is(outline, first++, ",")) {
            return 0;
        }
    }
    return first;
}

uint32_t gs_outline_assigned(const struct gs_outline *outline, uint32_t at) {
    if (gs_outline_is(outline, outline->tokens[at].outer, "{ (")) {
        return 0;
    }
    uint32_t sign = gs_outline_skip_operand(outline, at);
    while (gs_outline_is(outline, sign, ",")) {
        sign = gs_outline_skip_operand(outline, sign + 1);
    }
    if (!gs_outline_is(outline, sign, "=")) {
        return 0;
    }
    uint32_t index = 0;
    for (; gs_outline_is(outline, at - 1, ","); index++) { /* `at` moves to the start of the previous target */
        for (at -= 2; gs_outline_is(outline, at, ") ]") || gs_outline_is(outline, at - 1, ". :");) {
            at = gs_outline_is(outline, at, ") ]") ? outline->tokens[at].outer - 1 : at - 2;
        }
    }
    return gs_outline_expression(outline, sign + 1, index);
}

uint32_t gs_outline_function(const struct gs_outline *outline, uint32_t at) {
    do {
        at = outline->tokens[at].outer;
    } while (outline->tokens[at].outer != 0 && !gs_outline_is(outline, at, "function"));
    return at;
}

uint32_t gs_outline_parameters(const struct gs_outline *outline, uint32_t function) {
    while (outline->tokens[function].token.kind != GS_TOKEN_END && !gs_outline_is(outline, function, "(")) {
        function++;
    }
    return function;
}

static bool opens_parameters(const struct gs_outline *outline, uint32_t at) {
    const uint32_t outer = outline->tokens[at].outer;
    return gs_outline_is(outline, at, "(") && gs_outline_is(outline, outer, "function") &&
           gs_outline_parameters(outline, outer) == at;
}

uint32_t gs_outline_definition(const struct gs_outline *outline, uint32_t at) {
    if (gs_outline_is(outline, at + 1, "=") && gs_outline_is(outline, at + 2, "function")) {
        return at + 2;
    }
    return opens_parameters(outline, at + 1) ? outline->tokens[at + 1].outer : 0;
}

/* Returns a global unless the name at `at` is being declared. */
static struct gs_outline_variable read_declaration(const struct gs_outline *outline, uint32_t at) {
    const struct gs_outline_token *tokens = outline->tokens;
    if (gs_outline_is(outline, tokens[at].outer, "{")) {
        return (struct gs_outline_variable){0};
    }
    uint32_t before = at - 1;
    uint32_t after = at + (gs_outline_is(outline, at + 1, "<") ? 4 : 1); /* an attribute */
    while (gs_outline_is(outline, before, ",") && tokens[before - 1].token.kind == GS_TOKEN_WORD) {
        before -= 2;
    }
    struct gs_outline_variable variable = {.name = at, .index = (at - 1 - before) / 2};
    const bool is_function = gs_outline_is(outline, before, "function") && gs_outline_is(outline, before - 1, "local");
    if (opens_parameters(outline, before) || is_function) {
        variable.kind = is_function ? GS_VARIABLE_LOCAL : GS_VARIABLE_PARAMETER;
        variable.end = tokens[tokens[before].outer].closing;
        return variable;
    }
    if (!gs_outline_is(outline, before, "local for")) {
        return (struct gs_outline_variable){0};
    }
    while (gs_outline_is(outline, after, ",")) {
        after += 2;
    }
    if (gs_outline_is(outline, before, "local")) {
        variable.kind = GS_VARIABLE_LOCAL;
        variable.value =
            gs_outline_is(outline, after, "=") ? gs_outline_expression(outline, after + 1, variable.index) : 0;
        variable.end = tokens[tokens[at].outer].closing;
        return variable;
    }
    variable.kind = GS_VARIABLE_LOOP;
    variable.value = gs_outline_is(outline, after, "in") ? after + 1 : 0;
    while (tokens[after].token.kind != GS_TOKEN_END && !gs_outline_is(outline, after, "do")) {
        after = gs_outline_skip(outline, after);
    }
    variable.end = tokens[after].closing;
    return variable;
}

struct gs_outline_variable gs_outline_variable(const struct gs_outline *outline, uint32_t at) {
    const uint32_t declaration = outline->tokens[at].declaration;
    return declaration != 0 ? read_declaration(outline, declaration) : (struct gs_outline_variable){0};
}

/* Returns an empty chain if the group does not have the word. */
static struct gs_outline_chain *find_chain(const struct gs_outline *outline, uint32_t at, uint32_t group) {
    static const uint32_t multiplier = 0x9e3779b1;
    const struct gs_slice text = outline->tokens[at].token.text;
    uint32_t hash = group * multiplier;
    for (size_t i = 0; i < text.length; i++) {
        hash = (hash ^ text.bytes[i]) * multiplier;
    }
    for (hash ^= hash >> 16;; hash++) {
        struct gs_outline_chain *chain = &outline->chains[hash & outline->chain_mask];
        if (chain->first == 0 || (gs_outline_is_same(outline, chain->first, at) && chain->group == group)) {
            return chain;
        }
    }
}

/* Returns the previous end of the chain, or 0. */
static uint32_t append(const struct gs_outline *outline, uint32_t at, uint32_t group) {
    struct gs_outline_chain *chain = find_chain(outline, at, group);
    const uint32_t last = chain->last;
    *chain = (struct gs_outline_chain){group, last != 0 ? chain->first : at, at};
    return last;
}

uint32_t gs_outline_first_same(const struct gs_outline *outline, uint32_t at) {
    return find_chain(outline, at, ANY_USE)->first;
}

uint32_t gs_outline_first_definition(const struct gs_outline *outline, uint32_t at) {
    return find_chain(outline, at, DEFINITIONS)->first;
}

/* Each variable has one group for itself, and one for its members. */
static uint32_t group_of(const struct gs_outline *outline, uint32_t name, bool is_member) {
    const uint32_t declaration = outline->tokens[name].declaration;
    const uint32_t number = declaration != 0 ? declaration : outline->count + gs_outline_first_same(outline, name);
    return (2 * number) + (is_member ? 1 : 0);
}

uint32_t gs_outline_first_use(const struct gs_outline *outline, uint32_t name, uint32_t member) {
    return find_chain(outline, member != 0 ? member : name, group_of(outline, name, member != 0))->first;
}

/* Finds the declaration of a word from that of its `previous` occurrence, which may be 0. */
static void resolve(const struct gs_outline *outline, uint32_t at, uint32_t previous) {
    struct gs_outline_token *tokens = outline->tokens;
    uint32_t each = tokens[previous].declaration == previous ? previous : tokens[previous].scope;
    while (each != 0 && read_declaration(outline, each).end <= at) {
        each = tokens[each].scope;
    }
    tokens[at].scope = each;
    for (each = at; each != 0; each = tokens[each].scope) {
        const struct gs_outline_variable variable = read_declaration(outline, each);
        const bool is_in_value =
            variable.value != 0 && variable.value <= at && at < gs_outline_skip_expression(outline, variable.value);
        if (at < variable.end && !is_in_value) {
            break;
        }
    }
    tokens[at].declaration = each;
}

static void index_word(const struct gs_outline *outline, uint32_t at) {
    struct gs_outline_token *tokens = outline->tokens;
    uint32_t previous = append(outline, at, ANY_USE);
    tokens[previous].next_same = previous != 0 ? at : 0;
    resolve(outline, at, previous);
    if (gs_outline_definition(outline, at) != 0) {
        previous = append(outline, at, DEFINITIONS);
        tokens[previous].next_definition = previous != 0 ? at : 0;
    }
    const bool is_member = gs_outline_is(outline, at - 1, ". :");
    if (!is_member || (tokens[at - 2].token.kind == GS_TOKEN_WORD && !gs_outline_is(outline, at - 3, ". :"))) {
        previous = append(outline, at, group_of(outline, is_member ? at - 2 : at, is_member));
        tokens[previous].next_use = previous != 0 ? at : 0;
        tokens[at].previous_use = previous;
    }
}

void gs_outline_index(struct gs_outline *outline) {
    size_t word_count = 0;
    for (uint32_t at = 0; at < outline->count; at++) {
        word_count += outline->tokens[at].token.kind == GS_TOKEN_WORD ? 1 : 0;
    }
    size_t size = 1;
    while (size <= 4 * word_count) { /* A word is in at most three chains. */
        size *= 2;
    }
    outline->chains =
        gs_room_need(outline->facts->lua, gs_arena_alloc(outline->facts->arena, size * sizeof *outline->chains));
    memset(outline->chains, 0, size * sizeof *outline->chains);
    outline->chain_mask = (uint32_t)size - 1;
    for (uint32_t at = 0; at < outline->count; at++) {
        if (outline->tokens[at].token.kind == GS_TOKEN_WORD) {
            index_word(outline, at);
        }
    }
}
