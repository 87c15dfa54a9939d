/* A recursive-descent parser for Lua 5.4 (reference manual, section 9) that tracks what each expression is known to be.
 * It reads only sources that Lua has compiled, which bounds its depth. A first pass collects the assigned names, and a
 * second pass reports.
 *
 * A pass over a library depends on the action only through questions about names (`ask`). The cache keeps the results
 * with these questions, and they apply to every action that gives the same answers. */
#include "node/script/analysis/lint.h"

#include "node/script/analysis/lint_keys.h"
#include "node/script/analysis/path_lint.h"
#include "node/script/context.h"
#include "node/script/language.h"
#include "node/script/mistakes.h"
#include "node/script/tokens.h"

#include <globalstate/codec.h>

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT(slice) (int)(slice).length, (const char *)(slice).bytes
#define NAME(literal) gs_slice_make(literal, sizeof(literal) - 1)

enum { TIMER_ACTION_POSITION = 4, TIMER_TIME_POSITION = 6 }; /* among the arguments of ctx.schedule */
enum { CONTEXT_INDEX = 1 /* of `ctx` on the Lua stack */, UNARY_PRIORITY = 12 };
enum { EVERY_PARAMETER = INT_MAX }; /* a slot */

static const double integer_limit = 0x1p63;
static const double delay_max_ms = 1e11;  /* three years */
static const double assumed_factor = 1e6; /* stands for all unknown factors of a product, such as a price */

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
};

/* An assigned name. `table` is "_G" for a global and empty if it is not known. The name "*" is computed.
 * With a `slot`, it is instead a value that enters or leaves the function `name` of the library `table`. */
struct definition {
    struct gs_slice table, name;
    int slot; /* 0, the position of a parameter, EVERY_PARAMETER, or a GS_SHAPE_…_RESULT */
    struct gs_shape shape;
};

struct question {
    enum { TYPE_OF_GLOBAL, TYPE_OF_LIBRARY, TYPE_OF_MEMBER, IS_DEFINED, IS_MISSPELLED, DECLARED_KEYS } topic;
    enum kind kind; /* of the table */
    struct gs_slice table, name;
    int answer;
};

/* What one pass over a library has asked, and what it has added. */
struct gs_lint_pass {
    struct gs_lint_pass *next;
    struct gs_slice library, source;
    bool reports;
    struct question *questions;
    struct definition *definitions;
    struct gs_lint_finding *findings;
    uint32_t question_count, question_capacity, definition_count, finding_count;
};

struct parser {
    lua_State *lua;
    struct gs_lint *lint;
    struct gs_arena *arena;
    struct gs_slice library, source;
    struct gs_token token;
    struct local *locals;
    uint32_t local_count, local_capacity;
    struct definition *definitions;
    uint32_t definition_count, definition_capacity, finding_capacity;
    struct gs_lint_pass *pass; /* the one that is being recorded, or NULL */
    unsigned function_depth;
    bool reports, has_seen_run;
    bool is_in_run;                  /* and not in a function inside it */
    bool defines_run, defines_check; /* the next function is `run`, or `check` */
    struct gs_shape function;        /* the one that is being read */
    struct gs_shapes shapes;
};

static struct value read_expression(struct parser *parser, int limit);
static void read_block(struct parser *parser);

static struct gs_token take(struct parser *parser) {
    const struct gs_token token = parser->token;
    parser->token = gs_token_next(parser->source, token);
    return token;
}

static bool is_at(const struct parser *parser, const char *text) {
    return gs_slice_is(parser->token.text, text);
}

static bool skip(struct parser *parser, const char *text) {
    return is_at(parser, text) && take(parser).kind != GS_TOKEN_END;
}

static bool is_same(struct gs_slice a, struct gs_slice b) {
    return gs_slice_compare(a, b) == 0;
}

static void grow(struct parser *parser, void *array, uint32_t count, uint32_t *capacity, size_t size) {
    if (gs_arena_grow(parser->arena, array, count, capacity, 16, size) != 0) {
        gs_room_abort(parser->lua, GS_ENOMEM);
    }
}

__attribute__((format(printf, 3, 4))) static struct value report(struct parser *parser, int line, const char *format,
                                                                 ...) {
    struct gs_lint *lint = parser->lint;
    char text[GS_PROBLEM_DETAIL_MAX];
    if (!parser->reports || gs_token_accepts_warnings(parser->source, parser->token, line)) {
        return (struct value){0};
    }
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *copy = gs_arena_copy(parser->arena, text, strlen(text) + 1);
    if (copy == NULL) {
        gs_room_abort(parser->lua, GS_ENOMEM);
    }
    grow(parser, (void *)&lint->findings, lint->finding_count, &parser->finding_capacity, sizeof *lint->findings);
    lint->findings[lint->finding_count++] = (struct gs_lint_finding){parser->library, line, copy};
    return (struct value){.finding = lint->finding_count};
}

