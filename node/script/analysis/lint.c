/* A recursive-descent parser for Lua 5.4 (reference manual, section 9) that tracks what each expression is known to be.
 * It reads only sources that Lua has compiled, which bounds its depth. A first pass collects the assigned names, and a
 * second pass reports (facts.h). */
#include "node/script/analysis/lint.h"

#include "node/script/analysis/lint_conversions.h"
#include "node/script/analysis/lint_keys.h"
#include "node/script/analysis/path_lint.h"
#include "node/script/context.h"
#include "node/script/language.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMER_ACTION_POSITION = 4, TIMER_TIME_POSITION = 6 }; /* among the arguments of ctx.schedule */

static const double integer_limit = 0x1p63;
static const double delay_max_ms = 1e11;  /* three years */
static const double assumed_factor = 1e6; /* stands for all unknown factors of a product, such as a price */

/* Reports an error, and yields the value of the expression that has it. */
#define MISTAKE(parser, ...) ((struct value){.finding = gs_facts_refuse((parser)->facts, __VA_ARGS__)})

enum kind {
    UNKNOWN,
    STRING,
    INTEGER,
    FLOAT,
    FUNCTION,         /* a function expression */
    BUILT_IN,         /* a function of the sandbox */
    BUILT_IN_TABLE,   /* such as `math` */
    LIBRARY,          /* the table that `require` returned */
    CONTEXT,          /* the first parameter of `run` */
    PROBABLE_CONTEXT, /* another parameter with the name `ctx` */
    SCHEDULE,         /* ctx.schedule */
    TAKES_TYPE,       /* another function of `ctx` whose first parameter is a type */
    TAKES_TABLE,      /* ctx.data; after its first argument, `name` is that of the table, or empty */
    ITERATOR,         /* `pairs` or `ipairs` of an argument */
    ARGUMENTS
};

struct value {
    enum kind kind;
    struct gs_slice name;              /* or the text of a string */
    double magnitude;                  /* of an integer */
    bool has_unknown_factor;           /* which `magnitude` does not include */
    struct gs_lint_argument *argument; /* the argument that the value is, or is computed from */
    struct gs_slice function;          /* the name of a function of `ctx`, or of a table such as `math` */
    unsigned arity;                    /* the parameters of a function of `ctx` that ignores others, or 0 */
    uint32_t finding;                  /* if the name does not exist: its finding's index, plus 1 */
    struct gs_shape shape;
};

struct local {
    struct gs_slice name;
    struct value value;
    bool is_assigned; /* by the current statement */
    bool is_pending;  /* its scope has not begun */
};

struct parser {
    struct gs_facts *facts;
    struct gs_lint *lint;
    struct gs_token token;
    struct local *locals;
    uint32_t local_count, local_capacity;
    unsigned function_depth;
    bool has_seen_run;
    bool is_in_run;                  /* and not in a function inside it */
    bool defines_run, defines_check; /* the next function is `run`, or `check` */
    struct gs_shape function;        /* the one that is being read */
};

static struct value read_expression(struct parser *parser, int limit);
static void read_block(struct parser *parser);

static struct gs_token take(struct parser *parser) {
    const struct gs_token token = parser->token;
    parser->token = gs_token_next(parser->facts->source, token);
    return token;
}

static bool is_at(const struct parser *parser, const char *words) {
    return gs_token_is_any(parser->token.text, words);
}

static bool skip(struct parser *parser, const char *words) {
    return is_at(parser, words) && take(parser).kind != GS_TOKEN_END;
}

/* Moves to the next item of a list, or past its `closing` bracket. */
static bool has_item(struct parser *parser, const char *closing) {
    (void)skip(parser, ", ;");
    return parser->token.kind != GS_TOKEN_END && !skip(parser, closing);
}

static void declare(struct parser *parser, struct gs_slice name, struct value value) {
    gs_facts_grow(parser->facts, (void *)&parser->locals, parser->local_count, &parser->local_capacity,
                  sizeof *parser->locals);
    parser->locals[parser->local_count++] = (struct local){.name = name, .value = value};
    if (gs_slice_is(name, "_ENV")) {
        gs_facts_define(parser->facts, NAME("_G"), NAME("*"));
    }
}

struct advice {
    char text[128];
};

/* Returns the end of a message about a missing name, which may be empty. */
static struct advice advise(const struct parser *parser, const char *kind, struct gs_slice name) {
    struct advice advice;
    (void)snprintf(advice.text, sizeof advice.text, "%.*s", TEXT(name));
    const char *text = parser->lint->is_action ? gs_language_replacement(kind, advice.text) : NULL;
    (void)snprintf(advice.text, sizeof advice.text, "%s%s", text != NULL ? "; " : "", text != NULL ? text : "");
    return advice;
}

