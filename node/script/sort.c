#include "node/script/sort.h"

#include "node/script/room.h"

#include <lauxlib.h>

enum { LIST = 1, LESS = 2, SPARE = 3 }; /* stack indexes */
enum { COMPARE_STEPS = 3 };

/* Returns whether the value on top of the stack sorts before the one below it. */
static bool top_is_less(lua_State *lua) {
    gs_room_spend_instructions(lua, COMPARE_STEPS);
    if (lua_isnil(lua, LESS)) {
        return lua_compare(lua, -1, -2, LUA_OPLT);
    }
    lua_pushvalue(lua, LESS);
    lua_pushvalue(lua, -2);
    lua_pushvalue(lua, -4);
    lua_call(lua, 2, 1);
    const bool is_less = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    return is_less;
}

/* Sorts the elements from `first` up to, but not including, `end`. */
static void sort_range(lua_State *lua, lua_Integer first, lua_Integer end) {
    const lua_Integer half = (end - first) / 2;
    if (half == 0) {
        return;
    }
    lua_Integer right = first + half;
    sort_range(lua, first, right);
    sort_range(lua, right, end);
    for (lua_Integer i = 0; i < half; i++) {
        lua_geti(lua, LIST, first + i);
        lua_rawseti(lua, SPARE, i + 1);
    }
    for (lua_Integer left = 1, place = first; left <= half; place++) {
        lua_rawgeti(lua, SPARE, left);
        lua_geti(lua, LIST, right);
        if (right < end && top_is_less(lua)) {
            right++;
        } else {
            left++;
            lua_pop(lua, 1);
        }
        lua_seti(lua, LIST, place);
        lua_settop(lua, SPARE);
    }
}

static int table_sort(lua_State *lua) {
    lua_settop(lua, LESS);
    if (lua_type(lua, LIST) == LUA_TUSERDATA) {
        gs_room_fail(lua, "states and arguments are read-only: sort a copy from table.copy");
    }
    luaL_checktype(lua, LIST, LUA_TTABLE);
    luaL_argexpected(lua, lua_isnil(lua, LESS) || lua_isfunction(lua, LESS), LESS, "function");
    const size_t count = (size_t)luaL_len(lua, LIST);
    gs_room_spend(lua, count);
    lua_createtable(lua, (int)(count / 2), 0);
    sort_range(lua, 1, (lua_Integer)count + 1);
    return 0;
}

void gs_script_sort_open(lua_State *lua) {
    lua_getglobal(lua, "table");
    lua_pushcfunction(lua, table_sort);
    lua_setfield(lua, -2, "sort");
    lua_pop(lua, 1);
}
