/* Replacements for Lua's string functions that charge their work to the step budget. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_TEXT_H
#define GS_NODE_SCRIPT_TEXT_H

#include <lua.h>

int gs_text_find(lua_State *lua);
int gs_text_match(lua_State *lua);
int gs_text_gmatch(lua_State *lua);
int gs_text_gsub(lua_State *lua);

#endif