static struct value read_global(struct parser *parser, struct gs_token name) {
    const int type = gs_facts_ask(parser->facts, GS_FACT_GLOBAL, name.text, NAME(""));
    if (gs_slice_is(name.text, "_ENV")) {
        gs_facts_define(parser->facts, NAME("_G"), NAME("*"));
    }
    if (gs_facts_is_defined(parser->facts, NAME("_G"), name.text)) {
        return (struct value){0};
    }
    if (type != LUA_TNIL) {
        return (struct value){.kind = type == LUA_TTABLE ? BUILT_IN_TABLE : BUILT_IN, .name = name.text};
    }
    const struct advice advice = advise(parser, "global", name.text);
    if (!is_at(parser, ".")) {
        return MISTAKE(parser, name.line, "the global %.*s is not defined%s", TEXT(name.text), advice.text);
    }
    const struct gs_slice member = gs_token_next(parser->facts->source, parser->token).text;
    return MISTAKE(parser, name.line, "%.*s.%.*s does not exist, because the global %.*s is not defined%s",
                   TEXT(name.text), TEXT(member), TEXT(name.text), advice.text);
}

static struct local *find_local(const struct parser *parser, struct gs_slice name) {
    for (uint32_t i = parser->local_count; i > 0; i--) {
        if (!parser->locals[i - 1].is_pending && gs_slice_compare(parser->locals[i - 1].name, name) == 0) {
            return &parser->locals[i - 1];
        }
    }
    return NULL;
}

static struct value read_variable(struct parser *parser, struct gs_token name) {
    const struct local *local = find_local(parser, name.text);
    if (local == NULL) {
        return read_global(parser, name);
    }
    parser->lint->uses_arguments = parser->lint->uses_arguments || local->value.kind == ARGUMENTS;
    struct value value = local->value;
    const bool may_change =
        value.shape.kind == GS_SHAPE_NUMBER && gs_facts_is_defined(parser->facts, NAME("="), name.text);
    value.shape = may_change ? (struct gs_shape){0} : gs_shape_stored(value.shape);
    return value;
}

/* `x = x or {}` keeps what is known of a local, and `x = x + 1` does not define a global. */
static void assign_variable(struct parser *parser, struct gs_slice name) {
    const struct gs_token first = gs_token_next(parser->facts->source, parser->token);
    const bool is_update = is_at(parser, "=") && gs_slice_compare(first.text, name) == 0;
    const struct gs_token second = gs_token_next(parser->facts->source, first);
    struct local *local = find_local(parser, name);
    if (local != NULL) {
        if (local->value.shape.kind == GS_SHAPE_NUMBER) { /* In a loop, earlier code sees the new value too. */
            gs_facts_define(parser->facts, NAME("="), name);
        }
        local->is_assigned = !is_update || !gs_slice_is(second.text, "or");
        if (!local->is_assigned && !gs_slice_is(gs_token_next(parser->facts->source, second).text, "{")) {
            local->value.shape = (struct gs_shape){0};
        }
    } else if (!is_update || second.kind != GS_TOKEN_SYMBOL || gs_slice_is(second.text, "==")) {
        gs_facts_define(parser->facts, NAME("_G"), gs_slice_is(name, "_ENV") ? NAME("*") : name);
        const bool is_function = is_at(parser, "(") || gs_slice_is(first.text, "function");
        parser->defines_run = parser->lint->is_action && gs_slice_is(name, "run") && is_function;
        parser->defines_check = !parser->lint->is_action && gs_slice_is(name, "check") && is_function;
    }
}

static void end_assignment(struct parser *parser) {
    for (uint32_t i = 0; i < parser->local_count; i++) {
        if (parser->locals[i].is_assigned) {
            parser->locals[i] = (struct local){.name = parser->locals[i].name};
        }
    }
}

static struct value value_of(struct gs_lint_argument *argument) {
    const double magnitude = argument != NULL ? argument->magnitude : 0;
    const enum gs_lint_type type = argument != NULL ? argument->type : GS_LINT_UNKNOWN;
    return (struct value){.kind = magnitude > 0 ? INTEGER : UNKNOWN,
                          .magnitude = magnitude,
                          .argument = argument,
                          .shape.kind = type == GS_LINT_NUMBER   ? GS_SHAPE_ID
                                        : type == GS_LINT_MAP    ? GS_SHAPE_OBJECT
                                        : type == GS_LINT_STRING ? GS_SHAPE_STRING
                                                                 : GS_SHAPE_INPUT};
}

