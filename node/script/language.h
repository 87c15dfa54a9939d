/* The global environment of a Lua check. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_LANGUAGE_H
#define GS_NODE_SCRIPT_LANGUAGE_H

#include <lua.h>

/* Creates a state with Lua's standard libraries, from which the allowed functions are copied. Returns NULL when out of
 * memory. Free it with lua_close. */
lua_State *gs_language_origin(void);

/* Installs the globals that a check may use in the empty Lua state `lua`. The standard functions come from `origin`
 * (see gs_language_origin). Raises a Lua error on failure. */
void gs_language_open(lua_State *lua, lua_State *origin);

#endif
