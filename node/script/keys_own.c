/* The rule of keys.h for a script's own tables. */
#include "node/script/fills.h"
#include "node/script/keys_private.h"

#include <lauxlib.h>

/* Only a table that has had a key such as "7" converts integers to strings, which takes time and memory. */
enum kind {
    PLAIN,
    NOTHING, /* the table of `return {}`, or of `return {name = nil}` */
    NAMED,   /* An assignment has added a string key. */
    WITH_DIGITS,
    KINDS
};

/* The addresses are the keys of the metatables in the registry. All are in the image, so none takes a run's memory. */
static const char kinds[KINDS];

/* The registry has `oneKeyForm` under this address. */
static const char one_form;

static bool is_declared(lua_State *lua) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &one_form);
    const bool is = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    return is;
}

void gs_keys_push_own_mark(lua_State *lua) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &kinds[PLAIN]);
}

bool gs_keys_may_be_list(lua_State *lua, int index, bool is_whole_value) {
    const enum kind kind = (enum kind)read_metatable(lua, index, KIND_ELEMENT);
    return gs_keys_read_mark(lua, index) == GS_MARK_NONE && (kind == PLAIN || (kind == NOTHING && !is_whole_value));
}

static void set_kind(lua_State *lua, int table, enum kind kind) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &kinds[kind]);
    (void)lua_setmetatable(lua, table);
}

static bool is_digits(lua_State *lua, int index) {
    return lua_type(lua, index) == LUA_TSTRING && read_digits(lua, index, &(int64_t){0});
}

static void remove_member(lua_State *lua, int table, int key) {
    lua_pushvalue(lua, key);
    lua_pushnil(lua);
    lua_rawset(lua, table);
}

void gs_keys_adopt(lua_State *lua, int table, bool may_be_nothing) {
    const int key = lua_gettop(lua) + 1;
    enum kind kind = may_be_nothing ? NOTHING : PLAIN;
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_settop(lua, key)) {
        if (!is_digits(lua, key)) {
            kind = kind == NOTHING ? PLAIN : kind;
        } else if (!has_other_key(lua, table, key)) {
            kind = WITH_DIGITS;
        } else if (lua_rawequal(lua, -1, key + 1) && is_declared(lua)) {
            remove_member(lua, table, key);
        } else { /* The order of the two fields is not known here. */
            const char *digits = lua_tostring(lua, key);
            gs_room_fail(lua, "this constructor has both %s and \"%s\", which are one key: remove one", digits, digits);
        }
    }
    set_kind(lua, table, kind);
}

void gs_keys_match_form(lua_State *lua, int table, int key) {
    const int top = lua_gettop(lua);
    if (has_other_key(lua, table, key)) {
        lua_copy(lua, -2, key);
    }
    lua_settop(lua, top);
}

void gs_keys_match_assigned(lua_State *lua) {
    const int type = lua_type(lua, KEY);
    gs_keys_match_form(lua, TABLE, KEY);
    if (lua_type(lua, KEY) != type && !is_declared(lua)) {
        const char *digits = lua_tostring(lua, KEY);
        gs_room_fail(lua,
                     "%s and \"%s\" are one key, but this action was stored for two: remove any code that converts a "
                     "key in place, and deploy the action again",
                     digits, digits);
    }
}

void gs_keys_convert_digits(lua_State *lua, int table) {
    const int top = lua_gettop(lua);
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_pop(lua, 1)) {
        const int key = lua_gettop(lua) - 1;
        gs_room_spend(lua, 1);
        if (is_digits(lua, key)) { /* A traversal allows no new keys, so the new members wait on the stack. */
            luaL_checkstack(lua, LUA_MINSTACK, NULL);
            (void)push_other_key(lua, key);
            lua_pushvalue(lua, key + 1);
            lua_rotate(lua, key, 2);
            remove_member(lua, table, key + 2);
        }
    }
    while (lua_gettop(lua) > top) {
        lua_rawset(lua, table);
    }
}

/* The upvalue of these metamethods is the table's kind. Lua calls them only for a key that the table lacks. */
static enum kind read_kind(lua_State *lua) {
    return (enum kind)lua_tointeger(lua, lua_upvalueindex(1));
}

static int look_up(lua_State *lua) {
    return (read_kind(lua) == WITH_DIGITS || is_digits(lua, KEY)) && has_other_key(lua, TABLE, KEY);
}

static int insert(lua_State *lua) {
    const enum kind kind = read_kind(lua);
    if (kind == WITH_DIGITS || is_digits(lua, KEY)) {
        gs_keys_match_assigned(lua);
    }
    if (kind != WITH_DIGITS && lua_type(lua, KEY) == LUA_TSTRING && !lua_isnil(lua, VALUE)) {
        set_kind(lua, TABLE, is_digits(lua, KEY) ? WITH_DIGITS : NAMED);
    } else if (lua_isinteger(lua, KEY) && lua_tointeger(lua, KEY) == 1 && !lua_isnil(lua, VALUE) &&
               gs_fills_classify(lua) == GS_FILL_ID) {
        gs_fills_doubt(lua, TABLE); /* only for a warning */
    }
    lua_rawset(lua, TABLE);
    return 0;
}

/* Continues Lua's border among the positions that are strings. */
static int measure(lua_State *lua) {
    lua_Integer border = (lua_Integer)lua_rawlen(lua, TABLE);
    for (; border < LUA_MAXINTEGER && lua_geti(lua, TABLE, border + 1) != LUA_TNIL; border++, lua_pop(lua, 1)) {
        gs_room_spend(lua, PROBE_STEPS);
    }
    lua_pushinteger(lua, border);
    return 1;
}

void gs_keys_open_own(lua_State *lua, bool has_one_form) {
    static const luaL_Reg methods[] = {{"__len", measure}, {"__index", look_up}, {"__newindex", insert}, {NULL, NULL}};
    lua_pushboolean(lua, has_one_form);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, &one_form);
    for (int kind = 0; kind < KINDS; kind++) {
        lua_createtable(lua, KIND_ELEMENT, 3);
        lua_pushinteger(lua, kind);
        luaL_setfuncs(lua, kind == WITH_DIGITS ? methods : methods + 1, 1);
        lua_pushinteger(lua, kind);
        lua_rawseti(lua, -2, KIND_ELEMENT);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &kinds[kind]);
    }
}
