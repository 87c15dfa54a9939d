/* What the metamethods of marked tables (keys.c) share with those of a script's own tables (keys_one.c and
 * keys_own.c). */
#ifndef GS_NODE_SCRIPT_KEYS_PRIVATE_H
#define GS_NODE_SCRIPT_KEYS_PRIVATE_H

#include "node/script/keys.h"

#include <globalstate/map_keys.h>

#include <string.h>

enum { TABLE = 1, KEY = 2, VALUE = 3 };        /* the stack indexes of a metamethod's arguments */
enum { MARK_ELEMENT = 1, TRAITS_ELEMENT = 2 }; /* of a metatable */
enum { PROBE_STEPS = 2 };

/* What is known about a script's own table. Each combination has a metatable, which is created on demand. */
enum {
    HAS_DIGITS = 1,   /* It has had a key such as "7". Without one, an integer need not be converted to a string. */
    HAS_NAMES = 2,    /* `run` has added a string key. */
    IS_CATALOG = 4,   /* Top-level code has given it an integer key. */
    IS_CONFUSED = 8,  /* It has kept the two forms of a key apart. */
    IS_OUTDATED = 16, /* One of these was an integer that was assigned beside its string. */
    IS_NOTHING = 32,  /* It is the table of `return {}`, or of `return {name = nil}`. */
    HAS_MOVES = 64,   /* A member has moved to the other form of its key. */
    TRAITS = 128
};

/* The parts of gs_keys_open for own tables. */
void gs_keys_open_own(lua_State *lua);
void gs_keys_open_one_form(lua_State *lua);

static inline unsigned read_metatable(lua_State *lua, int index, int element) {
    if (lua_getmetatable(lua, index) == 0) {
        return 0;
    }
    (void)lua_rawgeti(lua, -1, element);
    const lua_Integer number = lua_tointeger(lua, -1);
    lua_pop(lua, 2);
    return (unsigned)number;
}

/* True if the string at `index` is one such as "7", but not "07". */
static inline bool read_digits(lua_State *lua, int index, int64_t *ret_integer) {
    const char *text = lua_tostring(lua, index);
    return text[0] <= '9' && text[0] != '\0' &&
           gs_key_read_integer(gs_slice_make(text, lua_rawlen(lua, index)), ret_integer);
}

/* True if a built-in function, such as table.remove, has caused the running metamethod. */
static inline bool is_called_by_built_in(lua_State *lua) {
    lua_Debug caller;
    return lua_getstack(lua, 1, &caller) != 0 && lua_getinfo(lua, "S", &caller) != 0 && strcmp(caller.what, "C") == 0;
}

/* Pushes the other form of the key: "7" for 7, and 7 for "7". Returns false if it has none. */
static inline bool push_other_key(lua_State *lua, int key) {
    int64_t integer = 0;
    if (lua_type(lua, key) == LUA_TSTRING && read_digits(lua, key, &integer)) {
        lua_pushinteger(lua, integer);
        return true;
    }
    lua_pushvalue(lua, key);
    return lua_type(lua, key) == LUA_TNUMBER && gs_keys_name(lua, lua_gettop(lua)).bytes != NULL;
}

/* True if the table has the other form of the key. That form and its value are then on top of the stack. */
static inline bool has_other_key(lua_State *lua, int table, int key) {
    if (!push_other_key(lua, key)) {
        return false;
    }
    lua_pushvalue(lua, -1);
    return lua_rawget(lua, table) != LUA_TNIL;
}

#endif