/* Reads a member of `args`, or of a part of it. An empty `name` is computed. */
static struct value read_argument(struct parser *parser, const struct gs_lint_argument *parent, struct gs_slice name,
                                  int line) {
    if (name.length == 0) {
        return value_of(parent->count == 0 ? parent->items : NULL);
    }
    for (uint32_t i = 0; i < parent->count; i++) {
        if (gs_slice_compare(parent->members[i].name, name) == 0) {
            return value_of(&parent->members[i]);
        }
    }
    return parent->is_closed
               ? MISTAKE(parser, line, "the argument %.*s%s%.*s is always nil, because \"args\" does not declare it",
                         (int)parent->path.length, parent->path.length > 0 ? (const char *)parent->path.bytes : "",
                         parent->path.length > 0 ? "." : "", TEXT(name))
               : value_of(parent->items);
}

static struct value read_context_member(struct gs_slice name) {
    static const struct {
        const char *name;
        enum kind kind;
        unsigned arity;
    } functions[] = {{"read", TAKES_TYPE, 2},   {"entries", TAKES_TYPE, 4}, {"change", TAKES_TYPE, 4},
                     {"used", TAKES_TYPE, 3},   {"create", TAKES_TYPE, 3},  {"delete", TAKES_TYPE, 2},
                     {"cancel", TAKES_TYPE, 3}, {"data", TAKES_TABLE, 3},   {"schedule", SCHEDULE, 6},
                     {"reject", UNKNOWN, 1}};
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        if (gs_slice_is(name, functions[i].name)) {
            return (struct value){
                .kind = functions[i].kind, .name = NAME("ctx"), .function = name, .arity = functions[i].arity};
        }
    }
    const bool is_string = gs_token_is_any(name, "player actor region");
    return (struct value){.name = NAME("ctx"), .shape.kind = is_string ? GS_SHAPE_STRING : GS_SHAPE_UNKNOWN};
}

static bool is_at_call(const struct parser *parser) {
    return is_at(parser, "( {") || parser->token.kind == GS_TOKEN_STRING;
}

static void inspect(struct value value) {
    if (value.argument != NULL) {
        value.argument->is_inspected = true;
    }
}

/* An empty `name` is computed. */
static struct value read_member(struct parser *parser, struct value table, struct gs_slice name, int line) {
    inspect(table);
    if (table.kind == ARGUMENTS || table.argument != NULL) {
        return read_argument(parser, table.kind == ARGUMENTS ? &parser->lint->arguments : table.argument, name, line);
    }
    const bool is_context = table.kind == CONTEXT || table.kind == PROBABLE_CONTEXT;
    if (name.length == 0 || !(is_context || table.kind == BUILT_IN_TABLE || table.kind == LIBRARY)) {
        return (struct value){0};
    }
    const enum gs_fact topic = is_context ? GS_FACT_CONTEXT : table.kind == LIBRARY ? GS_FACT_LIBRARY : GS_FACT_GLOBAL;
    const int type = gs_facts_ask(parser->facts, topic, table.name, name);
    if (type != LUA_TNIL && (table.kind != LIBRARY || is_at_call(parser))) {
        const bool is_built_in = table.kind == BUILT_IN_TABLE && type == LUA_TFUNCTION;
        return is_context
                   ? read_context_member(name)
                   : (struct value){.kind = is_built_in ? BUILT_IN : UNKNOWN, .name = table.name, .function = name};
    }
    const bool may_be_own_table = table.kind == PROBABLE_CONTEXT || table.kind == LIBRARY;
    if (type != LUA_TNIL || gs_facts_is_defined(parser->facts, table.name, name) ||
        (may_be_own_table && gs_facts_is_defined(parser->facts, NAME(""), name))) {
        return (struct value){0};
    }
    /* A library's data may be optional, but a function that the code calls is not. */
    if (table.kind == LIBRARY && !is_at_call(parser)) {
        const bool is_misspelled = gs_facts_ask(parser->facts, GS_FACT_IS_MISSPELLED, table.name, name) != 0;
        return (struct value){.finding = is_misspelled ? gs_facts_report(parser->facts, line,
                                                                         "the library %.*s has no member %.*s",
                                                                         TEXT(table.name), TEXT(name))
                                                       : 0};
    }
    return table.kind == LIBRARY
               ? MISTAKE(parser, line, "the library %.*s has no function %.*s", TEXT(table.name), TEXT(name))
               : MISTAKE(parser, line, "%.*s.%.*s does not exist%s", TEXT(table.name), TEXT(name),
                         is_context ? "" : advise(parser, "field", name).text);
}

