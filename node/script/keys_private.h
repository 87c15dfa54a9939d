/* What the metamethods of marked tables (keys.c) share with those of a script's own tables (keys_own.c). */
#ifndef GS_NODE_SCRIPT_KEYS_PRIVATE_H
#define GS_NODE_SCRIPT_KEYS_PRIVATE_H

#include "node/script/keys.h"

#include <globalstate/map_keys.h>

#include <string.h>

enum { TABLE = 1, KEY = 2, VALUE = 3 };      /* the stack indexes of a metamethod's arguments */
enum { MARK_ELEMENT = 1, KIND_ELEMENT = 2 }; /* of a metatable */
enum { PROBE_STEPS = 2 };

/* The part of gs_keys_open for own tables. */
void gs_keys_open_own(lua_State *lua, bool has_one_form);
/* Replaces the key of the running __newindex with its other form if the table has that. Ends the run then if the action
 * lacks `oneKeyForm`. */
void gs_keys_match_assigned(lua_State *lua);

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
