/* Tells from an action's source whether it fills a table by position or by id, and how it uses keys and lengths.
 *
 * `list[#list + 1] = x` and `bag[item] = x` can build the same Lua table, which JSON then stores as a list. A table is
 * doubtful if it has received the key 1 as an id, or if it is the copy of a map and was not appended to. It gets a
 * warning if it becomes a list.
 *
 * No function here may use a run's steps or memory. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_FILLS_H
#define GS_NODE_SCRIPT_FILLS_H

#include "node/script/diagnostics.h"

/* Classifies the lines of the source whose compiled function is on top of the stack. The result is in `code`. */
void gs_fills_scan(lua_State *lua, struct gs_slice source, struct gs_arena *code);

enum gs_fill {
    GS_FILL_APPEND,   /* by a function such as table.insert, or with `#` in the index */
    GS_FILL_POSITION, /* with a `+`, a numeral, or the variable of a counter, a numeric `for` or `ipairs` */
    GS_FILL_ID
};

/* Classifies the assignment that has caused the running __newindex. If its line has several, the first kind wins. */
enum gs_fill gs_fills_classify(lua_State *lua);

/* True if the line that has called the running function has only loops that convert their keys, or that depend on
 * neither their type nor their order. */
bool gs_fills_ignores_key_forms(lua_State *lua);
/* True if that line has a `#` to whose result the source adds 1, other than in a comparison. */
bool gs_fills_extends_length(lua_State *lua);

/* Records that the running line makes the table at `index` doubtful. */
void gs_fills_doubt(lua_State *lua, int index);
/* Returns that line, or NULL. */
const struct gs_script_site *gs_fills_find_doubt(lua_State *lua, int index);

#endif
