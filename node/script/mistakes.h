/* Code that is probably a mistake, but can be correct too: a surplus argument, a path whose last name is nil, and a map
 * that is used like a list. It ends the run only if data would be lost, and otherwise gets a warning.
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

/* Warns if the map at stack index 1 has the key after its length, which is on top of the stack. It costs no steps.
 * `probe` is like lua_geti, but may push any value. */
void gs_mistakes_check_length(lua_State *lua, int (*probe)(lua_State *, int, lua_Integer));
/* Warns if ipairs has ended after `visited` members of a map that has more. `count` returns the length of a proxy, and
 * is NULL for a table. It costs no steps. */
void gs_mistakes_check_ipairs(lua_State *lua, int index, lua_Integer visited, lua_CFunction count);

/* True for the word with one letter added, dropped or replaced, or with two neighbors swapped. */
bool gs_mistakes_resembles(const char *name, const char *word);

#endif
