/* Deterministic iteration over a script's tables: numeric keys by value, then strings by their bytes, then false and
 * true.
 *
 * Lua's own order depends on a seed and on addresses, so it differs between processes. A key that is a table or
 * function has no deterministic order, and aborts the script. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_TABLES_H
#define GS_NODE_SCRIPT_TABLES_H

#include "node/script/room.h"

/* Returns the number of keys in the table at the positive `index`. */
uint32_t gs_tables_count(lua_State *lua, int index);

/* Implements pairs for the table at stack index 1: pushes an iterator that takes no arguments, and returns 1. As in
 * Lua, fields may be changed or removed during the iteration. New fields are not visited. */
int gs_tables_pairs(lua_State *lua);

/* Implements next for the table at stack index 1 and the key or nil at index 2: pushes the following key and its value,
 * or nil. It scans the whole table. */
int gs_tables_next(lua_State *lua);

#endif
