/* Detects a list whose last element is nil, such as {"bag", item}. To Lua, it equals the shorter list. But a table
 * constructor allocates a slot for each expression, and the sandbox's allocator notes that size in the padding after
 * the table. A list that grew by assignments has no such note. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_LITERAL_H
#define GS_NODE_SCRIPT_LITERAL_H

#include "node/script/room.h"

/* The allocator calls these for each new table, and for each new block that directly follows one. */
void gs_literal_note_table(struct gs_scripts *scripts, uint8_t *table, size_t size);
void gs_literal_note_block(struct gs_scripts *scripts, uint8_t *block, size_t size);

/* Call when an element of the table at `index` is removed on purpose. */
void gs_literal_note_removal(lua_State *lua, int index);

/* True if the table at the positive `index` comes from a constructor, and its last expression is nil now. */
bool gs_literal_ends_with_nil(lua_State *lua, int index);

#endif
