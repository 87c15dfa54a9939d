/* Tells from an action's source whether it fills a table by position or by id.
 *
 * `list[#list + 1] = x` and `bag[item] = x` can build the same Lua table, which JSON then stores as a list. An index is
 * a position if it has `#`, a `+`, a numeral, or the variable of a counter, a numeric `for` or `ipairs`. A table that
 * has received the key 1 in any other way is doubtful, and gets a warning if it becomes a list. Private to
 * node/script/. */
#ifndef GS_NODE_SCRIPT_FILLS_H
#define GS_NODE_SCRIPT_FILLS_H

#include "node/script/diagnostics.h"

/* Classifies the lines of a source that Lua has compiled under the name `chunk`. */
void gs_fills_scan(lua_State *lua, const char *chunk, struct gs_slice source);

/* For a running __newindex: true if the script's assignment is by id. A line that also assigns by position is not. */
bool gs_fills_is_by_id(lua_State *lua);

/* Records that the running line makes the table at `index` doubtful. */
void gs_fills_doubt(lua_State *lua, int index);
/* Returns that line, or NULL. */
const struct gs_script_site *gs_fills_find_doubt(lua_State *lua, int index);

#endif
