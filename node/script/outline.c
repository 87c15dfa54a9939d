#include "node/script/outline.h"

#include <globalstate/error.h>

#include <string.h>

enum { MARGIN = 4 };

bool gs_outline_is(const struct gs_outline *outline, uint32_t at, const char *words) {
    const struct gs_slice text = outline->tokens[at].token.text;
    while (*words != '\0') {
        const size_t length = strcspn(words, " ");
        if (length == text.length && memcmp(words, text.bytes, length) == 0) {
            return true;
        }
        words += length + (words[length] == ' ' ? 1 : 0);
    }
    return false;
}

bool gs_outline_is_same(const struct gs_outline *outline, uint32_t a, uint32_t b) {
    return gs_slice_compare(outline->tokens[a].token.text, outline->tokens[b].token.text) == 0;
}

bool gs_outline_is_operator(const struct gs_outline *outline, uint32_t at) {
    return gs_outline_is(outline, at, "or and < > <= >= ~= == | ~ & << >> .. + - * / // % ^");
}

int gs_outline_add(struct gs_outline *outline, struct gs_outline_source source, struct gs_arena *arena) {
    const struct gs_outline_source *kept = gs_arena_copy(arena, &source, sizeof source);
    const uint32_t start = outline->count + MARGIN - 1;
    struct gs_token token = {0};
    for (uint32_t outer = 0, empty_count = 0; empty_count < 2 * MARGIN; outline->count++) {
        const uint32_t at = outline->count;
        if (kept == NULL ||
            gs_arena_grow(arena, (void *)&outline->tokens, at, &outline->capacity, 256, sizeof *outline->tokens) != 0) {
            return GS_ENOMEM;
        }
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
    return 0;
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
    uint32_t sign = gs_outline_skip_operand(outline, at);
    while (gs_outline_is(outline, sign, ",")) {
        sign = gs_outline_skip_operand(outline, sign + 1);
    }
    if (!gs_outline_is(outline, sign, "=") || gs_outline_is(outline, outline->tokens[at].outer, "{")) {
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
    while (!gs_outline_is(outline, function, "(")) {
        function++;
    }
    return function;
}

static bool opens_parameters(const struct gs_outline *outline, uint32_t at) {
    const uint32_t outer = outline->tokens[at].outer;
    return gs_outline_is(outline, outer, "function") && gs_outline_parameters(outline, outer) == at;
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
    while (!gs_outline_is(outline, after, "do")) {
        after = gs_outline_skip(outline, after);
    }
    variable.end = tokens[after].closing;
    return variable;
}

struct gs_outline_variable gs_outline_variable(const struct gs_outline *outline, uint32_t at) {
    for (uint32_t each = at; outline->tokens[each].token.kind != GS_TOKEN_END; each--) {
        if (!gs_outline_is_same(outline, each, at)) {
            continue;
        }
        const struct gs_outline_variable variable = read_declaration(outline, each);
        const bool is_in_value =
            variable.value != 0 && variable.value <= at && at < gs_outline_skip_expression(outline, variable.value);
        if (at < variable.end && !is_in_value) {
            return variable;
        }
    }
    return (struct gs_outline_variable){.end = outline->count - MARGIN};
}
