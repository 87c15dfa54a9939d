/* Lazy proxies through which a script reads the maps and lists of the state and the event.
 *
 * They behave like read-only tables, and are implemented as userdata with a metatable. A script can obtain no other
 * userdata. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_PROXY_H
#define GS_NODE_SCRIPT_PROXY_H

#include "node/script/places.h"

/* Registers the proxies' metatable in a new state. */
void gs_script_proxy_open(lua_State *lua);

/* Gives the proxies the behavior that they have in actions: the keys of keys.h, indexing in constant or logarithmic
 * time, and one proxy for each list or map. Checks lack it, because their results must be the same in every release. */
void gs_script_proxy_open_for_actions(lua_State *lua);

/* Pushes a read-only proxy for the aggregate in `source` onto the Lua stack, or nil if `source` is NULL. */
void gs_script_proxy_push(lua_State *lua, const struct gs_script_source *source);

/* Pushes a proxy for the map or list that `source` has at a path of depth 1. Only actions use it. */
void gs_script_proxy_push_rows(lua_State *lua, const struct gs_script_source *source);

/* Pushes a canonical value, which must stay valid until the run ends. A list or a map becomes a proxy. */
void gs_script_proxy_push_value(lua_State *lua, struct gs_slice value);

/* These tell the value on top of the stack its place, which may be NULL: a state, and a page of ctx.entries. */
void gs_script_proxy_place_state(lua_State *lua, const struct gs_place *place);
void gs_script_proxy_place_page(lua_State *lua, const struct gs_place *place);
/* Returns the place of the proxy at `index`, or NULL. */
const struct gs_place *gs_script_proxy_place(lua_State *lua, int index);
/* True if an action's proxy at `index` is a state or a part of one. */
bool gs_script_proxy_is_state(lua_State *lua, int index);

/* Appends the whole canonical value of the proxy at `index` to `out`. */
void gs_script_proxy_write(lua_State *lua, int index, struct gs_buffer *out);

/* These implement pairs and ipairs for the proxy at stack index 1. They push an iterator that takes no arguments, and
 * return 1. */
int gs_script_proxy_pairs(lua_State *lua);
int gs_script_proxy_ipairs(lua_State *lua);

/* Implements next for the proxy at stack index 1. A check can ask only for the first member. */
int gs_script_proxy_next(lua_State *lua);

#endif
