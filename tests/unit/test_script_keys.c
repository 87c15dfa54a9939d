/* Runs the property tests whose paths are the arguments, in a plain Lua that can call the sandbox. */
#include "node/script/room.h"
#include "tests/support/script_host.h"

#include <globalstate/json.h>

#include <lauxlib.h>
#include <lualib.h>
#include <stdio.h>
#include <stdlib.h>

static struct gs_scripts *scripts;

/* Takes an action's source, as JSON its libraries and the state, and its `oneKeyForm`. Returns the action's string, the
 * JSON of another result, or its error; and then a text with its steps and memory. */
static int run_in_sandbox(lua_State *lua) {
    struct gs_buffer libraries = {0};
    struct gs_script *script = NULL;
    struct gs_script_outcome outcome = {0};
    struct gs_problem problem = {0};
    struct script_host host;
    script_host_open(&host, lua_tostring(lua, 3));
    host.call.args = gs_slice_make(host.state.value.bytes, host.state.value.length);
    if (gs_json_parse(lua_tostring(lua, 2), lua_rawlen(lua, 2), GS_VALUE_DEPTH_MAX, &libraries, &problem) == 0 &&
        gs_script_compile_action(scripts, gs_slice_make(lua_tostring(lua, 1), lua_rawlen(lua, 1)),
                                 gs_slice_make(libraries.bytes, libraries.length), lua_toboolean(lua, 4), &script, NULL,
                                 &problem) == 0 &&
        gs_script_run_action(script, &host.call, &outcome, &problem) == 0) {
        struct gs_reader reader;
        struct gs_buffer json = {0};
        gs_reader_init(&reader, outcome.result.bytes, outcome.result.length);
        gs_json_write(outcome.result, &json);
        const struct gs_slice text = gs_peek_kind(&reader) == GS_KIND_STR ? gs_read_str(&reader, SIZE_MAX)
                                                                          : gs_slice_make(json.bytes, json.length);
        lua_pushlstring(lua, (const char *)text.bytes, text.length);
        gs_buffer_close(&json);
    } else {
        lua_pushstring(lua, problem.detail);
    }
    lua_pushfstring(lua, "%d steps, %d bytes", (int)outcome.steps, (int)scripts->used);
    gs_script_free(script);
    gs_buffer_close(&libraries);
    script_host_close(&host);
    return 2;
}

int main(int argc, char **argv) {
    const char *seed = getenv("TEST_SEED");
    if (argc < 2 || gs_scripts_open(NULL, &scripts) != 0) {
        return 2;
    }
    lua_State *lua = luaL_newstate();
    luaL_openlibs(lua);
    int status = LUA_OK;
    for (int i = 1; i < argc && status == LUA_OK && (status = luaL_loadfile(lua, argv[i])) == LUA_OK; i++) {
        lua_pushcfunction(lua, run_in_sandbox);
        lua_pushinteger(lua, seed != NULL ? strtoll(seed, NULL, 10) : 1);
        status = lua_pcall(lua, 2, 0, 0);
    }
    if (status != LUA_OK) {
        (void)fprintf(stderr, "%s\n", lua_tostring(lua, -1));
    }
    lua_close(lua);
    gs_scripts_close(scripts);
    return status != LUA_OK;
}
