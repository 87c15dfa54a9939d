/* Input to `ctx` that is probably a mistake, but that correct code can have too: a surplus argument, and a path whose
 * last name is nil. It ends the run only if data would be lost, and otherwise gets a warning.
 *
 * The functions that take a target may pause the run, so the stack must hold only the arguments of the running function
 * of `ctx`. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_MISTAKES_H
#define GS_NODE_SCRIPT_MISTAKES_H

#include "node/script/room.h"

/* Warns about arguments after the `count` that a function takes. Returns the number of arguments, or `count` if there
 * are no more. As usual in Lua, the further results of a call do not count, as in ctx.read("hero", assert(id, "…")). */
int gs_mistakes_check_arguments(lua_State *lua, const char *function, int count, const char *usage);

/* Checks the arguments of ctx.change after its operations. Returns true if the fourth is meant as {once = NAME}. */
bool gs_mistakes_check_options(lua_State *lua);

/* Checks the surplus arguments of ctx.delete, which must not name a part of the aggregate. */
void gs_mistakes_check_deletion(lua_State *lua, const struct gs_script_target *target);

/* These check the paths of the operations at the index `list`, whose encoding is `ops`, and the path of ctx.entries.
 */
void gs_mistakes_check_paths(lua_State *lua, const struct gs_script_target *target, int list, struct gs_slice ops);
void gs_mistakes_check_entries_path(lua_State *lua, int path);

#endif
