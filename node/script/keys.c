#include "node/script/keys.h"

#include "node/script/context.h"
#include "node/script/diagnostics.h"
#include "node/script/fills.h"
#include "node/script/keys_private.h"
#include "node/script/mistakes.h"
#include "node/script/tables.h"

#include <globalstate/map_keys.h>

#include <lauxlib.h>

enum { ENTRIES_PER_STEP = 4 };

/* The addresses are the keys of the metatables in the registry. */
static const char marks[GS_MARKS];

void gs_keys_mark(lua_State *lua, int index, enum gs_mark mark) {
    const int table = lua_absindex(lua, index);
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &marks[mark]);
    (void)lua_setmetatable(lua, table);
}

enum gs_mark gs_keys_read_mark(lua_State *lua, int index) {
    return (enum gs_mark)read_metatable(lua, index, MARK_ELEMENT);
}

struct gs_slice gs_keys_name(lua_State *lua, int index) {
    if (lua_type(lua, index) != LUA_TSTRING) {
        int is_whole = 0;
        const lua_Integer number = lua_tointegerx(lua, index, &is_whole);
        if (is_whole == 0) {
            return (struct gs_slice){0};
        }
        lua_pushinteger(lua, number);
        lua_replace(lua, index);
    }
    size_t length = 0;
    const char *text = lua_tolstring(lua, index, &length);
    return gs_slice_make(text, length);
}

void gs_keys_check_position(lua_State *lua, int index, bool is_set) {
    int64_t integer = 0;
    if (lua_type(lua, index) != LUA_TSTRING) {
        return;
    }
    if (is_set || !read_digits(lua, index, &integer)) {
        gs_room_fail(lua,
                     "the string \"%.32s\" finds nothing in a list, set or leaderboard: search it with ipairs, or use "
                     "a number for a position",
                     lua_tostring(lua, index));
    }
    lua_pushinteger(lua, integer);
    lua_replace(lua, index);
}

bool gs_keys_may_warn_digits(lua_State *lua) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    return gs_script_may_warn(lua) && context->call->warns_of_keys && !context->has_warned_of_keys &&
           !gs_fills_ignores_key_forms(lua);
}

void gs_keys_check_digits(lua_State *lua, struct gs_slice name) {
    int64_t integer = 0;
    if (gs_key_read_integer(name, &integer) && gs_keys_may_warn_digits(lua)) {
        gs_room_of(lua)->context->has_warned_of_keys = true;
        gs_script_warn(lua,
                       "this map yields its numbers as string keys, so \"10\" precedes \"2\" and does not equal 10: "
                       "declare \"keys\":\"integer\" for the action, or \"keys\":\"string\" to accept that");
    }
}

void gs_keys_check_copy(lua_State *lua, int index) {
    const enum gs_mark mark = gs_script_may_warn(lua) ? gs_keys_read_mark(lua, index) : GS_MARK_NONE;
    if ((mark != GS_MARK_COPY && mark != GS_MARK_MAP) || !gs_keys_may_warn_digits(lua)) {
        return;
    }
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        if (lua_type(lua, -2) == LUA_TSTRING) {
            gs_keys_check_digits(lua, gs_keys_name(lua, -2));
        }
    }
}

bool gs_keys_push_border(lua_State *lua) {
    if (!is_called_by_built_in(lua)) {
        return false;
    }
    lua_Integer border = 0;
    for (; lua_geti(lua, TABLE, border + 1) != LUA_TNIL; border++) {
        gs_room_spend(lua, PROBE_STEPS);
        lua_pop(lua, 1);
    }
    lua_pushinteger(lua, border);
    return true;
}

/* Pushes the member whose key is on top of the stack, and returns true unless it is nil. */
static bool has_member(lua_State *lua) {
    lua_pushvalue(lua, -1);
    return lua_rawget(lua, TABLE) != LUA_TNIL;
}

/* Lua calls __index and __newindex only for a key that the table lacks. */
static int map_index(lua_State *lua) {
    return push_other_key(lua, KEY) && lua_rawget(lua, TABLE) != LUA_TNIL;
}

