/* What an action's run reports to its developer: the output of `print`, and the traceback of an error. Both are
 * bounded, and no script can read them. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_DIAGNOSTICS_H
#define GS_NODE_SCRIPT_DIAGNOSTICS_H

#include "node/script/room.h"

/* Implements `print`, which shows tables much like JSON. It does nothing in top-level code. */
int gs_script_print(lua_State *lua);

/* Records the current stack in the outcome, if an action is failing. It allocates nothing in the sandbox. */
void gs_script_note_traceback(lua_State *lua);

#endif
