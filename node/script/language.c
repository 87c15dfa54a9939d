#include "node/script/language.h"

#include "node/script/keys.h"
#include "node/script/literal.h"
#include "node/script/mistakes.h"
#include "node/script/proxy.h"
#include "node/script/room.h"
#include "node/script/tables.h"
#include "node/script/text.h"

#include <lauxlib.h>
#include <lualib.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

enum { BYTES_A_STEP = 8 }; /* The bytes that Lua's own functions may scan for one step. */

/* A text or number as it is; of a table or function only what it is, since Lua would print its address. */
/* The sign of a NaN depends on the processor. Lua prints a NaN with its sign. */
static void clear_nan_sign(lua_State *lua, int index) {
    if (lua_type(lua, index) == LUA_TNUMBER && isnan(lua_tonumber(lua, index))) {
        int place = lua_absindex(lua, index);
        lua_pushnumber(lua, copysign(NAN, 1.0));
        lua_replace(lua, place);
    }
}

static void push_text(lua_State *lua, int index) {
    switch (lua_type(lua, index)) {
    case LUA_TSTRING:
    case LUA_TNUMBER:
        lua_pushvalue(lua, index);
        clear_nan_sign(lua, -1);
        (void)lua_tolstring(lua, -1, NULL);
        return;
    case LUA_TBOOLEAN:
        lua_pushstring(lua, lua_toboolean(lua, index) ? "true" : "false");
        return;
    default:
        lua_pushstring(lua, gs_room_type(lua, index));
    }
}

static int base_tostring(lua_State *lua) {
    push_text(lua, 1);
    return 1;
}

static int base_type(lua_State *lua) {
    luaL_checkany(lua, 1);
    lua_pushstring(lua, gs_room_type(lua, 1));
    return 1;
}

/* The upvalues are the names of Lua's types, so that no call has to look up a string. */
static int action_type(lua_State *lua) {
    const int type = lua_type(lua, 1);
    if (type == LUA_TNONE) {
        return base_type(lua);
    }
    lua_pushvalue(lua, lua_upvalueindex(type + 1));
    return 1;
}

static void check_table(lua_State *lua, const char *function) {
    int type = lua_type(lua, 1);
    if (type != LUA_TTABLE && type != LUA_TUSERDATA) {
        gs_room_fail(lua, "%s requires a table, not %s", function,
                     type == LUA_TNONE ? "nothing" : gs_room_type(lua, 1));
    }
}

static int base_pairs(lua_State *lua) {
    check_table(lua, "pairs");
    if (lua_type(lua, 1) == LUA_TUSERDATA) {
        return gs_script_proxy_pairs(lua);
    }
    gs_keys_check_copy(lua, 1);
    return gs_tables_pairs(lua);
}

static int table_on(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE); /* A script can call the iterator with any arguments. */
    lua_Integer index = (lua_Integer)((lua_Unsigned)lua_tointeger(lua, 2) + 1);
    lua_pushinteger(lua, index);
    if (lua_geti(lua, 1, index) != LUA_TNIL) {
        return 2;
    }
    gs_mistakes_check_ipairs(lua, 1, lua_tointeger(lua, 2), NULL);
    return 1;
}

static int base_ipairs(lua_State *lua) {
    check_table(lua, "ipairs");
    if (lua_type(lua, 1) == LUA_TUSERDATA) {
        return gs_script_proxy_ipairs(lua);
    }
    lua_pushcfunction(lua, table_on);
    lua_pushvalue(lua, 1);
    lua_pushinteger(lua, 0);
    return 3;
}

static int base_next(lua_State *lua) {
    check_table(lua, "next");
    if (lua_type(lua, 1) == LUA_TUSERDATA) {
        return gs_script_proxy_next(lua);
    }
    if (!lua_isnoneornil(lua, 2)) { /* The first key mostly serves as a test for an empty table. */
        gs_keys_check_copy(lua, 1);
    }
    return gs_tables_next(lua);
}

static int string_byte(lua_State *lua) {
    size_t length = 0;
    const char *text = luaL_checklstring(lua, 1, &length);
    lua_Integer index = luaL_optinteger(lua, 2, 1);
    index = index < 0 ? (lua_Integer)length + index + 1 : index;
    if (index < 1 || index > (lua_Integer)length) {
        return 0;
    }
    lua_pushinteger(lua, (uint8_t)text[index - 1]);
    return 1;
}

