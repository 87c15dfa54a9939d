#include "node/script/constructors.h"

#include "node/script/fills.h"
#include "node/script/keys.h"
#include "node/script/literal.h"
#include "node/script/tokens.h"

#include <lauxlib.h>

enum { ADDED_INSTRUCTIONS = 3, NESTING_MAX = 256 /* more than Lua accepts */ };

/* Only a key in brackets can be a string of digits. If an action's constructors have none, `run` need not look at the
 * keys of a new table, and the upvalue is the mark that every such table gets. Otherwise the upvalue is nil. */
static int adopt(lua_State *lua) {
    if (!lua_istable(lua, 2) || lua_getmetatable(lua, 2) != 0) {
        gs_room_fail(lua, "attempt to perform arithmetic on a boolean value");
    }
    gs_room_of(lua)->free_instructions += ADDED_INSTRUCTIONS;
    const bool is_noted = !lua_toboolean(lua, 1);
    if (!is_noted && lua_toboolean(lua, lua_upvalueindex(1))) {
        lua_pushvalue(lua, lua_upvalueindex(1));
        (void)lua_setmetatable(lua, 2);
        return 1;
    }
    gs_keys_adopt(lua, 2, is_noted);
    if (is_noted && lua_rawlen(lua, 2) > 0) {
        gs_fills_doubt(lua, 2);
    }
    return 1;
}

/* Yields the nil of `list[#list] = nil`. */
static int shorten(lua_State *lua) {
    if (!lua_isboolean(lua, 1) || lua_type(lua, 2) < LUA_TTABLE) {
        gs_room_fail(lua, "attempt to perform bitwise operation on a boolean value");
    }
    gs_room_of(lua)->free_instructions += ADDED_INSTRUCTIONS;
    gs_literal_note_removal(lua, 2);
    return 0;
}

void gs_constructors_open(lua_State *lua) {
    lua_pushboolean(lua, true);
    lua_createtable(lua, 0, 2);
    lua_pushcfunction(lua, shorten);
    lua_setfield(lua, -2, "__shr");
    lua_pushnil(lua);
    lua_pushcclosure(lua, adopt, 1);
    lua_setfield(lua, -2, "__pow");
    (void)lua_setmetatable(lua, -2);
    lua_pop(lua, 1);
    gs_room_of(lua)->has_computed_keys = false;
}

void gs_constructors_finish(lua_State *lua) {
    if (!gs_room_of(lua)->has_computed_keys) {
        lua_pushboolean(lua, true);
        (void)luaL_getmetafield(lua, -1, "__pow");
        gs_keys_push_own_mark(lua);
        (void)lua_setupvalue(lua, -2, 1);
        lua_pop(lua, 2);
    }
}

/* True if a constructor after this token is the argument of a call, as in f{…}, which then needs parentheses. */
static bool ends_function(struct gs_token token) {
    if (token.kind != GS_TOKEN_WORD) {
        return token.kind == GS_TOKEN_STRING || gs_token_is_any(token.text, ") ] }");
    }
    return !gs_token_is_any(token.text, "and do else elseif end if in not or repeat return then until while");
}

/* True for a constructor that is returned, as in `return {gold = gold}`, unless it begins like a list. Also true for
 * one whose first key is computed, as in {[item] = 1}. */
static bool is_noted_constructor(struct gs_slice source, struct gs_token previous, struct gs_token brace) {
    const struct gs_token first = gs_token_next(source, brace);
    if (gs_slice_is(first.text, "[")) {
        return gs_token_next(source, first).kind == GS_TOKEN_WORD;
    }
    return gs_slice_is(previous.text, "return") &&
           (gs_slice_is(first.text, "}") || gs_slice_is(gs_token_next(source, first).text, "="));
}

/* True if `bracket` begins a key of a constructor, other than a numeral. */
static bool is_computed_key(struct gs_slice source, struct gs_token previous, struct gs_token bracket) {
    const struct gs_token key = gs_token_next(source, bracket);
    return gs_token_is_any(previous.text, "{ , ;") &&
           (key.kind != GS_TOKEN_NUMBER || !gs_slice_is(gs_token_next(source, key).text, "]"));
}

/* Returns the last token of `name[#name] = nil` if that begins at `name`, and otherwise `name`. */
static struct gs_token skip_shortening(struct gs_slice source, struct gs_token name) {
    static const char *const texts[] = {"[", "#", nullptr, "]", "=", "nil"};
    struct gs_token token = name;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        token = gs_token_next(source, token);
        if (texts[i] != nullptr ? !gs_slice_is(token.text, texts[i]) : gs_slice_compare(token.text, name.text) != 0) {
            return name;
        }
    }
    return token;
}

struct gs_slice gs_constructors_rewrite(lua_State *lua, struct gs_slice source) {
    struct gs_buffer *out = &gs_room_of(lua)->encoded;
    bool is_argument[NESTING_MAX];
    bool is_noted[NESTING_MAX];
    size_t depth = 0;
    size_t copied = 0;
    out->length = 0;
    out->failed = 0;
    struct gs_token previous = {0};
    for (struct gs_token token = gs_token_next(source, previous); token.kind != GS_TOKEN_END && depth < NESTING_MAX;
         token = gs_token_next(source, token)) {
        const char *replacement = NULL;
        if (gs_slice_is(token.text, "{")) {
            is_argument[depth] = ends_function(previous);
            static const char *const starts[2][2] = {{" true^{", " false^{"}, {"(true^{", "(false^{"}};
            is_noted[depth] = is_noted_constructor(source, previous, token);
            replacement = starts[is_argument[depth]][is_noted[depth]];
            depth++;
        } else if (gs_slice_is(token.text, "[") && depth > 0 && !is_noted[depth - 1]) {
            gs_room_of(lua)->has_computed_keys |= is_computed_key(source, previous, token);
        } else if (gs_slice_is(token.text, "}") && depth > 0) {
            replacement = is_argument[--depth] ? "})" : NULL;
        } else if (token.kind == GS_TOKEN_WORD && !gs_slice_is(previous.text, ".")) {
            const struct gs_token last = skip_shortening(source, token);
            if (last.end != token.end) {
                gs_buffer_append(out, source.bytes + copied, last.end - last.text.length - copied);
                gs_buffer_printf(out, "true>>%.*s", (int)token.text.length, (const char *)token.text.bytes);
                copied = last.end;
                token = last;
            }
        }
        if (replacement != NULL) {
            gs_buffer_append(out, source.bytes + copied, token.end - 1 - copied);
            gs_buffer_text(out, replacement);
            copied = token.end;
        }
        previous = token;
    }
    if (copied == 0) {
        return source;
    }
    gs_buffer_append(out, source.bytes + copied, source.length - copied);
    gs_room_check(lua, out->failed);
    return gs_slice_make(out->bytes, out->length);
}
