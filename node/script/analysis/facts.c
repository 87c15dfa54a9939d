/* A pass over a library depends on the action only through questions about names (`gs_facts_ask`). The cache keeps the
 * results with these questions, and they apply to every action that gives the same answers. */
#include "node/script/analysis/facts.h"

#include "node/script/mistakes.h"

#include <globalstate/codec.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { CONTEXT_INDEX = 1 }; /* of `ctx` on the Lua stack */

/* An assigned name. With a `slot`, it is instead a value that enters or leaves the function `name` of the library
 * `table`. */
struct gs_definition {
    struct gs_slice table, name;
    int slot; /* 0, or as for gs_facts_note_flow */
    struct gs_shape shape;
};

struct question {
    enum gs_fact topic;
    struct gs_slice table, name;
    int answer;
};

/* What one pass over a library has asked, and what it has added. */
struct gs_lint_pass {
    struct gs_lint_pass *next;
    struct gs_slice library, source;
    bool reports;
    struct question *questions;
    struct gs_definition *definitions;
    struct gs_lint_finding *findings;
    uint32_t question_count, question_capacity, definition_count, finding_count;
};

static bool is_same(struct gs_slice a, struct gs_slice b) {
    return gs_slice_compare(a, b) == 0;
}

void gs_facts_grow(const struct gs_facts *facts, void *array, uint32_t count, uint32_t *capacity, size_t size) {
    gs_room_check(facts->lua, gs_arena_grow(facts->arena, array, count, capacity, 16, size));
}

void gs_facts_add_finding(struct gs_facts *facts, struct gs_lint_finding finding) {
    struct gs_lint *lint = facts->lint;
    gs_facts_grow(facts, (void *)&lint->findings, lint->finding_count, &facts->finding_capacity, sizeof finding);
    lint->findings[lint->finding_count++] = finding;
}

uint32_t gs_facts_say(struct gs_facts *facts, bool is_error, int line, const char *format, ...) {
    char text[GS_PROBLEM_DETAIL_MAX];
    if (!facts->reports || gs_token_accepts_warnings(facts->source, *facts->token, line)) {
        return 0;
    }
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *copy = gs_room_need(facts->lua, gs_arena_copy(facts->arena, text, strlen(text) + 1));
    gs_facts_add_finding(facts, (struct gs_lint_finding){facts->library, line, copy, is_error});
    return facts->lint->finding_count;
}

static void add_definition(struct gs_facts *facts, struct gs_definition definition) {
    if (!facts->reports) {
        gs_facts_grow(facts, (void *)&facts->definitions, facts->definition_count, &facts->definition_capacity,
                      sizeof *facts->definitions);
        facts->definitions[facts->definition_count++] = definition;
    }
}

void gs_facts_define(struct gs_facts *facts, struct gs_slice table, struct gs_slice name) {
    add_definition(facts, (struct gs_definition){.table = table, .name = name});
}

void gs_facts_note_flow(struct gs_facts *facts, struct gs_shape function, int slot, struct gs_shape shape) {
    if (function.kind == GS_SHAPE_FUNCTION && (slot < 0 || function.result == GS_SHAPE_LOCAL_RESULT)) {
        add_definition(facts, (struct gs_definition){function.names[0], function.name, slot, gs_shape_detach(shape)});
    }
}

struct gs_shape gs_facts_find_flow(const struct gs_facts *facts, struct gs_shape function, int slot) {
    struct gs_shape shape = {.kind = GS_SHAPE_NOTHING};
    for (uint32_t i = 0; facts->reports && function.kind == GS_SHAPE_FUNCTION && i < facts->definition_count; i++) {
        const struct gs_definition *each = &facts->definitions[i];
        const bool applies = each->slot == slot || (each->slot == GS_FACTS_EVERY_PARAMETER && slot > 0);
        if (applies && is_same(each->name, function.name) && is_same(each->table, function.names[0])) {
            shape = gs_shape_join(shape, each->shape);
        }
    }
    return gs_shape_stored(shape);
}

