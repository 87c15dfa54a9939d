/* Ends a run whose code would give a wrong result: an argument that would be ignored, a path whose last name is nil, or
 * a map that is used like a list. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_MISTAKES_H
#define GS_NODE_SCRIPT_MISTAKES_H

#include "node/script/room.h"

/* Warns about arguments after the `count` that a function takes. Returns the number of arguments, or `count` if there
 * are no more. As usual in Lua, the further results of a call do not count, as in ctx.read("hero", assert(id, "…")). */
int gs_mistakes_check_arguments(lua_State *lua, const char *function, int count, const char *usage);

/* Checks the arguments of ctx.change after its operations. Returns true if the fourth is meant as {once = NAME}. */
bool gs_mistakes_check_options(lua_State *lua);

/* Checks the surplus arguments of ctx.delete, which must not name a part of the aggregate. It may pause the run, so the
 * stack must hold only the arguments. */
void gs_mistakes_check_deletion(lua_State *lua, const struct gs_script_target *target);

/* These check the paths of the operations at the index `list`, and the path of ctx.entries. */
void gs_mistakes_check_paths(lua_State *lua, int list);
void gs_mistakes_check_entries_path(lua_State *lua, int path);

/* Records the key `#map + 1` if the script computes it, and the map at stack index 1 has it. The length is on top of
 * the stack. It costs no steps. `probe` is like lua_geti, but may push any value for a proxy. */
void gs_mistakes_check_length(lua_State *lua, int (*probe)(lua_State *, int, lua_Integer));
/* These end the run if it overwrites such a key: with a `set` among the encoded `ops`, with an assignment in the copy
 * of a map, or in the table that it has measured. */
void gs_mistakes_check_sets(lua_State *lua, struct gs_slice ops);
void gs_mistakes_check_assignment(lua_State *lua, int key, int value);
void gs_mistakes_check_copies(lua_State *lua);

/* Ends an action whose ipairs has stopped after `visited` members, if a map has more, or another table has a later
 * position. `count` returns the length of a proxy, and is NULL for a table. */
void gs_mistakes_check_ipairs(lua_State *lua, int index, lua_Integer visited, lua_CFunction count);

/* True for the word with one letter added, dropped or replaced, or with two neighbors swapped. */
bool gs_mistakes_resembles(const char *name, const char *word);

#endif
