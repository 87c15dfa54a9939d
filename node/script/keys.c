#include "node/script/keys.h"

#include "node/script/diagnostics.h"

#include <lauxlib.h>
#include <string.h>

enum { TABLE = 1, KEY = 2, VALUE = 3 }; /* the stack indexes of a metamethod's arguments */
enum { ENTRIES_PER_STEP = 4, PROBE_STEPS = 2, DIGITS_MAX = 20, OBJECT_BYTES_MIN = 16, NESTING_MAX = 16 };

/* The addresses are the keys of the metatables in the registry. A metatable has its mark as element 1. */
static const char marks[GS_MARKS];
static const char noted_keys; /* the same for the set of gs_keys_note */

void gs_keys_mark(lua_State *lua, int index, enum gs_mark mark) {
    const int table = lua_absindex(lua, index);
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &marks[mark]);
    (void)lua_setmetatable(lua, table);
}

enum gs_mark gs_keys_read_mark(lua_State *lua, int index) {
    if (lua_getmetatable(lua, index) == 0) {
        return GS_MARK_NONE;
    }
    (void)lua_rawgeti(lua, -1, 1);
    const lua_Integer mark = lua_tointeger(lua, -1);
    lua_pop(lua, 2);
    return (enum gs_mark)mark;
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

void gs_keys_warn_element(lua_State *lua, int index) {
    gs_script_warn(lua, "\"%.32s\" is an element of this list or set, and not a key: search for it with ipairs",
                   lua_tostring(lua, index));
}

bool gs_keys_push_border(lua_State *lua) {
    lua_Debug caller;
    if (lua_getstack(lua, 1, &caller) == 0 || lua_getinfo(lua, "S", &caller) == 0 || strcmp(caller.what, "C") != 0) {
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

/* Pushes the other form of the key: "7" for 7, and 7 for "7" but not for "07". Returns false if it has none. */
static bool push_other_key(lua_State *lua) {
    lua_pushvalue(lua, KEY);
    const struct gs_slice name = gs_keys_name(lua, lua_gettop(lua));
    if (name.bytes == NULL || lua_type(lua, KEY) != LUA_TSTRING) {
        return name.bytes != NULL;
    }
    if (name.length > DIGITS_MAX || name.bytes[0] > '9' || lua_stringtonumber(lua, (const char *)name.bytes) == 0) {
        return false;
    }
    lua_pushvalue(lua, -1);
    const bool is_exact = lua_isinteger(lua, -1) && gs_slice_compare(gs_keys_name(lua, lua_gettop(lua)), name) == 0;
    lua_pop(lua, 1);
    return is_exact;
}

/* Lua calls __index and __newindex only for a key that the table lacks. */
static int map_index(lua_State *lua) {
    return push_other_key(lua) && lua_rawget(lua, TABLE) != LUA_TNIL;
}

static int map_insert(lua_State *lua) {
    if (push_other_key(lua)) {
        lua_pushvalue(lua, -1);
        if (lua_rawget(lua, TABLE) != LUA_TNIL) {
            lua_copy(lua, -2, KEY);
            gs_keys_mark(lua, TABLE, GS_MARK_MAP); /* Its integers are names, even if only 1 to n remain. */
        }
    }
    lua_settop(lua, VALUE);
    const enum gs_mark mark = gs_keys_read_mark(lua, TABLE);
    if (mark != GS_MARK_MAP && !lua_isnil(lua, VALUE)) {
        const lua_Integer position = lua_type(lua, KEY) == LUA_TNUMBER ? lua_tointeger(lua, KEY) : 0;
        lua_pushnil(lua);
        const bool appends = mark == GS_MARK_APPENDED ? position == (lua_Integer)lua_rawlen(lua, TABLE) + 1
                                                      : position == 1 && lua_next(lua, TABLE) == 0;
        gs_keys_mark(lua, TABLE, appends ? GS_MARK_APPENDED : GS_MARK_COPY);
        lua_settop(lua, VALUE);
    }
    lua_rawset(lua, TABLE);
    return 0;
}

static int map_length(lua_State *lua) {
    if (!gs_keys_push_border(lua)) {
        size_t count = 0;
        for (lua_pushnil(lua); lua_next(lua, TABLE) != 0; lua_pop(lua, 1)) {
            count++;
        }
        gs_room_spend(lua, count / ENTRIES_PER_STEP);
        lua_pushinteger(lua, (lua_Integer)count);
    }
    return 1;
}

static int list_index(lua_State *lua) {
    const lua_Unsigned count =
        lua_type(lua, KEY) == LUA_TSTRING && gs_script_may_warn(lua) ? lua_rawlen(lua, TABLE) : 0;
    gs_room_spend(lua, count / ENTRIES_PER_STEP);
    for (lua_Unsigned i = 1; i <= count; i++) {
        (void)lua_rawgeti(lua, TABLE, (lua_Integer)i);
        if (lua_rawequal(lua, -1, KEY)) {
            gs_keys_warn_element(lua, KEY);
        }
        lua_pop(lua, 1);
    }
    return 0;
}

void gs_keys_note(lua_State *lua, struct gs_slice name) {
    if (name.length > 0 && name.bytes[0] <= '9' && name.bytes[0] >= '-') {
        (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &noted_keys);
        lua_pushvalue(lua, -2);
        lua_pushboolean(lua, true);
        lua_rawset(lua, -3);
        lua_pop(lua, 1);
    }
}

static int constant_index(lua_State *lua) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &noted_keys);
    lua_pushvalue(lua, KEY);
    return lua_rawget(lua, -2) != LUA_TNIL && map_index(lua);
}

/* Visits and pops the value on top of the stack. `visited` has a bit for each place of an object in the sandbox. */
static void visit_constant(lua_State *lua, uint8_t *visited, int depth) {
    const int index = lua_gettop(lua);
    const bool is_object = lua_istable(lua, index) || (lua_isfunction(lua, index) && !lua_iscfunction(lua, index));
    const size_t place =
        is_object ? (size_t)((const uint8_t *)lua_topointer(lua, index) - gs_room_of(lua)->block) / OBJECT_BYTES_MIN
                  : 0;
    if (!is_object || depth == NESTING_MAX || (visited[place / 8] & (1U << place % 8)) != 0) {
        lua_pop(lua, 1);
        return;
    }
    visited[place / 8] |= (uint8_t)(1U << place % 8);
    luaL_checkstack(lua, 4, NULL);
    bool is_numbered = false;
    for (int i = 1; !lua_istable(lua, index) && lua_getupvalue(lua, index, i) != NULL; i++) {
        visit_constant(lua, visited, depth + 1);
    }
    for (lua_pushnil(lua); lua_istable(lua, index) && lua_next(lua, index) != 0;) {
        is_numbered = is_numbered || lua_isinteger(lua, -2);
        visit_constant(lua, visited, depth + 1);
    }
    if (is_numbered && gs_keys_read_mark(lua, index) == GS_MARK_NONE) {
        gs_keys_mark(lua, index, GS_MARK_NONE);
    }
    lua_settop(lua, index - 1);
}

void gs_keys_prepare_constants(lua_State *lua) {
    uint8_t visited[GS_SCRIPT_MEMORY / OBJECT_BYTES_MIN / 8] = {0};
    lua_pushglobaltable(lua);
    visit_constant(lua, visited, 0);
}

void gs_keys_open(lua_State *lua) {
    lua_newtable(lua);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, &noted_keys);
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, constant_index);
    lua_setfield(lua, -2, "__index");
    lua_rawsetp(lua, LUA_REGISTRYINDEX, &marks[GS_MARK_NONE]);

    static const luaL_Reg list[] = {{"__index", list_index}, {NULL, NULL}};
    static const luaL_Reg map[] = {
        {"__len", map_length}, {"__index", map_index}, {"__newindex", map_insert}, {NULL, NULL}};
    for (int mark = GS_MARK_LIST; mark < GS_MARKS; mark++) {
        lua_createtable(lua, 1, mark == GS_MARK_LIST ? 1 : 3);
        luaL_setfuncs(lua, mark == GS_MARK_LIST ? list : mark == GS_MARK_APPENDED ? map + 1 : map, 0);
        lua_pushinteger(lua, mark);
        lua_rawseti(lua, -2, 1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &marks[mark]);
    }
}
