/* Loads an action's source and the libraries that it requires, and maps errors back to them. Private to node/script/.
 */
#ifndef GS_NODE_SCRIPT_MODULES_H
#define GS_NODE_SCRIPT_MODULES_H

#include "node/script/room.h"

struct gs_script_modules {
    struct gs_slice source;
    struct gs_slice libraries; /* a canonical map, or empty */
    bool has_one_key_form;
    struct gs_arena *code; /* receives the bytecode */
    size_t loaded_bytes;   /* initially 0 */
};

/* Validates the size of the source and the form of `libraries`. Returns 0, GS_EINVAL or GS_ETOOBIG. */
int gs_script_modules_check(const struct gs_script_modules *modules, struct gs_problem *problem);

/* Installs `require`, and runs the top-level code of validated modules. Raises a Lua error on failure. Afterward,
 * `require` returns only the libraries that are already loaded. */
void gs_script_modules_load(lua_State *lua, struct gs_script_modules *modules);

/* Yields where the script failed, and returns `reason` without Lua's prefix for the location. */
const char *gs_script_modules_locate(const struct gs_scripts *scripts, const char *reason,
                                     struct gs_script_location *ret_location);

#endif