static void add_definition(struct parser *parser, struct definition definition) {
    if (!parser->reports) {
        grow(parser, (void *)&parser->definitions, parser->definition_count, &parser->definition_capacity,
             sizeof *parser->definitions);
        parser->definitions[parser->definition_count++] = definition;
    }
}

static void define(struct parser *parser, struct gs_slice table, struct gs_slice name) {
    add_definition(parser, (struct definition){.table = table, .name = name});
}

/* Records an argument or a result of a function. Other files may call a library differently for each action, so only
 * the arguments of local functions count. */
static void note_flow(struct parser *parser, struct gs_shape function, int slot, struct gs_shape shape) {
    if (function.kind == GS_SHAPE_FUNCTION && (slot < 0 || function.result == GS_SHAPE_LOCAL_RESULT)) {
        add_definition(parser, (struct definition){function.names[0], function.name, slot, gs_shape_detach(shape)});
    }
}

/* Returns the shape on which all arguments at a position, or all results, of a function agree. */
static struct gs_shape find_flow(const struct parser *parser, struct gs_shape function, int slot) {
    struct gs_shape shape = {.kind = GS_SHAPE_NOTHING};
    for (uint32_t i = 0; parser->reports && function.kind == GS_SHAPE_FUNCTION && i < parser->definition_count; i++) {
        const struct definition *each = &parser->definitions[i];
        const bool applies = each->slot == slot || (each->slot == EVERY_PARAMETER && slot > 0);
        if (applies && is_same(each->name, function.name) && is_same(each->table, function.names[0])) {
            shape = gs_shape_join(shape, each->shape);
        }
    }
    return gs_shape_stored(shape);
}

/* An empty `table` stands for any table. */
static bool has_definition(const struct parser *parser, struct gs_slice table, struct gs_slice name) {
    for (uint32_t i = 0; i < parser->definition_count; i++) {
        const struct definition *each = &parser->definitions[i];
        if (each->slot != 0) {
            continue;
        }
        const bool is_own = table.length > 0 && is_same(each->table, table);
        if (is_same(each->name, name) ? is_own || table.length == 0 : is_own && gs_slice_is(each->name, "*")) {
            return true;
        }
    }
    return false;
}

static void declare(struct parser *parser, struct gs_slice name, struct value value) {
    grow(parser, (void *)&parser->locals, parser->local_count, &parser->local_capacity, sizeof *parser->locals);
    value.finding = 0;
    parser->locals[parser->local_count++] = (struct local){.name = name, .value = value};
    if (gs_slice_is(name, "_ENV")) {
        define(parser, NAME("_G"), NAME("*"));
    }
}

/* Replaces the value on top of the Lua stack with its member, or with nil. Returns the member's type. */
static int enter(lua_State *lua, struct gs_slice name) {
    if (lua_istable(lua, -1)) {
        lua_pushlstring(lua, (const char *)name.bytes, name.length);
        (void)lua_rawget(lua, -2);
    } else {
        lua_pushnil(lua);
    }
    lua_remove(lua, -2);
    return lua_type(lua, -1);
}

static int push_global(lua_State *lua, struct gs_slice name) {
    lua_pushglobaltable(lua);
    return enter(lua, name);
}

/* Pushes what `require` returns. Returns its type, or LUA_TNONE if top-level code has not loaded the library. */
static int push_library(lua_State *lua, struct gs_slice name) {
    (void)push_global(lua, NAME("require"));
    lua_pushlstring(lua, (const char *)name.bytes, name.length);
    return lua_pcall(lua, 1, 1, 0) == LUA_OK ? lua_type(lua, -1) : LUA_TNONE;
}

static int type_of_member(lua_State *lua, struct value table, struct gs_slice name) {
    if (table.kind == LIBRARY) {
        (void)push_library(lua, table.name);
    } else if (table.kind == BUILT_IN_TABLE) {
        (void)push_global(lua, table.name);
    } else {
        lua_pushvalue(lua, CONTEXT_INDEX);
    }
    const int type = enter(lua, name);
    lua_pop(lua, 1);
    return type;
}

/* Short names, and names that end with a digit, often differ in one character on purpose. */
static bool resembles_member(lua_State *lua, struct gs_slice library, struct gs_slice name) {
    const char *text = lua_pushlstring(lua, (const char *)name.bytes, name.length);
    const int top = lua_gettop(lua);
    bool resembles = false;
    (void)push_library(lua, library);
    for (lua_pushnil(lua); lua_istable(lua, top + 1) && !resembles && lua_next(lua, top + 1) != 0; lua_pop(lua, 1)) {
        resembles = lua_type(lua, -2) == LUA_TSTRING && gs_mistakes_resembles(text, lua_tostring(lua, -2));
    }
    lua_settop(lua, top - 1);
    return resembles && name.length > 3 && text[name.length - 1] > '9';
}