static int map_insert(lua_State *lua) {
    if (push_other_key(lua, KEY) && has_member(lua)) {
        gs_mistakes_check_assignment(lua, KEY, VALUE);
        lua_copy(lua, -2, KEY);
        gs_keys_mark(lua, TABLE, GS_MARK_MAP); /* Its integers are names, even if only 1 to n remain. */
    }
    lua_settop(lua, VALUE);
    const enum gs_mark mark = gs_keys_read_mark(lua, TABLE);
    if (mark != GS_MARK_MAP && !lua_isnil(lua, VALUE)) {
        const lua_Integer position = lua_type(lua, KEY) == LUA_TNUMBER ? lua_tointeger(lua, KEY) : 0;
        lua_pushnil(lua);
        const bool appends = mark == GS_MARK_APPENDED ? position == (lua_Integer)lua_rawlen(lua, TABLE) + 1
                                                      : position == 1 && lua_next(lua, TABLE) == 0;
        const enum gs_fill fill = position != 0 && mark == GS_MARK_COPY ? gs_fills_classify(lua) : GS_FILL_APPEND;
        gs_keys_mark(lua, TABLE, appends ? GS_MARK_APPENDED : GS_MARK_COPY);
        if (position == 1 && fill != GS_FILL_APPEND) {
            gs_fills_doubt(lua, TABLE);
        }
        lua_settop(lua, VALUE);
    }
    lua_rawset(lua, TABLE);
    return 0;
}

static int numbered_insert(lua_State *lua) {
    int64_t integer = 0;
    if (lua_type(lua, KEY) == LUA_TSTRING && read_digits(lua, KEY, &integer)) {
        lua_pushinteger(lua, integer);
        lua_replace(lua, KEY);
    }
    lua_rawset(lua, TABLE);
    return 0;
}

static int map_length(lua_State *lua) {
    if (!gs_keys_push_border(lua)) {
        const uint32_t count = gs_tables_count(lua, TABLE);
        gs_room_spend(lua, count / ENTRIES_PER_STEP);
        lua_pushinteger(lua, (lua_Integer)count);
        gs_mistakes_check_length(lua, lua_geti);
    }
    return 1;
}

/* The copy of a set is a list. A string such as "7" that is no position, but an element, shows what was meant. */
static int list_index(lua_State *lua) {
    lua_pushvalue(lua, KEY);
    gs_keys_check_position(lua, VALUE, false);
    if (!has_member(lua) && lua_type(lua, KEY) == LUA_TSTRING) {
        for (lua_Integer i = 1; lua_rawgeti(lua, TABLE, i) != LUA_TNIL; i++, lua_pop(lua, 1)) {
            gs_room_spend(lua, i % ENTRIES_PER_STEP == 0);
            if (lua_rawequal(lua, -1, KEY) || lua_rawequal(lua, -1, VALUE)) {
                gs_keys_check_position(lua, KEY, true);
            }
        }
    }
    return 1;
}

static int list_insert(lua_State *lua) {
    if (lua_type(lua, KEY) == LUA_TSTRING) {
        gs_keys_match_assigned(lua);
    }
    return numbered_insert(lua);
}

void gs_keys_open(lua_State *lua, bool has_one_form) {
    static const luaL_Reg list[] = {{"__index", list_index}, {"__newindex", list_insert}, {NULL, NULL}};
    static const luaL_Reg map[] = {
        {"__len", map_length}, {"__index", map_index}, {"__newindex", map_insert}, {NULL, NULL}};
    static const luaL_Reg numbered[] = {
        {"__len", map_length}, {"__index", map_index}, {"__newindex", numbered_insert}, {NULL, NULL}};
    static const luaL_Reg *const methods[GS_MARKS] = {[GS_MARK_LIST] = list,
                                                      [GS_MARK_MAP] = map,
                                                      [GS_MARK_NUMBERED] = numbered,
                                                      [GS_MARK_COPY] = map,
                                                      [GS_MARK_APPENDED] = map + 1};
    for (int mark = GS_MARK_LIST; mark < GS_MARKS; mark++) {
        lua_createtable(lua, 1, 3);
        luaL_setfuncs(lua, methods[mark], 0);
        lua_pushinteger(lua, mark);
        lua_rawseti(lua, -2, MARK_ELEMENT);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &marks[mark]);
    }
    gs_keys_open_own(lua, has_one_form);
}