static void read_function(struct parser *parser, bool is_method, struct gs_shape function) {
    const struct gs_shape outer = parser->function;
    const bool is_check = parser->defines_check;
    const uint32_t outer_count = parser->local_count;
    const bool is_run = parser->defines_run;
    if (is_run) {
        parser->has_seen_run = true;
        parser->lint->accepts_arguments =
            gs_token_accepts_warnings(parser->facts->source, parser->token, parser->token.line);
    }
    parser->defines_run = parser->defines_check = false;
    parser->facts->pass = is_run ? NULL : parser->facts->pass; /* the rest depends on the action's arguments */
    if (is_method) {
        declare(parser, NAME("self"), (struct value){0});
    }
    (void)skip(parser, "(");
    for (unsigned position = 1; has_item(parser, ")"); position++) {
        const struct gs_slice name = take(parser).text;
        struct value value = {0};
        if (is_run && position == 2) {
            value.kind = ARGUMENTS;
        } else if ((is_run && position == 1) || (parser->lint->is_action && gs_slice_is(name, "ctx"))) {
            value = (struct value){.kind = is_run ? CONTEXT : PROBABLE_CONTEXT, .name = NAME("ctx")};
        }
        if (is_check && position <= 2) {
            value.shape = (struct gs_shape){.kind = GS_SHAPE_STATE, .name = parser->lint->checked_type};
        } else if (function.result == GS_SHAPE_LOCAL_RESULT) {
            value.shape = gs_facts_find_flow(parser->facts, function, (int)position);
        }
        declare(parser, name, value);
    }
    parser->function_depth++;
    parser->function = function;
    const bool was_in_run = parser->is_in_run;
    parser->is_in_run = is_run;
    read_block(parser);
    parser->is_in_run = was_in_run;
    parser->function = outer;
    parser->function_depth--;
    parser->local_count = outer_count;
    (void)skip(parser, "end");
}

static struct gs_shape read_table(struct parser *parser) {
    const struct gs_shape table = gs_shape_new_literal(parser->facts);
    while (has_item(parser, "}")) {
        struct gs_slice name = {0};
        struct value key = {0};
        if (skip(parser, "[")) {
            key = read_expression(parser, 0);
            gs_facts_define(parser->facts, NAME(""), key.name);
            name = gs_shape_text(key.shape);
            (void)skip(parser, "]");
        } else if (gs_slice_is(gs_token_next(parser->facts->source, parser->token).text, "=")) {
            name = take(parser).text;
            gs_facts_define(parser->facts, NAME(""), name);
        }
        const bool has_key = skip(parser, "=");
        const int line = parser->token.line;
        gs_lint_keys_note(parser->facts, table, key.shape, line);
        gs_shape_add(parser->facts, table, has_key ? &name : NULL, read_expression(parser, 0).shape, line);
    }
    return table;
}

static struct value read_string(struct parser *parser) {
    const struct gs_token token = take(parser);
    const struct gs_slice text = gs_token_plain_text(token);
    const bool is_plain = text.length > 0 || token.text.length == 2;
    return (struct value){
        .kind = STRING, .name = text, .shape = {.kind = is_plain ? GS_SHAPE_TEXT : GS_SHAPE_UNKNOWN, .name = text}};
}

static struct value require(struct parser *parser, struct gs_slice name, int line) {
    const int type = gs_facts_ask(parser->facts, GS_FACT_LIBRARY, name, NAME(""));
    if (type == LUA_TNONE && parser->function_depth > 0) {
        return MISTAKE(parser, line, "the library %.*s is not loaded; call require in top-level code", TEXT(name));
    }
    return (struct value){.kind = type == LUA_TTABLE ? LIBRARY : UNKNOWN, .name = name};
}

