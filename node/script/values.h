/* Converts an action's Lua values to canonical MessagePack, and back to writable tables.
 *
 * A table with the keys 1 to n is a list, and one with string keys is a map. An empty table is a map unless json.list
 * has marked it, and keys.h has the other marks. json.null is a light userdata. Proxies keep their exact value. Private
 * to node/script/. */
#ifndef GS_NODE_SCRIPT_VALUES_H
#define GS_NODE_SCRIPT_VALUES_H

#include "node/script/room.h"

#define GS_SCRIPT_EMPTY_MAP gs_slice_make("\x80", 1)

struct gs_script_encoded {
    struct gs_slice value; /* in the sandbox's buffer `encoded`, until the next value is encoded */
    uint32_t nodes;        /* the scalars, lists and maps in the value */
    uint32_t depth;        /* 0 for a scalar */
};

/* Installs the globals `json` and `table.copy`. */
void gs_script_values_open(lua_State *lua);

/* Encodes the value at `index`, and charges for the work. If JSON cannot represent it, or it is nested deeper than
 * `depth_max` (at most GS_VALUE_DEPTH_MAX + 2), the script ends with a message that begins with `label`. */
struct gs_script_encoded gs_script_encode(lua_State *lua, int index, const char *label, uint32_t depth_max);
/* The same for what the action returns. */
struct gs_script_encoded gs_script_encode_result(lua_State *lua, int index);

/* The same for a state and for a list of operations. Where the schema of `type` has a map, integers are its keys. */
struct gs_script_encoded gs_script_encode_state(lua_State *lua, int index, const char *label, struct gs_slice type);
struct gs_script_encoded gs_script_encode_ops(lua_State *lua, int index, const char *label, struct gs_slice type);

/* Sets the outcome's `copies` for the list of operations at the positive index `ops`. */
void gs_script_find_copies(lua_State *lua, int ops);

#endif