static int answer(const struct parser *parser, const struct question *question) {
    if (question->topic == IS_MISSPELLED) {
        return resembles_member(parser->lua, question->table, question->name);
    }
    if (question->topic == IS_DEFINED) {
        return has_definition(parser, question->table, question->name);
    }
    if (question->topic == DECLARED_KEYS) {
        return (int)parser->lint->keys;
    }
    if (question->topic == TYPE_OF_MEMBER) {
        return type_of_member(parser->lua, (struct value){.kind = question->kind, .name = question->table},
                              question->name);
    }
    const int type = (question->topic == TYPE_OF_GLOBAL ? push_global : push_library)(parser->lua, question->name);
    lua_pop(parser->lua, 1);
    return type;
}

static int ask(struct parser *parser, struct question question) {
    struct gs_lint_pass *pass = parser->pass;
    for (uint32_t i = 0; pass != NULL && i < pass->question_count; i++) {
        const struct question *known = &pass->questions[i];
        if (known->topic == question.topic && known->kind == question.kind && is_same(known->name, question.name) &&
            is_same(known->table, question.table)) {
            return known->answer;
        }
    }
    question.answer = answer(parser, &question);
    if (pass != NULL) {
        grow(parser, (void *)&pass->questions, pass->question_count, &pass->question_capacity, sizeof question);
        pass->questions[pass->question_count++] = question;
    }
    return question.answer;
}

static bool is_defined(struct parser *parser, struct gs_slice table, struct gs_slice name) {
    return parser->reports && ask(parser, (struct question){.topic = IS_DEFINED, .table = table, .name = name}) != 0;
}

static void report_shape(void *parser, int line, const char *text) {
    (void)report(parser, line, "%s", text);
}

/* The second pass gets the answer. The fields are recorded as members of a table that no code can name. */
static bool is_unset(void *parser, struct gs_slice field, bool unsets) {
    if (unsets) {
        add_definition(parser, (struct definition){.table = NAME("/"), .name = field});
    }
    return unsets || is_defined(parser, NAME("/"), field);
}

/* Records the operand of `not`, `or` or `==`, if it is an entry of a state's map. */
static void note_test(struct parser *parser, struct gs_shape entry) {
    if (entry.kind == GS_SHAPE_STATE && entry.depth > 1) {
        define(parser, NAME("?"), entry.names[entry.depth - 2]);
    }
}

static bool is_tested(void *parser, struct gs_slice map) {
    return is_defined(parser, NAME("?"), map);
}

static enum gs_lint_keys declared_keys(void *parser) {
    return (enum gs_lint_keys)ask(parser, (struct question){.topic = DECLARED_KEYS});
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
    const int type = ask(parser, (struct question){.topic = TYPE_OF_GLOBAL, .name = name.text});
    if (gs_slice_is(name.text, "_ENV")) {
        define(parser, NAME("_G"), NAME("*"));
    }
    if (is_defined(parser, NAME("_G"), name.text)) {
        return (struct value){0};
    }
    if (type != LUA_TNIL) {
        return (struct value){.kind = type == LUA_TTABLE ? BUILT_IN_TABLE : BUILT_IN, .name = name.text};
    }
    const struct advice advice = advise(parser, "global", name.text);
    if (!is_at(parser, ".")) {
        return report(parser, name.line, "the global %.*s is not defined%s", TEXT(name.text), advice.text);
    }
    const struct gs_slice member = gs_token_next(parser->source, parser->token).text;
    return report(parser, name.line, "%.*s.%.*s does not exist, because the global %.*s is not defined%s",
                  TEXT(name.text), TEXT(member), TEXT(name.text), advice.text);
}