/* Handles one argument of a call, and returns what it shows of the result. */
static struct value pass(struct parser *parser, struct value function, unsigned position, struct value value,
                         int line) {
    const struct gs_lint *lint = parser->lint;
    const bool is_named = value.kind == STRING && value.name.length > 0;
    if (function.kind == SCHEDULE && position == TIMER_ACTION_POSITION && is_named &&
        !lint->has_action(lint->context, value.name)) {
        gs_facts_refuse(parser->facts, line, "the timer runs the action %.*s, which has no file", TEXT(value.name));
    }
    const bool is_type = (function.kind == TAKES_TYPE || function.kind == SCHEDULE) && position == 1 && is_named;
    const char *similar = is_type ? lint->correct_type(lint->context, value.name) : NULL;
    if (similar != NULL) {
        gs_facts_report(parser->facts, line,
                        "the type %.*s has no schema; write %s, or add a schema if this is another type",
                        TEXT(value.name), similar);
    }
    if (function.kind == TAKES_TABLE && position == 1 && is_named &&
        !lint->has_column(lint->context, value.name, (struct gs_slice){0})) {
        gs_facts_refuse(parser->facts, line, "the table %.*s has no file in data/", TEXT(value.name));
    }
    if (function.kind == TAKES_TABLE && position == 2 && is_named &&
        lint->has_column(lint->context, function.name, (struct gs_slice){0}) &&
        !lint->has_column(lint->context, function.name, value.name)) {
        gs_facts_refuse(parser->facts, line, "the table %.*s has no column %.*s", TEXT(function.name),
                        TEXT(value.name));
    }
    const bool is_constant = value.kind == INTEGER && value.argument == NULL && !value.has_unknown_factor;
    if (function.kind == SCHEDULE && position == TIMER_TIME_POSITION && is_constant && value.magnitude > 0 &&
        value.magnitude < delay_max_ms) {
        gs_facts_refuse(parser->facts, line, "the timer's time is a delay; add ctx.now");
    }
    if (function.kind == BUILT_IN && gs_token_is_any(function.name, "type pairs ipairs next table")) {
        inspect(value);
    }
    if (function.kind == BUILT_IN && value.argument != NULL && gs_token_is_any(function.name, "pairs ipairs")) {
        return (struct value){.kind = ITERATOR, .argument = value.argument};
    }
    return function.kind == BUILT_IN && gs_slice_is(function.name, "require") && is_named
               ? require(parser, value.name, line)
               : (struct value){0};
}

static void check_surplus(struct parser *parser, struct value function, unsigned position, struct value value,
                          int line) {
    if (function.arity > 0 && position == function.arity + 1) {
        gs_facts_report(parser->facts, line, "ctx.%.*s has no use for argument %u", TEXT(function.function), position);
    } else if (gs_slice_is(function.function, "change") && position == function.arity && value.kind == STRING) {
        gs_facts_refuse(parser->facts, line, "ctx.change ignores argument %u, because it is not {once = NAME}",
                        position);
    }
}

static struct value read_call(struct parser *parser, struct value function) {
    struct value result = {0};
    struct gs_shape_call call = {
        .name = function.kind == BUILT_IN && function.function.length == 0 ? function.name : function.function};
    if (skip(parser, "{")) {
        gs_facts_note_flow(parser->facts, function.shape, 1, read_table(parser));
    } else {
        const bool is_list = skip(parser, "("); /* and not a single string */
        for (unsigned position = 1; is_list ? has_item(parser, ")") : position == 1; position++) {
            const int line = parser->token.line;
            const bool is_nil = is_at(parser, "nil");
            const struct value argument = is_list ? read_expression(parser, 0) : read_string(parser);
            if (!is_nil) {
                check_surplus(parser, function, position, argument, line);
            }
            result = pass(parser, function, position, argument, line);
            gs_facts_note_flow(parser->facts, function.shape, (int)position, argument.shape);
            if (call.count < GS_SHAPE_ARGUMENTS_MAX) {
                call.lines[call.count] = line;
                call.arguments[call.count++] = argument.shape;
            }
            if (function.kind == TAKES_TABLE && position == 1) {
                function.name = argument.kind == STRING ? argument.name : (struct gs_slice){0};
            }
        }
    }
    result.shape = function.shape.kind == GS_SHAPE_FUNCTION
                       ? gs_facts_find_flow(parser->facts, function.shape, function.shape.result)
                       : gs_shape_call(parser->facts, &call);
    return result;
}

/* What follows a variable if the expression assigns it. */
enum use { READS, BEGINS_STATEMENT, NAMES_FUNCTION };

static bool is_at_assignment(const struct parser *parser, enum use use) {
    return use == NAMES_FUNCTION ? is_at(parser, "(") : use != READS && is_at(parser, "= ,");
}

/* Reads a variable or a parenthesized expression, with the members and calls that follow it. Returns whether it ends
 * with a method in `*ret_is_method`. */
