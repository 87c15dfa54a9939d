/* The keys of maps and lists in an action.
 *
 * JSON has only string keys, and a path stores the integer 7 as "7". A key that a table lacks therefore finds the
 * member with its other form. This holds for the maps of states and arguments, for their copies, and for a script's own
 * tables.
 *
 * If the action declares `oneKeyForm`, it also holds for lists, and an assignment always updates that member, whose key
 * keeps its form. The scan of the source (fills.h) then decides only warnings, and affects neither steps nor memory.
 *
 * Other actions get the following rule.
 * An assignment updates the member that the latest lookup of its key has found. Without such a lookup, an own
 * table gets both forms, as in plain Lua, with a warning. A list of JSON has only integer keys.
 *
 * In an own table, the updated member moves to the assigned form, where plain Lua has the new value too. The vacated
 * key still finds it, also as a position, and JSON gets the original form. Removing the vacated key only ends this
 * link, so `t[new] = value; t[old] = nil` converts a key.
 *
 * Release 0.6 kept the old value under the vacated key, and its programs may expect that key from a loop. A loop that
 * may depend on it therefore splits the member into those two, with a warning. After that, the run moves no further
 * member. No loop splits a member whose outdated value was the basis of another update in 0.6.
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
     * as keys. Without `oneKeyForm`, an action with integer keys makes it a map by filling it by id (fills.h). */
    GS_MARK_COPY,
    GS_MARK_APPENDED, /* Such a copy while it has only been appended to, so that `#` need not count its members. */
    GS_MARKS
};

/* Creates the metatables of the marks. */
void gs_keys_open(lua_State *lua, bool has_one_form);
/* Returns that argument, or false in a check. */
bool gs_keys_have_one_form(lua_State *lua);

/* The next three functions are for actions with one form, and take absolute indexes.
 * This replaces gs_keys_adopt. Of two forms in the constructor, the integer stays. */
void gs_keys_adopt_one_form(lua_State *lua, int table, bool may_be_nothing);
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

/* True if the script's own table at `index` has kept the two forms of a key apart, so that it may lack an update.
 * A table whose integer keys have all been replaced with their strings does not count. */
bool gs_keys_are_confused(lua_State *lua, int index, bool has_integers);

/* The next six functions take absolute indexes, and matter only for a table in which a member has moved.
 * A key and nil are on top of the stack. If the key is vacated, this replaces nil with its member, and returns true. */
bool gs_keys_follow(lua_State *lua, int table);
/* Returns the index of a table whose members have their original keys. It may push a copy. */
int gs_keys_restore(lua_State *lua, int table);
/* Moves the members back to their vacated positions. The caller must be a C function. */
void gs_keys_restore_positions(lua_State *lua, int table);
/* Gives a copy the vacated keys of its source. */
void gs_keys_inherit(lua_State *lua, int copy, int source);
/* Splits the members whose vacated keys the calling loop may need. With `warns`, it also warns if the loop may
 * depend on the forms of the others. Returns the loop's habits (fills.h), or 0 if no member has moved. */
unsigned gs_keys_prepare_loop(lua_State *lua, int table, bool warns);
/* Pushes the key under which that loop visits the member that lua_next has pushed. If the loop cannot tell the forms
 * apart, this is the integer, which comes first. */
void gs_keys_push_visit(lua_State *lua, int table, unsigned habits);

/* Returns the name for the key at `index`, and replaces a whole number there with that string. The bytes are NULL for a
 * key that no map can have. They stay valid until the run ends. */
struct gs_slice gs_keys_name(lua_State *lua, int index);

/* Warns if the key at `index`, with which the script has indexed a list, is a string. In an action with one form, it
 * replaces a string such as "7" with the integer instead. */
void gs_keys_check_position(lua_State *lua, int index);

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