static bool has_definition(const struct gs_facts *facts, struct gs_slice table, struct gs_slice name) {
    for (uint32_t i = 0; i < facts->definition_count; i++) {
        const struct gs_definition *each = &facts->definitions[i];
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

static int answer(const struct gs_facts *facts, const struct question *question) {
    if (question->topic == GS_FACT_IS_MISSPELLED) {
        return resembles_member(facts->lua, question->table, question->name);
    }
    if (question->topic == GS_FACT_IS_DEFINED) {
        return has_definition(facts, question->table, question->name);
    }
    if (question->topic == GS_FACT_DECLARED_KEYS) {
        return (int)facts->lint->keys;
    }
    int type = LUA_TTABLE;
    if (question->topic == GS_FACT_CONTEXT) {
        lua_pushvalue(facts->lua, CONTEXT_INDEX);
    } else {
        type = (question->topic == GS_FACT_GLOBAL ? push_global : push_library)(facts->lua, question->table);
    }
    type = question->name.length > 0 ? enter(facts->lua, question->name) : type;
    lua_pop(facts->lua, 1);
    return type;
}

int gs_facts_ask(struct gs_facts *facts, enum gs_fact topic, struct gs_slice table, struct gs_slice name) {
    struct gs_lint_pass *pass = facts->pass;
    for (uint32_t i = 0; pass != NULL && i < pass->question_count; i++) {
        const struct question *known = &pass->questions[i];
        if (known->topic == topic && is_same(known->name, name) && is_same(known->table, table)) {
            return known->answer;
        }
    }
    struct question question = {.topic = topic, .table = table, .name = name};
    question.answer = answer(facts, &question);
    if (pass != NULL) {
        gs_facts_grow(facts, (void *)&pass->questions, pass->question_count, &pass->question_capacity, sizeof question);
        pass->questions[pass->question_count++] = question;
    }
    return question.answer;
}

bool gs_facts_is_defined(struct gs_facts *facts, struct gs_slice table, struct gs_slice name) {
    return facts->reports && gs_facts_ask(facts, GS_FACT_IS_DEFINED, table, name) != 0;
}

/* Adds the results of an earlier pass, unless this action answers one of its questions differently. */
static bool reuse(struct gs_facts *facts, const struct gs_lint_pass *pass) {
    for (uint32_t i = 0; i < pass->question_count; i++) {
        if (answer(facts, &pass->questions[i]) != pass->questions[i].answer) {
            return false;
        }
    }
    for (uint32_t i = 0; i < pass->definition_count; i++) {
        add_definition(facts, pass->definitions[i]);
    }
    for (uint32_t i = 0; i < pass->finding_count; i++) {
        gs_facts_add_finding(facts, pass->findings[i]);
    }
    return true;
}

/* Copies `count` items, from the one at `first` on, to the cache. */
static void *keep(const struct gs_facts *facts, const void *items, size_t first, size_t count, size_t size) {
    struct gs_arena *arena = &facts->lint->cache->arena;
    return count > 0 ? gs_room_need(facts->lua, gs_arena_copy(arena, (const char *)items + first * size, count * size))
                     : NULL;
}

void gs_facts_read_library(struct gs_facts *facts, void (*read)(void *context), void *context) {
    const struct gs_lint *lint = facts->lint;
    struct gs_lint_cache *cache = lint->cache;
    for (const struct gs_lint_pass *each = cache->passes; each != NULL; each = each->next) {
        if (each->reports == facts->reports && is_same(each->library, facts->library) &&
            is_same(each->source, facts->source) && reuse(facts, each)) {
            return;
        }
    }
    const uint32_t definitions = facts->definition_count;
    const uint32_t findings = lint->finding_count;
    struct gs_lint_pass pass = {
        .next = cache->passes, .library = facts->library, .source = facts->source, .reports = facts->reports};
    cache->read_count++;
    facts->pass = &pass;
    read(context);
    const bool is_reusable = facts->pass != NULL && facts->shape_work <= GS_SHAPE_WORK_MAX;
    facts->pass = NULL;
    if (!is_reusable) {
        return;
    }
    pass.definition_count = facts->definition_count - definitions;
    pass.finding_count = lint->finding_count - findings;
    pass.questions = keep(facts, pass.questions, 0, pass.question_count, sizeof *pass.questions);
    pass.definitions = keep(facts, facts->definitions, definitions, pass.definition_count, sizeof *pass.definitions);
    pass.findings = keep(facts, lint->findings, findings, pass.finding_count, sizeof *pass.findings);
    for (uint32_t i = 0; i < pass.finding_count; i++) {
        const char *text = pass.findings[i].text;
        pass.findings[i].text = keep(facts, text, 0, text != NULL ? strlen(text) + 1 : 0, 1);
    }
    cache->passes = keep(facts, &pass, 0, 1, sizeof pass);
}

void gs_facts_visit_libraries(struct gs_facts *facts, void (*visit)(void *context), void *context) {
    const struct gs_slice libraries = facts->lint->libraries;
    struct gs_reader reader;
    gs_reader_init(&reader, libraries.bytes, libraries.length);
    for (uint32_t left = libraries.length > 0 ? gs_read_map(&reader, UINT32_MAX) : 0; left > 0; left--) {
        facts->library = gs_read_str(&reader, SIZE_MAX);
        facts->source = gs_read_str(&reader, SIZE_MAX);
        if (gs_facts_ask(facts, GS_FACT_LIBRARY, facts->library, NAME("")) != LUA_TNONE) {
            visit(context);
        }
    }
    facts->library = NAME("");
    facts->source = facts->lint->source;
}
