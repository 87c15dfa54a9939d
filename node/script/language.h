/* The global environment of Lua checks and actions. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_LANGUAGE_H
#define GS_NODE_SCRIPT_LANGUAGE_H

#include <lua.h>

/* Creates a state with Lua's standard libraries, from which the allowed functions are copied. Returns NULL when out of
 * memory. Free it with lua_close. */
lua_State *gs_language_origin(void);

/* Installs the globals that a check may use in the empty Lua state `lua`. The standard functions come from `origin`
 * (see gs_language_origin). Raises a Lua error on failure. */
void gs_language_open(lua_State *lua, lua_State *origin);

/* Adds the standard functions that only actions have, after gs_language_open. */
void gs_language_open_for_actions(lua_State *lua, lua_State *origin);

/* If `reason`, a message of Lua without its location, is about a function that the sandbox lacks, returns a static text
 * that names what an action uses instead. Otherwise returns NULL. */
const char *gs_language_advise(const char *reason);
/* The same for a missing name. `kind` is "global" or "field". */
const char *gs_language_replacement(const char *kind, const char *name);

#endif
