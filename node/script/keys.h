/* The keys of maps and lists in an action.
 *
 * JSON has only string keys, and a path stores the integer 7 as "7". A key that a table lacks therefore finds, updates
 * or removes the member with its other form, whose key keeps its form. A list has only integer keys.
 *
 * An action that was stored without `oneKeyForm` may convert a key with `t["7"] = t[7]; t[7] = nil`, which would remove
 * the only member. Its run therefore fails when it assigns through the other form in an own table or a list.
 *
 * A table's mark is a metatable, which a script cannot access. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_KEYS_H
#define GS_NODE_SCRIPT_KEYS_H

#include "node/script/room.h"

enum gs_mark {
    GS_MARK_NONE, /* a script's own table */
    GS_MARK_LIST,
    GS_MARK_MAP,
    GS_MARK_NUMBERED, /* A copy of a map with declared integer keys. It stores "7" as 7. */
    /* A copy of a map. A script may fill an empty one like a list, so it is a list if it has just the integers 1 to n
     * as keys. */
    GS_MARK_COPY,
    GS_MARK_APPENDED, /* Such a copy while it has only been appended to, so that `#` need not count its members. */
    GS_MARKS
};

/* Creates the metatables of the marks. `has_one_form` is the definition's `oneKeyForm`. */
void gs_keys_open(lua_State *lua, bool has_one_form);

/* The next two functions take absolute indexes. */
/* Replaces the key with its other form if the table has that. */
void gs_keys_match_form(lua_State *lua, int table, int key);
/* Turns the table's keys such as "7" into integers. */
void gs_keys_convert_digits(lua_State *lua, int table);

/* These set and return the mark of the table at `index`. Only gs_keys_adopt sets GS_MARK_NONE. */
void gs_keys_mark(lua_State *lua, int index, enum gs_mark mark);
enum gs_mark gs_keys_read_mark(lua_State *lua, int index);

/* Marks a table that a script has just constructed. `index` is positive. With `may_be_nothing`, an empty table is that
 * of `return {}`. */
void gs_keys_adopt(lua_State *lua, int index, bool may_be_nothing);
/* Pushes the metatable that gs_keys_adopt otherwise gives to a table of `run` that has no key such as "7". */
void gs_keys_push_own_mark(lua_State *lua);
/* True if the empty table at `index` has no mark and has never been given a name as a key. As a whole value, the table
 * of `return {}` means that there is no result, and is not a list. */
bool gs_keys_may_be_list(lua_State *lua, int index, bool is_whole_value);

/* Returns the name for the key at `index`, and replaces a whole number there with that string. The bytes are NULL for a
 * key that no map can have. They stay valid until the run ends. */
struct gs_slice gs_keys_name(lua_State *lua, int index);

/* The script has indexed a list with the key at `index`. Replaces a string such as "7" with the integer, and ends the
 * run for any other string. With `is_set`, no string is a position. */
void gs_keys_check_position(lua_State *lua, int index, bool is_set);

/* True if the run still needs the warning of the next two functions. It gets at most one. */
bool gs_keys_may_warn_digits(lua_State *lua);
/* Warns if `name` is an integer, which a loop is about to receive as a string. */
void gs_keys_check_digits(lua_State *lua, struct gs_slice name);
/* Does that for all keys of the table at the positive `index`, if it is marked as a map. */
void gs_keys_check_copy(lua_State *lua, int index);

/* For the __len of the map at stack index 1. The operator `#` counts a map's members, but the functions of `table` work
 * on its members 1 to n, as in Lua. If one of them is the caller, this pushes n and returns true. */
bool gs_keys_push_border(lua_State *lua);

#endif