static int string_rep(lua_State *lua) {
    size_t length = 0;
    size_t between_length = 0;
    const char *text = luaL_checklstring(lua, 1, &length);
    lua_Integer times = luaL_checkinteger(lua, 2);
    const char *between = luaL_optlstring(lua, 3, "", &between_length);
    if (times <= 0 || length + between_length == 0) {
        lua_pushstring(lua, "");
        return 1;
    }
    gs_room_spend(lua, (size_t)times);
    luaL_Buffer out;
    luaL_buffinit(lua, &out);
    for (lua_Integer i = 0; i < times; i++) {
        if (i > 0) {
            luaL_addlstring(&out, between, between_length);
        }
        luaL_addlstring(&out, text, length);
    }
    luaL_pushresult(&out);
    return 1;
}

/* Wraps Lua's string.format so that it never prints the address of a table or function. */
static int string_format(lua_State *lua) {
    size_t length = 0;
    const char *format = luaL_checklstring(lua, 1, &length);
    gs_room_spend(lua, length / BYTES_A_STEP);
    const char *end = format + length; /* a format may contain zero bytes; Lua adds one after its end */
    for (const char *at = format; (at = memchr(at, '%', (size_t)(end - at))) != NULL; at++) {
        at += 1 + strspn(at + 1, "-+ #0123456789.");
        if (*at == 'p') {
            gs_room_fail(lua, "format does not support %%p");
        }
        if (at == end) {
            break;
        }
    }
    for (int i = 2; i <= lua_gettop(lua); i++) {
        int type = lua_type(lua, i);
        if (type != LUA_TSTRING && type != LUA_TNUMBER) {
            push_text(lua, i);
            lua_replace(lua, i);
        }
        clear_nan_sign(lua, i);
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

static int table_concat(lua_State *lua) {
    size_t between_length = 0;
    check_table(lua, "concat");
    const char *between = luaL_optlstring(lua, 2, "", &between_length);
    lua_Integer first = luaL_optinteger(lua, 3, 1);
    lua_Integer last = lua_isnoneornil(lua, 4) ? luaL_len(lua, 1) : luaL_checkinteger(lua, 4);
    luaL_Buffer out;
    luaL_buffinit(lua, &out);
    for (lua_Integer i = first; i <= last; i++) {
        gs_room_spend(lua, 2);
        (void)lua_geti(lua, 1, i);
        if (!lua_isstring(lua, -1)) {
            gs_room_fail(lua, "concat cannot join a %s at index %lld", gs_room_type(lua, -1), (long long)i);
        }
        clear_nan_sign(lua, -1);
        luaL_addvalue(&out);
        if (i == last) {
            break; /* it may be the greatest integer */
        }
        luaL_addlstring(&out, between, between_length);
    }
    luaL_pushresult(&out);
    return 1;
}

/* A function of Lua's own that passes over a whole text, or moves the elements of a table. */
static int costly(lua_State *lua) {
    if (lua_type(lua, 1) == LUA_TSTRING) {
        gs_room_spend(lua, lua_rawlen(lua, 1) / BYTES_A_STEP);
    } else if (lua_type(lua, 1) == LUA_TTABLE) {
        gs_room_spend(lua, lua_rawlen(lua, 1));
    }
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* Appending and taking the last element move nothing. */
static int table_insert(lua_State *lua) {
    return lua_gettop(lua) > 2 ? costly(lua) : lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

static int table_remove(lua_State *lua) {
    gs_literal_note_removal(lua, 1);
    return lua_gettop(lua) > 1 ? costly(lua) : lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* A function of Lua's own whose work is proportional to its results. The memory limit bounds their number. */
static int spread(lua_State *lua) {
    const int results = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
    gs_room_spend(lua, results > 1 ? (size_t)results : 0);
    return results;
}

static int table_move(lua_State *lua) {
    const lua_Integer first = luaL_checkinteger(lua, 2);
    const lua_Integer last = luaL_checkinteger(lua, 3);
    gs_room_spend(lua, last > first ? (lua_Unsigned)last - (lua_Unsigned)first : 0);
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

struct word {
    const char *library; /* "_G": a global */
    const char *name;
    lua_CFunction own; /* NULL: Lua's; those that need Lua's have it as their upvalue */
};

/* The library functions of checks and actions. Addresses, Lua's key order, sort (which picks random pivots), random,
 * logarithms and trigonometry are omitted as nondeterministic. pcall, coroutines, metatables, select and unpack would
 * bypass the limits. load, require, print, os, io and debug are not pure. */
static const struct word words[] = {
    {"_G", "assert", NULL},
    {"_G", "error", NULL},
    {"_G", "ipairs", base_ipairs},
    {"_G", "next", base_next},
    {"_G", "pairs", base_pairs},
    {"_G", "tonumber", costly},
    {"_G", "tostring", base_tostring},
    {"_G", "type", base_type},
    {"math", "abs", NULL},
    {"math", "ceil", NULL},
    {"math", "floor", NULL},
    {"math", "fmod", NULL},
    {"math", "max", NULL},
    {"math", "min", NULL},
    {"math", "modf", NULL},
    {"math", "sqrt", NULL},
    {"math", "tointeger", NULL},
    {"math", "type", NULL},
    {"math", "ult", NULL},
    {"string", "byte", string_byte},
    {"string", "char", NULL},
    {"string", "find", gs_text_find},
    {"string", "format", string_format},
    {"string", "gmatch", gs_text_gmatch},
    {"string", "gsub", gs_text_gsub},
    {"string", "len", NULL},
    {"string", "lower", costly},
    {"string", "match", gs_text_match},
    {"string", "rep", string_rep},
    {"string", "reverse", costly},
    {"string", "sub", NULL},
    {"string", "upper", costly},
    {"table", "concat", table_concat},
    {"table", "insert", table_insert},
    {"table", "remove", table_remove},
    {"utf8", "char", NULL},
    {"utf8", "len", costly},
};

/* An action runs in one region, so its results may depend on the processor, and it has a time limit. */
static const struct word action_words[] = {
    {"_G", "select", NULL},        {"math", "acos", NULL},      {"math", "asin", NULL},
    {"math", "atan", NULL},        {"math", "cos", NULL},       {"math", "deg", NULL},
    {"math", "exp", NULL},         {"math", "log", NULL},       {"math", "rad", NULL},
    {"math", "sin", NULL},         {"math", "tan", NULL},       {"string", "byte", spread},
    {"table", "move", table_move}, {"table", "unpack", spread}, {"utf8", "codepoint", spread},
    {"utf8", "offset", costly},
};

/* What an action uses in place of a name that the sandbox lacks. The names are as in Lua's error messages. */
static const struct {
    const char *kind, *names, *advice;
} replacements[] = {
    {"field", " random randomseed ", "use ctx.random(n), which returns an integer from 1 to n"},
    {"global", " os ", "use ctx.now, the time in milliseconds since 1970"},
    {"global", " pcall xpcall ", "an error always ends the call: test the condition first, or use ctx.reject"},
    {"global", " warn io debug ", "use print, and read its output in a dry run"},
    {"global", " setmetatable getmetatable ", "there are no metatables: use plain tables and functions"},
    {"global", " rawget rawset rawlen rawequal ", "use the operators [], # and =="},
    {"global", " load loadstring loadfile dofile package ", "use require in top-level code"},
    {"global", " coroutine ", "a call cannot be suspended: use ctx.schedule for later work"},
    {"global", " collectgarbage ", "the memory is freed when the call ends"},
    {"global", " _G ", "use _ENV"},
    {"global", " unpack ", "use table.unpack"},
    {"global", " bit bit32 ", "use the operators &, |, ~, << and >>"},
    {"global", " cjson cmsgpack ", "arguments, states and results are tables, which the node converts"},
    {"field", " encode decode ", "arguments, states and results are tables, which the node converts"},
    {"field", " pow ", "use the operator ^"},
    {"field", " log10 ", "use math.log(x, 10)"},
    {"field", " atan2 ", "use math.atan(y, x)"},
    {"field", " round ", "use math.floor(x + 0.5)"},
    {"field", " getn maxn ", "use the operator #"},
    {"field", " pack ", "use a table constructor, or string.char for bytes"},
    {"field", " unpack packsize ", "use string.byte"},
    {"field", " codes ", "use utf8.codepoint(text, 1, -1)"},
    {"field", " split ", "use string.gmatch"},
    {"method", " split ", "use string.gmatch"},
    {"method", " pack unpack ", "use string.char and string.byte"},
};

const char *gs_language_replacement(const char *kind, const char *name) {
    char word[32];
    (void)snprintf(word, sizeof word, " %s ", name);
    /* After `local random = math.random`, Lua knows only the name of the variable. */
    const bool is_variable = strcmp(kind, "local") == 0 || strcmp(kind, "upvalue") == 0;
    for (size_t i = 0; i < sizeof replacements / sizeof *replacements; i++) {
        if ((is_variable || strcmp(kind, replacements[i].kind) == 0) && strstr(replacements[i].names, word) != NULL) {
            return replacements[i].advice;
        }
    }
    return NULL;
}

const char *gs_language_advise(const char *reason) {
    char kind[8];
    char name[24];
    /* A member that is indexed but not called is data, whatever its name. */
    if (sscanf(reason, "attempt to call a nil value (%7s '%23[^']", kind, name) != 2 &&
        (sscanf(reason, "attempt to index a nil value (%7s '%23[^']", kind, name) != 2 ||
         strcmp(kind, "global") != 0)) {
        return NULL;
    }
    return gs_language_replacement(kind, name);
}

static int open_libraries(lua_State *lua) {
    static const luaL_Reg libraries[] = {
        {LUA_GNAME, luaopen_base},       {LUA_MATHLIBNAME, luaopen_math}, {LUA_STRLIBNAME, luaopen_string},
        {LUA_TABLIBNAME, luaopen_table}, {LUA_UTF8LIBNAME, luaopen_utf8},
    };
    for (size_t i = 0; i < sizeof libraries / sizeof *libraries; i++) {
        luaL_requiref(lua, libraries[i].name, libraries[i].func, 1);
    }
    return 0;
}

lua_State *gs_language_origin(void) {
    lua_State *lua = luaL_newstate();
    if (lua != NULL) {
        lua_pushcfunction(lua, open_libraries);
        if (lua_pcall(lua, 0, 0, 0) != LUA_OK) {
            lua_close(lua);
            return NULL;
        }
    }
    return lua;
}

/* Pushes the table that is the global `name`, and makes it where there is none. */
static void push_library(lua_State *lua, const char *name) {
    if (strcmp(name, LUA_GNAME) == 0) {
        lua_pushglobaltable(lua);
    } else if (lua_getglobal(lua, name) != LUA_TTABLE) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_pushvalue(lua, -1);
        lua_setglobal(lua, name);
    }
}

static lua_CFunction luas_own(lua_State *origin, const struct word *word) {
    lua_getglobal(origin, word->library);
    lua_getfield(origin, -1, word->name);
    lua_CFunction function = lua_tocfunction(origin, -1);
    lua_pop(origin, 2);
    return function;
}

static void install(lua_State *lua, lua_State *origin, const struct word *word) {
    push_library(lua, word->library);
    lua_pushcfunction(lua, luas_own(origin, word));
    if (word->own != NULL) {
        lua_pushcclosure(lua, word->own, 1);
    }
    lua_setfield(lua, -2, word->name);
    lua_pop(lua, 1);
}

void gs_language_open_for_actions(lua_State *lua, lua_State *origin) {
    for (size_t i = 0; i < sizeof action_words / sizeof *action_words; i++) {
        install(lua, origin, &action_words[i]);
    }
    for (int type = LUA_TNIL; type <= LUA_TUSERDATA; type++) {
        lua_pushstring(lua, gs_room_name_type(lua, type));
    }
    lua_pushcclosure(lua, action_type, LUA_TUSERDATA + 1);
    lua_setglobal(lua, "type");
}

void gs_language_open(lua_State *lua, lua_State *origin) {
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        install(lua, origin, &words[i]);
    }
    push_library(lua, LUA_MATHLIBNAME);
    lua_pushnumber(lua, 0x1.921fb54442d18p+1);
    lua_setfield(lua, -2, "pi");
    lua_pushnumber(lua, HUGE_VAL);
    lua_setfield(lua, -2, "huge");
    lua_pushinteger(lua, LUA_MAXINTEGER);
    lua_setfield(lua, -2, "maxinteger");
    lua_pushinteger(lua, LUA_MININTEGER);
    lua_setfield(lua, -2, "mininteger");
    /* ("text"):upper() */
    lua_pushstring(lua, "");
    lua_newtable(lua);
    push_library(lua, LUA_STRLIBNAME);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
    lua_settop(lua, 0);
}
