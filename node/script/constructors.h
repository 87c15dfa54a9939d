/* Applies the rule for keys (keys.h) to every table that an action constructs.
 *
 * Lua has no hook for new tables. The source is therefore compiled with `true^` before each table constructor, and the
 * metamethod of that operator receives the table. `false^` denotes a returned map, or a table that is filled by id
 * (fills.h). The added instructions cost no steps, and no line moves. In the same way, `true>>list` replaces the nil of
 * `list[#list] = nil`, so that a shortened path differs from one whose last name is missing (literal.h). Private to
 * node/script/. */
#ifndef GS_NODE_SCRIPT_CONSTRUCTORS_H
#define GS_NODE_SCRIPT_CONSTRUCTORS_H

#include "node/script/room.h"

/* Installs the metamethod. */
void gs_constructors_open(lua_State *lua);
/* Call it after all top-level code has run. */
void gs_constructors_finish(lua_State *lua);

/* Returns the text to compile, which is in the sandbox's buffer `encoded`. The source need not be valid. */
struct gs_slice gs_constructors_rewrite(lua_State *lua, struct gs_slice source);

#endif
