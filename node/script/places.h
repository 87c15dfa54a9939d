/* Where a map is in an aggregate, so that an action sees the integer keys that the schema declares. Only such maps and
 * their ancestors have a place; all others have NULL. A place is valid until the run ends. Private to node/script/. */
#ifndef GS_NODE_SCRIPT_PLACES_H
#define GS_NODE_SCRIPT_PLACES_H

#include "node/script/room.h"

struct gs_place {
    struct gs_slice type;
    bool has_integer_keys;
    uint32_t depth;
    struct gs_slice names[];
};

/* Returns what the schema of `type` says about the path, as flags of <globalstate/map_keys.h>. */
unsigned gs_place_describe(lua_State *lua, struct gs_slice type, const struct gs_path *path);

/* These return the place of a JSON Pointer, and of a member of `parent`, which may be NULL. The place borrows
 * the texts. */
const struct gs_place *gs_place_find(lua_State *lua, struct gs_slice type, struct gs_slice pointer);
const struct gs_place *gs_place_enter(lua_State *lua, const struct gs_place *parent, struct gs_slice name);

/* True if the schema or the action declares integer keys for the map at `place`, which may be NULL. */
bool gs_place_has_integer_keys(lua_State *lua, const struct gs_place *place);

/* Pushes the key that a script sees for a member of the map at `place`, which may be NULL. */
void gs_place_push_key(lua_State *lua, const struct gs_place *place, struct gs_slice name);

#endif
