#include "node/script/modules.h"

#include "node/script/constructors.h"
#include "node/script/fills.h"
#include "node/script/syntax.h"

#include <globalstate/json.h>

#include <ctype.h>
#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The names of chunks, which Lua puts before the line of an error. */
#define SOURCE_CHUNK "action"
#define LIBRARY_CHUNK "lib/"

enum { PIECE_BYTES = 512 }; /* The source that is parsed between checks of the time limit. */
enum { JUMPS_MAX = 1000 };
enum { LOADED = 1, MODULES = 2 }; /* the upvalues of `require` */

static bool is_library_name(struct gs_slice name) {
    for (size_t i = 0; i < name.length; i++) {
        const int byte = name.bytes[i];
        if (!isalnum(byte) && byte != '_' && byte != '-' && byte != '.' && byte != '/') {
            return false;
        }
    }
    return name.length > 0 && name.length <= GS_SCRIPT_LIBRARY_NAME_MAX;
}

int gs_script_modules_check(const struct gs_script_modules *modules, struct gs_problem *problem) {
    if (modules->source.length > GS_SCRIPT_ACTION_TEXT_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "/source", "the source has %zu bytes; the maximum is %d",
                              modules->source.length, GS_SCRIPT_ACTION_TEXT_MAX);
    }
    if (modules->libraries.length == 0) {
        return 0;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, modules->libraries.bytes, modules->libraries.length);
    const uint32_t count = gs_read_map(&reader, UINT32_MAX);
    if (count > GS_SCRIPT_LIBRARIES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "/lib", "there are %u libraries; the maximum is %d", count,
                              GS_SCRIPT_LIBRARIES_MAX);
    }
    bool is_valid = reader.error == 0;
    for (uint32_t i = 0; i < count && is_valid; i++) {
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        if (!is_library_name(name)) {
            return gs_problem_set(
                problem, GS_EINVAL, "/lib",
                "a library's name must have 1 to %d letters, digits or characters of \"_-./\", unlike \"%.*s\"",
                GS_SCRIPT_LIBRARY_NAME_MAX, (int)name.length, (const char *)name.bytes);
        }
        is_valid = gs_value_kind(gs_skip_value(&reader)) == GS_KIND_STR;
    }
    return is_valid ? 0 : gs_problem_set(problem, GS_EINVAL, "/lib", "must be an object that maps names to sources");
}

/* A lua_Reader. Parsing executes no instructions, and takes quadratic time for some sources. */
static const char *read_piece(lua_State *lua, void *context, size_t *ret_size) {
    struct gs_slice *rest = context;
    const char *piece = (const char *)rest->bytes;
    *ret_size = rest->length < PIECE_BYTES ? rest->length : PIECE_BYTES;
    if (*ret_size > 0) {
        gs_room_check_time(lua);
        *rest = gs_slice_make(piece + *ret_size, rest->length - *ret_size);
    }
    return piece;
}

/* Lua resolves all pending jumps at once, in quadratic time, where the time limit cannot interrupt it. */
static void check_jumps(lua_State *lua, struct gs_slice text) {
    uint32_t jumps = 0;
    for (size_t i = 0; i + strlen("break") <= text.length; i++) {
        jumps += memcmp(text.bytes + i, "goto", strlen("goto")) == 0 ||
                 memcmp(text.bytes + i, "break", strlen("break")) == 0;
    }
    if (jumps > JUMPS_MAX) {
        gs_room_fail(lua, "a source may contain the words goto and break at most %d times", JUMPS_MAX);
    }
}

