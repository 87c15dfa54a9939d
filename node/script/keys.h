/* The keys of maps and lists in an action.
 *
 * JSON has only string keys, and a path stores the integer 7 as "7". The two are therefore one key in every map of a
 * state or of the arguments, in a copy of such a map, and in a table that json.map has marked. A mark is a metatable,
 * which a script cannot access. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_KEYS_H
#define GS_NODE_SCRIPT_KEYS_H

#include "node/script/room.h"

enum gs_mark {
    GS_MARK_NONE,
    GS_MARK_LIST,
    GS_MARK_MAP,
    /* A copy of a map. A script may fill an empty one like a list, so it is a list if it has just the integers 1 to n
     * as keys. */
    GS_MARK_COPY,
    GS_MARK_APPENDED, /* Such a copy while it has only been appended to, so that `#` need not count its members. */
    GS_MARKS
};

/* Creates the metatables of the marks. */
void gs_keys_open(lua_State *lua);

/* These set and return the mark of the table at `index`. */
void gs_keys_mark(lua_State *lua, int index, enum gs_mark mark);
enum gs_mark gs_keys_read_mark(lua_State *lua, int index);

/* A loop over a state yields "7" for what was written under 7. Such a key also finds the member 7 of a table that
 * top-level code has made, such as a catalog. The first function prepares those tables, after that code has run. The
 * second notes that the string on top of the stack, `name`, is a key of a state or of the arguments. */
void gs_keys_prepare_constants(lua_State *lua);
void gs_keys_note(lua_State *lua, struct gs_slice name);

/* Returns the name for the key at `index`, and replaces a whole number there with that string. The bytes are NULL for a
 * key that no map can have. They stay valid until the run ends. */
struct gs_slice gs_keys_name(lua_State *lua, int index);

/* Warns that the script has indexed a list with one of its elements, the string at `index`, as if it were a map. */
void gs_keys_warn_element(lua_State *lua, int index);

/* For the __len of the map at stack index 1. The operator `#` counts a map's members, but the functions of `table` work
 * on its members 1 to n, as in Lua. If one of them is the caller, this pushes n and returns true. */
bool gs_keys_push_border(lua_State *lua);

#endif