static struct value read_suffixed(struct parser *parser, enum use use, bool *ret_is_method) {
    struct value value = {0};
    if (skip(parser, "(")) {
        value = read_expression(parser, 0);
        (void)skip(parser, ")");
    } else {
        const struct gs_token name = take(parser);
        if (is_at_assignment(parser, use)) {
            assign_variable(parser, name.text);
        } else {
            value = read_variable(parser, name);
            if (!is_at_call(parser)) { /* A function that is used as a value can receive anything. */
                gs_facts_note_flow(parser->facts, value.shape, GS_FACTS_EVERY_PARAMETER, (struct gs_shape){0});
            }
        }
    }
    while (!is_at_assignment(parser, use)) {
        const int line = parser->token.line;
        struct gs_slice name = {0};
        struct value key = {0};
        *ret_is_method = is_at(parser, ":");
        if (skip(parser, ". :")) {
            name = take(parser).text;
            key.shape.kind = GS_SHAPE_STRING;
        } else if (skip(parser, "[")) {
            key = read_expression(parser, 0);
            name = key.kind == STRING ? key.name : name;
            (void)skip(parser, "]");
        } else if (is_at_call(parser)) {
            value = read_call(parser, value);
            continue;
        } else {
            break;
        }
        if (is_at_assignment(parser, use)) {
            gs_facts_define(parser->facts, value.name, name.length > 0 ? name : NAME("*"));
            gs_lint_keys_note(parser->facts, value.shape, key.shape, line);
            value.shape = use == NAMES_FUNCTION
                              ? gs_shape_function(parser->facts->library, name, GS_SHAPE_MEMBER_RESULT)
                              : value.shape;
        } else {
            gs_lint_keys_check_index(parser->facts, value.shape, key.shape, line);
            const bool is_indexed = is_at(parser, ". [");
            const struct gs_shape shape =
                value.kind == LIBRARY ? gs_shape_function(value.name, name, GS_SHAPE_MEMBER_RESULT)
                : *ret_is_method      ? (struct gs_shape){0}
                                      : gs_shape_member(parser->facts, value.shape, name, is_indexed, line);
            value.argument = *ret_is_method ? NULL : value.argument; /* a string has methods too */
            value = read_member(parser, value, name, line);
            value.shape = value.shape.kind != GS_SHAPE_UNKNOWN ? value.shape : shape;
        }
    }
    return value;
}

static struct value read_number(struct gs_slice token) {
    char text[32];
    (void)snprintf(text, sizeof text, "%.*s", TEXT(token));
    const double magnitude = strtod(text, NULL);
    const bool is_float = strpbrk(text, strpbrk(text, "xX") != NULL ? ".pP" : ".eE") != NULL;
    return (struct value){.kind = is_float || magnitude >= integer_limit ? FLOAT : INTEGER,
                          .magnitude = magnitude,
                          .shape.kind = GS_SHAPE_NUMBER};
}

static struct value read_operand(struct parser *parser) {
    bool is_method = false;
    if (skip(parser, "-")) {
        return read_expression(parser, GS_TOKEN_UNARY_PRIORITY);
    }
    if (parser->token.kind == GS_TOKEN_NUMBER) {
        return read_number(take(parser).text);
    }
    if (parser->token.kind == GS_TOKEN_STRING) {
        return read_string(parser);
    }
    if (skip(parser, "nil false")) {
        return (struct value){.shape.kind = GS_SHAPE_NOTHING};
    }
    if (skip(parser, "#")) {
        inspect(read_expression(parser, GS_TOKEN_UNARY_PRIORITY));
    } else if (skip(parser, "not ~")) {
        gs_shape_note_test(parser->facts, read_expression(parser, GS_TOKEN_UNARY_PRIORITY).shape);
    } else if (skip(parser, "{")) {
        return (struct value){.shape = read_table(parser)};
    } else if (skip(parser, "function")) {
        read_function(parser, false, (struct gs_shape){0});
        return (struct value){.kind = FUNCTION};
    } else if (!skip(parser, "true ...")) {
        return read_suffixed(parser, READS, &is_method);
    }
    return (struct value){0};
}

static struct value calculate(struct parser *parser, struct gs_token sign, struct value a, struct value b) {
    const bool multiplies = gs_slice_is(sign.text, "*");
    const bool are_known = a.kind == INTEGER && b.kind == INTEGER;
    struct value result = a.kind == INTEGER && (a.argument != NULL || b.kind != INTEGER) ? a : b;
    if (a.kind == FLOAT || b.kind == FLOAT) {
        return (struct value){.kind = FLOAT};
    }
    if (result.kind != INTEGER || (!are_known && result.argument == NULL && !multiplies)) {
        return (struct value){0};
    }
    if (are_known) {
        result.magnitude = multiplies ? a.magnitude * b.magnitude : a.magnitude + b.magnitude;
    }
    result.has_unknown_factor = a.has_unknown_factor || b.has_unknown_factor || (multiplies && !are_known);
    if (result.argument != NULL &&
        result.magnitude * (result.has_unknown_factor ? assumed_factor : 1) >= integer_limit) {
        const bool is_certain = result.magnitude >= (result.has_unknown_factor ? GS_LINT_BOUND_MAX : integer_limit);
        gs_facts_say(parser->facts, is_certain, sign.line,
                     "this product can wrap around; narrow \"min\" and \"max\" of the argument %.*s",
                     TEXT(result.argument->path));
        return (struct value){0};
    }
    return result;
}

