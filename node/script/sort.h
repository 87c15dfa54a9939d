/* table.sort as a stable merge sort that charges for each comparison. Lua's own sort picks random pivots, so a repeated
 * run could order equal elements differently. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_SORT_H
#define GS_NODE_SCRIPT_SORT_H

#include <lua.h>

/* Installs table.sort. */
void gs_script_sort_open(lua_State *lua);

#endif