/* Compiles and runs `text`, and pushes the value that it returns. `chunk` begins with "=". */
static void run_chunk(lua_State *lua, struct gs_script_modules *modules, const char *chunk, struct gs_slice text) {
    struct gs_scripts *scripts = gs_room_of(lua);
    modules->loaded_bytes += text.length;
    if (modules->loaded_bytes > GS_SCRIPT_ACTION_TEXT_MAX) {
        scripts->error = GS_ETOOBIG;
        gs_room_fail(lua, "the source and the libraries that it requires have more than %d bytes",
                     GS_SCRIPT_ACTION_TEXT_MAX);
    }
    check_jumps(lua, text);
    luaL_checkstack(lua, LUA_MINSTACK, NULL); /* The stack is mutable, so it must not grow into `code`. */
    struct gs_slice rest = text.length > 0 ? gs_constructors_rewrite(lua, text) : text;
    const bool is_rewritten = rest.length != text.length;
    scripts->code = modules->code;
    int status = lua_load(lua, read_piece, &rest, chunk, "t");
    if (status == LUA_ERRSYNTAX && is_rewritten) { /* Messages and the parser's limits refer to the author's text. */
        lua_pop(lua, 1);
        rest = text;
        status = lua_load(lua, read_piece, &rest, chunk, "t");
        if (status == LUA_OK) { /* Its tables would have no marks. */
            scripts->code = NULL;
            gs_room_fail(lua, "%s:1: tables or expressions are nested too deeply", chunk + 1);
        }
    }
    scripts->code = NULL;
    if (status != LUA_OK) {
        lua_error(lua);
    }
    if (text.length > 0) {
        gs_fills_scan(lua, text, modules->code);
        scripts->clock_us = 0; /* The size of the source bounds the scan, which must not use up the script's time. */
    }
    const char *reason = NULL;
    const int line = text.length > 0 ? gs_syntax_find_forbidden(text, true, &reason) : 0;
    if (line > 0) {
        gs_room_fail(lua, "%s:%d: %s", chunk + 1, line, reason);
    }
    lua_call(lua, 0, 1);
}

static int require(lua_State *lua) {
    size_t length = 0;
    const char *name = luaL_checklstring(lua, 1, &length);
    struct gs_script_modules *modules = lua_touserdata(lua, lua_upvalueindex(MODULES));
    const int loaded = lua_upvalueindex(LOADED);
    lua_pushvalue(lua, 1);
    if (lua_rawget(lua, loaded) != LUA_TNIL) {
        if (lua_rawequal(lua, -1, loaded)) {
            gs_room_fail(lua, "the library \"%s\" is required in a cycle", name);
        }
        return 1;
    }
    if (modules == NULL) {
        gs_room_fail(lua, "the library \"%.64s\" is not loaded: call require in top-level code", name);
    }
    if (strlen(name) != length || gs_map_get(modules->libraries, name).length == 0) {
        gs_room_fail(lua, "there is no library \"%.64s\"", name);
    }
    lua_pushvalue(lua, loaded); /* The table itself marks a library that is being loaded. */
    lua_setfield(lua, loaded, name);
    run_chunk(lua, modules, lua_pushfstring(lua, "=" LIBRARY_CHUNK "%s", name), gs_map_text(modules->libraries, name));
    if (lua_isnil(lua, -1)) {
        lua_pushboolean(lua, true);
    }
    lua_pushvalue(lua, -1);
    lua_setfield(lua, loaded, name);
    return 1;
}

void gs_script_modules_load(lua_State *lua, struct gs_script_modules *modules) {
    lua_newtable(lua);
    lua_pushlightuserdata(lua, modules);
    lua_pushcclosure(lua, require, 2);
    lua_pushvalue(lua, -1);
    lua_setglobal(lua, "require");
    run_chunk(lua, modules, "=" SOURCE_CHUNK, modules->source);
    lua_pushnil(lua);
    (void)lua_setupvalue(lua, -3, MODULES);
    lua_pop(lua, 2);
}

/* Returns false if the `length` bytes at `chunk` are not the name of a chunk. */
static bool read_location(const char *chunk, size_t length, long line, struct gs_script_location *ret_location) {
    const size_t prefix = strlen(LIBRARY_CHUNK);
    struct gs_script_location location = {.line = (uint32_t)line};
    if (strncmp(chunk, LIBRARY_CHUNK, prefix) == 0 && is_library_name(gs_slice_make(chunk + prefix, length - prefix))) {
        memcpy(location.library, chunk + prefix, length - prefix);
    } else if (!gs_slice_is(gs_slice_make(chunk, length), SOURCE_CHUNK)) {
        return false;
    }
    *ret_location = location;
    return true;
}

const char *gs_script_modules_locate(const struct gs_scripts *scripts, const char *reason,
                                     struct gs_script_location *ret_location) {
    const char *colon = strchr(reason, ':');
    char *end = NULL;
    const long line = colon != NULL ? strtol(colon + 1, &end, 10) : 0;
    if (line > 0 && strncmp(end, ": ", 2) == 0 && read_location(reason, (size_t)(colon - reason), line, ret_location)) {
        return end + 2;
    }
    if (scripts->chunk == NULL || !read_location(scripts->chunk, strlen(scripts->chunk), scripts->line, ret_location)) {
        *ret_location = (struct gs_script_location){0};
    }
    return reason;
}