static struct value combine(struct parser *parser, struct gs_token sign, struct value a, struct value b) {
    if (gs_slice_is(sign.text, "or")) {
        /* Code for several versions of Lua tries several names, as in `table.unpack or unpack`. */
        const uint32_t finding = a.kind == BUILT_IN                         ? b.finding
                                 : b.kind == BUILT_IN || b.kind == FUNCTION ? a.finding
                                                                            : 0;
        if (finding != 0) {
            parser->lint->findings[finding - 1].text = NULL;
        }
        return a;
    }
    if (gs_token_is_any(sign.text, "* + -")) {
        return calculate(parser, sign, a, b);
    }
    return (struct value){.kind = gs_token_is_any(sign.text, "/ ^") ? FLOAT : UNKNOWN};
}

/* Reads the operators that bind more tightly than `limit`. Nothing depends on their associativity here. */
static struct value read_expression(struct parser *parser, int limit) {
    struct value value = read_operand(parser);
    for (int priority = 0; (priority = gs_token_priority(parser->token)) > limit;) {
        const struct gs_token sign = take(parser);
        const struct value right = read_expression(parser, priority);
        const struct gs_shape shape = gs_shape_combine(parser->facts, sign.text, value.shape, right.shape);
        if (gs_token_is_any(sign.text, "== ~=")) {
            gs_lint_keys_check_equality(parser->facts, value.shape, right.shape, sign.line);
        }
        if (gs_token_is_any(sign.text, "or ==")) {
            gs_shape_note_test(parser->facts, value.shape);
        }
        value = combine(parser, sign, value, right);
        value.shape = shape;
    }
    return value;
}

