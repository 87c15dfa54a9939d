/* Recovers two facts about the source that Lua's interface hides, so that `ctx` can reject input that it would misread.
 * Both rest on how Lua 5.4 is implemented, which gs_script_probe_lua verifies. Private to node/script/.
 *
 * A list that ends with nil, such as {"bag", item}, equals the shorter list. But a table constructor allocates a slot
 * for each expression, and the sandbox's allocator notes that size in the padding after the table. */
#ifndef GS_NODE_SCRIPT_LITERAL_H
#define GS_NODE_SCRIPT_LITERAL_H

#include "node/script/room.h"

/* The allocator calls these for each new table, and for each new block that directly follows one. They do not
 * call Lua. */
void gs_literal_note_table(struct gs_scripts *scripts, uint8_t *table, size_t size);
void gs_literal_note_block(const struct gs_scripts *scripts, uint8_t *block, size_t size);

/* Call when an element of the table at `index` is removed on purpose. */
void gs_literal_note_removal(lua_State *lua, int index);

/* True if the table at the positive `index` comes from a constructor, and its last expression is nil now. */
bool gs_literal_ends_with_nil(lua_State *lua, int index);

/* Returns the number of argument expressions in the call of the running C function. A last expression with several
 * results counts once. */
int gs_literal_count_arguments(lua_State *lua);

#endif