static struct local *find_local(const struct parser *parser, struct gs_slice name) {
    for (uint32_t i = parser->local_count; i > 0; i--) {
        if (is_same(parser->locals[i - 1].name, name)) {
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
    const bool may_change = value.shape.kind == GS_SHAPE_NUMBER && is_defined(parser, NAME("="), name.text);
    value.shape = may_change ? (struct gs_shape){0} : gs_shape_stored(value.shape);
    return value;
}

/* `x = x or {}` keeps what is known of a local, and `x = x + 1` does not define a global. */
static void assign_variable(struct parser *parser, struct gs_slice name) {
    const struct gs_token first = gs_token_next(parser->source, parser->token);
    const bool is_update = is_at(parser, "=") && is_same(first.text, name);
    const struct gs_token second = gs_token_next(parser->source, first);
    struct local *local = find_local(parser, name);
    if (local != NULL) {
        if (local->value.shape.kind == GS_SHAPE_NUMBER) { /* In a loop, earlier code sees the new value too. */
            define(parser, NAME("="), name);
        }
        local->is_assigned = !is_update || !gs_slice_is(second.text, "or");
        if (!local->is_assigned && !gs_slice_is(gs_token_next(parser->source, second).text, "{")) {
            local->value.shape = (struct gs_shape){0};
        }
    } else if (!is_update || second.kind != GS_TOKEN_SYMBOL || gs_slice_is(second.text, "==")) {
        define(parser, NAME("_G"), gs_slice_is(name, "_ENV") ? NAME("*") : name);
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
        if (is_same(parent->members[i].name, name)) {
            return value_of(&parent->members[i]);
        }
    }
    return parent->is_closed
               ? report(parser, line, "the argument %.*s%s%.*s is always nil, because \"args\" does not declare it",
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
    const bool is_string = gs_slice_is(name, "player") || gs_slice_is(name, "actor") || gs_slice_is(name, "region");
    return (struct value){.name = NAME("ctx"), .shape.kind = is_string ? GS_SHAPE_STRING : GS_SHAPE_UNKNOWN};
}

static bool is_at_call(const struct parser *parser) {
    return is_at(parser, "(") || is_at(parser, "{") || parser->token.kind == GS_TOKEN_STRING;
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
    const int type =
        ask(parser, (struct question){.topic = TYPE_OF_MEMBER, .kind = table.kind, .table = table.name, .name = name});
    if (type != LUA_TNIL && (table.kind != LIBRARY || is_at_call(parser))) {
        const bool is_built_in = table.kind == BUILT_IN_TABLE && type == LUA_TFUNCTION;
        return is_context
                   ? read_context_member(name)
                   : (struct value){.kind = is_built_in ? BUILT_IN : UNKNOWN, .name = table.name, .function = name};
    }
    const bool may_be_own_table = table.kind == PROBABLE_CONTEXT || table.kind == LIBRARY;
    if (type != LUA_TNIL || is_defined(parser, table.name, name) ||
        (may_be_own_table && is_defined(parser, NAME(""), name))) {
        return (struct value){0};
    }
    /* A library's data may be optional, but a function that the code calls is not. */
    if (table.kind == LIBRARY && !is_at_call(parser) &&
        ask(parser, (struct question){.topic = IS_MISSPELLED, .table = table.name, .name = name}) == 0) {
        return (struct value){0};
    }
    return table.kind == LIBRARY ? report(parser, line, "the library %.*s has no %s %.*s", TEXT(table.name),
                                          is_at_call(parser) ? "function" : "member", TEXT(name))
                                 : report(parser, line, "%.*s.%.*s does not exist%s", TEXT(table.name), TEXT(name),
                                          is_context ? "" : advise(parser, "field", name).text);
}

static void read_function(struct parser *parser, bool is_method, struct gs_shape function) {
    const struct gs_shape outer = parser->function;
    const bool is_check = parser->defines_check;
    const uint32_t outer_count = parser->local_count;
    const bool is_run = parser->defines_run;
    parser->has_seen_run = parser->has_seen_run || is_run;
    parser->defines_run = parser->defines_check = false;
    parser->pass = is_run ? NULL : parser->pass; /* the rest depends on the action's arguments */
    if (is_method) {
        declare(parser, NAME("self"), (struct value){0});
    }
    (void)skip(parser, "(");
    for (unsigned position = 1; parser->token.kind != GS_TOKEN_END && !skip(parser, ")"); position++) {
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
            value.shape = find_flow(parser, function, (int)position);
        }
        declare(parser, name, value);
        (void)skip(parser, ",");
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
    const struct gs_shape table = gs_shape_new_literal(&parser->shapes);
    while (parser->token.kind != GS_TOKEN_END && !skip(parser, "}")) {
        struct gs_slice name = {0};
        struct value key = {0};
        if (skip(parser, "[")) {
            key = read_expression(parser, 0);
            define(parser, NAME(""), key.name);
            name = gs_shape_text(key.shape);
            (void)skip(parser, "]");
        } else if (gs_slice_is(gs_token_next(parser->source, parser->token).text, "=")) {
            name = take(parser).text;
            define(parser, NAME(""), name);
        }
        const bool has_key = skip(parser, "=");
        const int line = parser->token.line;
        gs_lint_keys_note(&parser->shapes, table, key.shape, line);
        gs_shape_add(&parser->shapes, table, has_key ? &name : NULL, read_expression(parser, 0).shape, line);
        (void)(skip(parser, ",") || skip(parser, ";"));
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
    const int type = ask(parser, (struct question){.topic = TYPE_OF_LIBRARY, .name = name});
    if (type == LUA_TNONE && parser->function_depth > 0) {
        return report(parser, line, "the library %.*s is not loaded; call require in top-level code", TEXT(name));
    }
    return (struct value){.kind = type == LUA_TTABLE ? LIBRARY : UNKNOWN, .name = name};
}

/* Handles one argument of a call, and returns what it shows of the result. */
static struct value pass(struct parser *parser, struct value function, unsigned position, struct value value,
                         int line) {
    static const char *const inspecting[] = {"type", "pairs", "ipairs", "next", "table"};
    const struct gs_lint *lint = parser->lint;
    const bool is_named = value.kind == STRING && value.name.length > 0;
    if (function.kind == SCHEDULE && position == TIMER_ACTION_POSITION && is_named &&
        !lint->has_action(lint->context, value.name)) {
        (void)report(parser, line, "the timer runs the action %.*s, which has no file", TEXT(value.name));
    }
    const bool is_type = (function.kind == TAKES_TYPE || function.kind == SCHEDULE) && position == 1 && is_named;
    const char *similar = is_type ? lint->correct_type(lint->context, value.name) : NULL;
    if (similar != NULL) {
        (void)report(parser, line, "the type %.*s has no schema; write %s, or add a schema if this is another type",
                     TEXT(value.name), similar);
    }
    if (function.kind == TAKES_TABLE && position == 1 && is_named &&
        !lint->has_column(lint->context, value.name, (struct gs_slice){0})) {
        (void)report(parser, line, "the table %.*s has no file in data/", TEXT(value.name));
    }
    if (function.kind == TAKES_TABLE && position == 2 && is_named &&
        lint->has_column(lint->context, function.name, (struct gs_slice){0}) &&
        !lint->has_column(lint->context, function.name, value.name)) {
        (void)report(parser, line, "the table %.*s has no column %.*s", TEXT(function.name), TEXT(value.name));
    }
    const bool is_constant = value.kind == INTEGER && value.argument == NULL && !value.has_unknown_factor;
    if (function.kind == SCHEDULE && position == TIMER_TIME_POSITION && is_constant && value.magnitude > 0 &&
        value.magnitude < delay_max_ms) {
        (void)report(parser, line, "the timer's time is a delay; add ctx.now");
    }
    for (size_t i = 0; function.kind == BUILT_IN && i < sizeof inspecting / sizeof *inspecting; i++) {
        if (gs_slice_is(function.name, inspecting[i])) {
            inspect(value);
        }
    }
    if (function.kind == BUILT_IN && value.argument != NULL &&
        (gs_slice_is(function.name, "pairs") || gs_slice_is(function.name, "ipairs"))) {
        return (struct value){.kind = ITERATOR, .argument = value.argument};
    }
    return function.kind == BUILT_IN && gs_slice_is(function.name, "require") && is_named
               ? require(parser, value.name, line)
               : (struct value){0};
}

static void check_surplus(struct parser *parser, struct value function, unsigned position, struct value value,
                          int line) {
    if (function.arity > 0 && position == function.arity + 1) {
        (void)report(parser, line, "ctx.%.*s has no use for argument %u", TEXT(function.function), position);
    } else if (gs_slice_is(function.function, "change") && position == function.arity && value.kind == STRING) {
        (void)report(parser, line, "ctx.change ignores argument %u, because it is not {once = NAME}", position);
    }
}

static struct value read_call(struct parser *parser, struct value function) {
    struct value result = {0};
    struct gs_shape_call call = {
        .name = function.kind == BUILT_IN && function.function.length == 0 ? function.name : function.function};
    if (skip(parser, "{")) {
        note_flow(parser, function.shape, 1, read_table(parser));
    } else if (parser->token.kind == GS_TOKEN_STRING) {
        const int line = parser->token.line;
        const struct value text = read_string(parser);
        result = pass(parser, function, 1, text, line);
        note_flow(parser, function.shape, 1, text.shape);
        gs_shape_pass(&call, text.shape, line);
    } else if (skip(parser, "(")) {
        for (unsigned position = 1; parser->token.kind != GS_TOKEN_END && !skip(parser, ")"); position++) {
            const int line = parser->token.line;
            const bool is_nil = is_at(parser, "nil");
            const struct value argument = read_expression(parser, 0);
            if (!is_nil) {
                check_surplus(parser, function, position, argument, line);
            }
            result = pass(parser, function, position, argument, line);
            note_flow(parser, function.shape, (int)position, argument.shape);
            gs_shape_pass(&call, argument.shape, line);
            if (function.kind == TAKES_TABLE && position == 1) {
                function.name = argument.kind == STRING ? argument.name : (struct gs_slice){0};
            }
            (void)skip(parser, ",");
        }
    }
    result.shape = function.shape.kind == GS_SHAPE_FUNCTION ? find_flow(parser, function.shape, function.shape.result)
                                                            : gs_shape_call(&parser->shapes, &call);
    return result;
}

/* What follows a variable if the expression assigns it. */
enum use { READS, BEGINS_STATEMENT, NAMES_FUNCTION };

static bool is_at_assignment(const struct parser *parser, enum use use) {
    return use == NAMES_FUNCTION ? is_at(parser, "(") : use != READS && (is_at(parser, "=") || is_at(parser, ","));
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
                note_flow(parser, value.shape, EVERY_PARAMETER, (struct gs_shape){0});
            }
        }
    }
    while (!is_at_assignment(parser, use)) {
        const int line = parser->token.line;
        struct gs_slice name = {0};
        struct value key = {0};
        *ret_is_method = is_at(parser, ":");
        if (skip(parser, ".") || skip(parser, ":")) {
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
            define(parser, value.name, name.length > 0 ? name : NAME("*"));
            gs_lint_keys_note(&parser->shapes, value.shape, key.shape, line);
            value.shape =
                use == NAMES_FUNCTION ? gs_shape_function(parser->library, name, GS_SHAPE_MEMBER_RESULT) : value.shape;
        } else {
            gs_lint_keys_check_index(&parser->shapes, value.shape, key.shape, line);
            const bool is_indexed = is_at(parser, ".") || is_at(parser, "[");
            const struct gs_shape shape =
                value.kind == LIBRARY ? gs_shape_function(value.name, name, GS_SHAPE_MEMBER_RESULT)
                : *ret_is_method      ? (struct gs_shape){0}
                                      : gs_shape_member(&parser->shapes, value.shape, name, is_indexed, line);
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
        return read_expression(parser, UNARY_PRIORITY);
    }
    if (parser->token.kind == GS_TOKEN_NUMBER) {
        return read_number(take(parser).text);
    }
    if (parser->token.kind == GS_TOKEN_STRING) {
        return read_string(parser);
    }
    if (skip(parser, "nil") || skip(parser, "false")) {
        return (struct value){.shape.kind = GS_SHAPE_NOTHING};
    }
    if (skip(parser, "#")) {
        inspect(read_expression(parser, UNARY_PRIORITY));
    } else if (skip(parser, "not") || skip(parser, "~")) {
        note_test(parser, read_expression(parser, UNARY_PRIORITY).shape);
    } else if (skip(parser, "{")) {
        return (struct value){.shape = read_table(parser)};
    } else if (skip(parser, "function")) {
        read_function(parser, false, (struct gs_shape){0});
        return (struct value){.kind = FUNCTION};
    } else if (!skip(parser, "true") && !skip(parser, "...")) {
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
        return report(parser, sign.line,
                      "this product can wrap around; narrow \"min\" and \"max\" of the argument %.*s",
                      TEXT(result.argument->path));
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
    if (gs_slice_is(sign.text, "*") || gs_slice_is(sign.text, "+") || gs_slice_is(sign.text, "-")) {
        return calculate(parser, sign, a, b);
    }
    return (struct value){.kind = gs_slice_is(sign.text, "/") || gs_slice_is(sign.text, "^") ? FLOAT : UNKNOWN};
}

/* Reads the operators that bind more tightly than `limit`. Nothing depends on their associativity here. */
static struct value read_expression(struct parser *parser, int limit) {
    static const struct {
        const char *sign;
        int priority;
    } operators[] = {{"or", 1}, {"and", 2}, {"<", 3},  {">", 3},  {"<=", 3},  {">=", 3}, {"~=", 3},
                     {"==", 3}, {"|", 4},   {"~", 5},  {"&", 6},  {"<<", 7},  {">>", 7}, {"..", 9},
                     {"+", 10}, {"-", 10},  {"*", 11}, {"/", 11}, {"//", 11}, {"%", 11}, {"^", 14}};
    struct value value = read_operand(parser);
    for (;;) {
        int priority = 0;
        for (size_t i = 0; i < sizeof operators / sizeof *operators; i++) {
            priority = is_at(parser, operators[i].sign) ? operators[i].priority : priority;
        }
        if (priority <= limit) {
            return value;
        }
        const struct gs_token sign = take(parser);
        const struct value right = read_expression(parser, priority);
        const struct gs_shape shape = gs_shape_combine(&parser->shapes, sign.text, value.shape, right.shape);
        if (gs_slice_is(sign.text, "==") || gs_slice_is(sign.text, "~=")) {
            gs_lint_keys_check_equality(&parser->shapes, value.shape, right.shape, sign.line);
        }
        if (gs_slice_is(sign.text, "or") || gs_slice_is(sign.text, "==")) {
            note_test(parser, value.shape);
        }
        value = combine(parser, sign, value, right);
        value.shape = shape;
    }
}

/* Reads `a, b = 1, 2` after `local` or `for`. The names are in scope only after their values. */
static void read_declaration(struct parser *parser, bool keeps_values) {
    const uint32_t first = parser->local_count;
    struct gs_token name = parser->token;
    uint32_t count = 0;
    do {
        (void)take(parser);
        count++;
        if (skip(parser, "<")) { /* an attribute */
            (void)take(parser);
            (void)take(parser);
        }
        declare(parser, NAME(""), (struct value){0});
    } while (skip(parser, ","));
    for (uint32_t i = 0; i == 0 ? skip(parser, "=") || skip(parser, "in") : skip(parser, ","); i++) {
        struct value value = read_expression(parser, 0);
        value.finding = 0;
        if (!keeps_values && i == 0) {
            parser->locals[first].value.shape = gs_lint_keys_of(&parser->shapes, value.shape);
        }
        if (keeps_values && i < count) {
            parser->locals[first + i].value = value;
        } else if (!keeps_values && value.kind == ITERATOR && count > 1) {
            parser->locals[first + 1].value = read_argument(parser, value.argument, NAME(""), 0);
        } else if (!keeps_values && i == 0 && count > 1) {
            parser->locals[first + 1].value.shape = gs_shape_element(&parser->shapes, value.shape);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct value value = parser->locals[first + i].value;
        parser->local_count = first + i;
        declare(parser, name.text, value);
        while (i + 1 < count && !gs_slice_is(name.text, ",")) {
            name = gs_token_next(parser->source, name);
        }
        name = gs_token_next(parser->source, name);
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
    return parser->token.kind == GS_TOKEN_END || is_at(parser, "end") || is_at(parser, "else") ||
           is_at(parser, "elseif") || is_at(parser, "until");
}

/* Reads a statement that contains blocks. Returns false if none begins here. */
static bool read_compound(struct parser *parser) {
    const uint32_t outer_count = parser->local_count;
    if (skip(parser, "for")) {
        read_declaration(parser, false);
    } else if (skip(parser, "if") || skip(parser, "while")) {
        (void)read_expression(parser, 0);
    } else if (!is_at(parser, "do") && !is_at(parser, "repeat")) {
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
    if (skip(parser, "goto")) {
        (void)take(parser);
    } else if (skip(parser, "::")) {
        (void)take(parser);
        (void)take(parser);
    } else if (skip(parser, "return")) {
        if (!is_at_block_end(parser) && !is_at(parser, ";")) {
            const int line = parser->token.line;
            const struct gs_shape result = read_expressions(parser);
            note_flow(parser, parser->function, parser->function.result, result);
            if (parser->is_in_run) {
                gs_lint_keys_check_result(&parser->shapes, result, line);
            }
        }
    } else if (skip(parser, "function")) {
        const struct gs_shape function = read_suffixed(parser, NAMES_FUNCTION, &is_method).shape;
        end_assignment(parser);
        read_function(parser, is_method, function);
    } else if (skip(parser, "local")) {
        if (skip(parser, "function")) {
            const struct gs_shape function =
                gs_shape_function(parser->library, take(parser).text, GS_SHAPE_LOCAL_RESULT);
            declare(parser, function.name, (struct value){.shape = function});
            read_function(parser, false, function);
        } else {
            read_declaration(parser, true);
        }
    } else if (!skip(parser, ";") && !skip(parser, "break") && !read_compound(parser)) {
        const struct gs_shape table = read_suffixed(parser, BEGINS_STATEMENT, &is_method).shape;
        while (skip(parser, ",")) {
            gs_shape_store(&parser->shapes, read_suffixed(parser, BEGINS_STATEMENT, &is_method).shape,
                           (struct gs_shape){0});
        }
        if (skip(parser, "=")) {
            gs_shape_store(&parser->shapes, table, read_expressions(parser));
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

static void read_source(struct parser *parser, struct gs_slice library, struct gs_slice source) {
    parser->library = library;
    parser->source = source;
    parser->token = gs_token_next(source, (struct gs_token){0});
    parser->local_count = 0;
    parser->defines_run = false;
    read_block(parser);
}

/* Adds the results of an earlier pass, unless this action answers one of its questions differently. */
static bool reuse(struct parser *parser, const struct gs_lint_pass *pass) {
    struct gs_lint *lint = parser->lint;
    for (uint32_t i = 0; i < pass->question_count; i++) {
        if (answer(parser, &pass->questions[i]) != pass->questions[i].answer) {
            return false;
        }
    }
    for (uint32_t i = 0; i < pass->definition_count; i++) {
        add_definition(parser, pass->definitions[i]);
    }
    for (uint32_t i = 0; i < pass->finding_count; i++) {
        grow(parser, (void *)&lint->findings, lint->finding_count, &parser->finding_capacity, sizeof *lint->findings);
        lint->findings[lint->finding_count++] = pass->findings[i];
    }
    return true;
}

/* Copies `count` items, from the one at `first` on, to the cache. */
static void *keep(const struct parser *parser, const void *items, size_t first, size_t count, size_t size) {
    struct gs_arena *arena = &parser->lint->cache->arena;
    void *copy = count > 0 ? gs_arena_copy(arena, (const char *)items + first * size, count * size) : NULL;
    if (count > 0 && copy == NULL) {
        gs_room_abort(parser->lua, GS_ENOMEM);
    }
    return copy;
}

static void read_library(struct parser *parser, struct gs_slice library, struct gs_slice source) {
    const struct gs_lint *lint = parser->lint;
    struct gs_lint_cache *cache = lint->cache;
    for (const struct gs_lint_pass *each = cache->passes; each != NULL; each = each->next) {
        if (each->reports == parser->reports && is_same(each->library, library) && is_same(each->source, source) &&
            reuse(parser, each)) {
            return;
        }
    }
    const uint32_t definitions = parser->definition_count;
    const uint32_t findings = lint->finding_count;
    struct gs_lint_pass pass = {
        .next = cache->passes, .library = library, .source = source, .reports = parser->reports};
    cache->read_count++;
    parser->pass = &pass;
    read_source(parser, library, source);
    const bool is_reusable = parser->pass != NULL && parser->shapes.work <= GS_SHAPE_WORK_MAX;
    parser->pass = NULL;
    if (!is_reusable) {
        return;
    }
    pass.definition_count = parser->definition_count - definitions;
    pass.finding_count = lint->finding_count - findings;
    pass.questions = keep(parser, pass.questions, 0, pass.question_count, sizeof *pass.questions);
    pass.definitions = keep(parser, parser->definitions, definitions, pass.definition_count, sizeof *pass.definitions);
    pass.findings = keep(parser, lint->findings, findings, pass.finding_count, sizeof *pass.findings);
    for (uint32_t i = 0; i < pass.finding_count; i++) {
        const char *text = pass.findings[i].text;
        pass.findings[i].text = keep(parser, text, 0, text != NULL ? strlen(text) + 1 : 0, 1);
    }
    cache->passes = keep(parser, &pass, 0, 1, sizeof pass);
}

static void read_sources(struct parser *parser) {
    const struct gs_slice libraries = parser->lint->libraries;
    struct gs_reader reader;
    read_source(parser, NAME(""), parser->lint->source);
    gs_reader_init(&reader, libraries.bytes, libraries.length);
    for (uint32_t left = libraries.length > 0 ? gs_read_map(&reader, UINT32_MAX) : 0; left > 0; left--) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const struct gs_slice source = gs_read_str(&reader, SIZE_MAX);
        if (ask(parser, (struct question){.topic = TYPE_OF_LIBRARY, .name = name}) != LUA_TNONE) {
            read_library(parser, name, source);
        }
    }
}

static int analyze(lua_State *lua) {
    struct parser *parser = lua_touserdata(lua, 1);
    lua_settop(lua, 0);
    gs_script_context_push(lua);
    read_sources(parser);
    parser->reports = true;
    read_sources(parser);
    lua_Debug run;
    if (!parser->has_seen_run && push_global(lua, NAME("run")) == LUA_TFUNCTION && lua_getinfo(lua, ">u", &run) != 0) {
        parser->lint->uses_arguments = run.nparams >= 2; /* another function has made it */
    }
    if (parser->lint->is_action) {
        gs_path_lint(lua, parser->lint, parser->arena);
    }
    return 0;
}

int gs_script_lint(struct gs_scripts *scripts, struct gs_lint *lint, struct gs_arena *arena) {
    struct gs_script *script = NULL;
    int error = lint->is_action ? gs_script_compile_action(scripts, lint->source, lint->libraries, &script, NULL, NULL)
                                : gs_script_compile(scripts, lint->source, &script, NULL);
    if (error != 0) {
        return error == GS_ENOMEM ? error : 0;
    }
    struct parser parser = {.lua = scripts->lua, .lint = lint, .arena = arena};
    parser.shapes = (struct gs_shapes){.catalog = lint->catalog,
                                       .arena = arena,
                                       .report = report_shape,
                                       .is_unset = is_unset,
                                       .is_tested = is_tested,
                                       .declared_keys = lint->is_action ? declared_keys : NULL,
                                       .context = &parser};
    gs_room_restore(scripts, &script->image);
    lua_pushcfunction(scripts->lua, analyze);
    lua_pushlightuserdata(scripts->lua, &parser);
    const bool has_stopped = lua_pcall(scripts->lua, 1, 0, 0) != LUA_OK || scripts->full; /* The findings remain. */
    lint->is_incomplete = (lint->is_incomplete || has_stopped || parser.shapes.work > GS_SHAPE_WORK_MAX) &&
                          !gs_token_accepts_warnings(lint->source, (struct gs_token){0}, 1);
    error = scripts->error == GS_ENOMEM ? GS_ENOMEM : parser.shapes.error;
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