/* Reads `a, b = 1, 2` after `local` or `for`. The names are in scope only after their values. */
static void read_declaration(struct parser *parser, bool keeps_values) {
    const uint32_t first = parser->local_count;
    uint32_t count = 0;
    do {
        declare(parser, take(parser).text, (struct value){0});
        parser->locals[first + count++].is_pending = true;
        if (skip(parser, "<")) { /* an attribute */
            (void)take(parser);
            (void)take(parser);
        }
    } while (skip(parser, ","));
    for (uint32_t i = 0; i == 0 ? skip(parser, "= in") : skip(parser, ","); i++) {
        struct value value = read_expression(parser, 0);
        value.finding = 0;
        if (!keeps_values && i == 0) {
            parser->locals[first].value.shape = gs_lint_keys_of(parser->facts, value.shape);
        }
        if (keeps_values && i < count) {
            parser->locals[first + i].value = value;
        } else if (!keeps_values && value.kind == ITERATOR && count > 1) {
            parser->locals[first + 1].value = read_argument(parser, value.argument, NAME(""), 0);
        } else if (!keeps_values && i == 0 && count > 1) {
            parser->locals[first + 1].value.shape = gs_shape_element(parser->facts, value.shape);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        parser->locals[first + i].is_pending = false;
    }
}

/* Returns the shape of the first one. */
static struct gs_shape read_expressions(struct parser *parser) {
    const struct gs_shape first = read_expression(parser, 0).shape;
    while (skip(parser, ",")) {
        (void)read_expression(parser, 0);
    }
    return first;
}

static bool is_at_block_end(const struct parser *parser) {
    return parser->token.kind == GS_TOKEN_END || is_at(parser, "end else elseif until");
}

/* Reads a statement that contains blocks. Returns false if none begins here. */
static bool read_compound(struct parser *parser) {
    const uint32_t outer_count = parser->local_count;
    if (skip(parser, "for")) {
        read_declaration(parser, false);
    } else if (skip(parser, "if while")) {
        (void)read_expression(parser, 0);
    } else if (!is_at(parser, "do repeat")) {
        return false;
    }
    do {
        if (skip(parser, "elseif")) {
            (void)read_expression(parser, 0);
        }
        (void)take(parser); /* do, then, else or repeat */
        read_block(parser);
        if (skip(parser, "until")) {
            (void)read_expression(parser, 0);
            parser->local_count = outer_count;
            return true;
        }
        parser->local_count = outer_count;
    } while (parser->token.kind != GS_TOKEN_END && !skip(parser, "end"));
    return true;
}

static void read_statement(struct parser *parser) {
    bool is_method = false;
    gs_lint_conversions_check(parser->facts);
    if (skip(parser, "goto")) {
        (void)take(parser);
    } else if (skip(parser, "::")) {
        (void)take(parser);
        (void)take(parser);
    } else if (skip(parser, "return")) {
        if (!is_at_block_end(parser) && !is_at(parser, ";")) {
            const int line = parser->token.line;
            const struct gs_shape result = read_expressions(parser);
            gs_facts_note_flow(parser->facts, parser->function, parser->function.result, result);
            if (parser->is_in_run) {
                gs_lint_keys_check_result(parser->facts, result, line);
            }
        }
    } else if (skip(parser, "function")) {
        const struct gs_shape function = read_suffixed(parser, NAMES_FUNCTION, &is_method).shape;
        end_assignment(parser);
        read_function(parser, is_method, function);
    } else if (skip(parser, "local")) {
        if (skip(parser, "function")) {
            const struct gs_shape function =
                gs_shape_function(parser->facts->library, take(parser).text, GS_SHAPE_LOCAL_RESULT);
            declare(parser, function.name, (struct value){.shape = function});
            read_function(parser, false, function);
        } else {
            read_declaration(parser, true);
        }
    } else if (!skip(parser, "; break") && !read_compound(parser)) {
        const struct gs_shape table = read_suffixed(parser, BEGINS_STATEMENT, &is_method).shape;
        while (skip(parser, ",")) {
            gs_shape_store(parser->facts, read_suffixed(parser, BEGINS_STATEMENT, &is_method).shape,
                           (struct gs_shape){0});
        }
        if (skip(parser, "=")) {
            gs_shape_store(parser->facts, table, read_expressions(parser));
            end_assignment(parser);
        }
    }
}

/* The caller ends the scope of the block's locals. */
static void read_block(struct parser *parser) {
    while (!is_at_block_end(parser)) {
        read_statement(parser);
    }
}

static void read_source(void *context) {
    struct parser *parser = context;
    parser->token = gs_token_next(parser->facts->source, (struct gs_token){0});
    parser->local_count = 0;
    parser->defines_run = false;
    read_block(parser);
}

static void read_library(void *parser) {
    gs_facts_read_library(((struct parser *)parser)->facts, read_source, parser);
}

static int analyze(lua_State *lua) {
    struct parser *parser = lua_touserdata(lua, 1);
    lua_settop(lua, 0);
    gs_script_context_push(lua);
    for (int round = 1; round <= 2; round++) {
        parser->facts->reports = round == 2;
        read_source(parser);
        gs_facts_visit_libraries(parser->facts, read_library, parser);
    }
    lua_Debug run;
    if (!parser->has_seen_run && lua_getglobal(lua, "run") == LUA_TFUNCTION && lua_getinfo(lua, ">u", &run) != 0) {
        parser->lint->uses_arguments = run.nparams >= 2; /* another function has made it */
    }
    if (parser->lint->is_action) {
        gs_path_lint(parser->facts);
    }
    return 0;
}

int gs_script_lint(struct gs_scripts *scripts, struct gs_lint *lint, struct gs_arena *arena) {
    struct gs_script *script = NULL;
    int error = lint->is_action
                    ? gs_script_compile_action(scripts, lint->source, lint->libraries, true, &script, NULL, NULL)
                    : gs_script_compile(scripts, lint->source, &script, NULL);
    if (error != 0) {
        lint->accepts_arguments = true; /* It is unknown which ones the code tests. */
        return error == GS_ENOMEM ? error : 0;
    }
    struct gs_facts facts = {
        .lua = scripts->lua, .lint = lint, .arena = arena, .library = NAME(""), .source = lint->source};
    struct parser parser = {.facts = &facts, .lint = lint};
    const bool accepts_first_line = gs_token_accepts_warnings(lint->source, (struct gs_token){0}, 1);
    lint->accepts_arguments = accepts_first_line;
    facts.token = &parser.token;
    gs_room_restore(scripts, &script->image);
    lua_pushcfunction(scripts->lua, analyze);
    lua_pushlightuserdata(scripts->lua, &parser);
    const bool has_stopped = lua_pcall(scripts->lua, 1, 0, 0) != LUA_OK || scripts->full; /* The findings remain. */
    lint->is_incomplete =
        (lint->is_incomplete || has_stopped || facts.shape_work > GS_SHAPE_WORK_MAX) && !accepts_first_line;
    error = scripts->error == GS_ENOMEM ? GS_ENOMEM : 0;
    gs_script_free(script);
    uint32_t count = 0;
    for (uint32_t i = 0; i < lint->finding_count; i++) {
        if (lint->findings[i].text != NULL) {
            lint->findings[count++] = lint->findings[i];
        }
    }
    lint->finding_count = count;
    return error;
}
