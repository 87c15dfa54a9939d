/* What an action's run reports to its developer: the output of `print`, warnings, and the traceback of an error. All
 * are bounded, and no script can read them. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_DIAGNOSTICS_H
#define GS_NODE_SCRIPT_DIAGNOSTICS_H

#include "node/script/room.h"

/* Implements `print`, which shows tables much like JSON. It does nothing in top-level code. */
int gs_script_print(lua_State *lua);

/* Records a likely mistake with its line, unless the run already has that warning. The first function is false where
 * warnings are not recorded, as in top-level code. */
bool gs_script_may_warn(lua_State *lua);
void gs_script_warn(lua_State *lua, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A line of a source. `chunk` stays valid as long as the script, and is NULL for no line. */
struct gs_script_site {
    const char *chunk;
    int line;
};

/* These find the running line, if there is one, and record a warning for it later. */
bool gs_script_locate(lua_State *lua, struct gs_script_site *ret_site);
void gs_script_warn_at(lua_State *lua, struct gs_script_site site, const char *message);

/* Records the stack of an action that has failed in its outcome. It allocates nothing in the sandbox. */
void gs_script_note_traceback(lua_State *lua);

#endif
