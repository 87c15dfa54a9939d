#include "node/script/mistakes.h"

#include "node/script/context.h"
#include "node/script/fills.h"
#include "node/script/keys.h"
#include "node/script/literal.h"

#include <ctype.h>
#include <lauxlib.h>
#include <string.h>

enum { TARGET_ARGUMENTS = 2, OPTIONS = 4 /* the position among the arguments of ctx.change */, LEVELS_MAX = 4 };

static int count_arguments(lua_State *lua, int count) {
    int top = lua_gettop(lua) > count ? gs_literal_count_arguments(lua) : count;
    while (top > count && lua_isnoneornil(lua, top)) {
        top--;
    }
    return top > count ? top : count;
}

int gs_mistakes_check_arguments(lua_State *lua, const char *function, int count, const char *usage) {
    const int given = count_arguments(lua, count);
    if (given > count) {
        gs_script_warn(lua, "ctx.%s(%s) ignores argument %d", function, usage, given);
    }
    return given;
}

/* A part of a state or of the arguments is a table too. */
static bool is_table(lua_State *lua, int index) {
    return lua_istable(lua, index) || lua_type(lua, index) == LUA_TUSERDATA;
}

bool gs_mistakes_resembles(const char *name, const char *word) {
    while (*word != '\0' && tolower((unsigned char)*name) == tolower((unsigned char)*word)) {
        name++, word++;
    }
    const char *name_rest = name + (*name != '\0');
    const char *word_rest = word + (*word != '\0');
    return strcmp(name_rest, word) == 0 || strcmp(name, word_rest) == 0 || strcmp(name_rest, word_rest) == 0 ||
           (*name_rest == *word && *name == *word_rest && *name != '\0' && strcmp(name + 2, word + 2) == 0);
}

/* True if the value at the positive `index` is an operation or the word "once", has a key like that word, or is a list
 * with such a value, up to a depth of `levels`. */
static bool holds_part_of_change(lua_State *lua, int index, int levels) {
    const int top = lua_gettop(lua);
    if (!is_table(lua, index) || levels == 0) {
        return lua_type(lua, index) == LUA_TSTRING && strcmp(lua_tostring(lua, index), "once") == 0;
    }
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    bool holds = lua_getfield(lua, index, "op") != LUA_TNIL;
    if (!lua_istable(lua, index)) { /* a part of a state or of the arguments */
        holds = holds || lua_getfield(lua, index, "once") != LUA_TNIL ||
                (lua_geti(lua, index, 1) != LUA_TNIL && holds_part_of_change(lua, lua_gettop(lua), levels - 1));
    }
    lua_settop(lua, top);
    for (lua_pushnil(lua); !holds && lua_istable(lua, index) && lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        gs_room_spend(lua, 1);
        holds = lua_type(lua, top + 1) == LUA_TSTRING ? gs_mistakes_resembles(lua_tostring(lua, top + 1), "once")
                                                      : holds_part_of_change(lua, top + 2, levels - 1);
    }
    lua_settop(lua, top);
    return holds;
}

/* An empty table may be {once = NAME} with a name that is nil. */
static bool is_part_of_change(lua_State *lua, int index) {
    lua_pushnil(lua);
    return (lua_istable(lua, index) && lua_next(lua, index) == 0) || holds_part_of_change(lua, index, LEVELS_MAX);
}

bool gs_mistakes_check_options(lua_State *lua) {
    const int top = lua_gettop(lua);
    if (top < OPTIONS) {
        return false;
    }
    const int given = count_arguments(lua, OPTIONS - 1);
    const bool has_options = (lua_istable(lua, OPTIONS) && lua_getfield(lua, OPTIONS, "once") != LUA_TNIL) ||
                             (given >= OPTIONS && is_part_of_change(lua, OPTIONS));
    for (int index = OPTIONS + 1; index <= given; index++) {
        lua_settop(lua, top);
        if (is_part_of_change(lua, index)) {
            gs_room_fail(lua, "ctx.change(type, id, ops, options) takes 4 arguments, not %d", given);
        }
    }
    lua_settop(lua, top);
    if (given >= OPTIONS && !has_options && !lua_isnil(lua, OPTIONS)) {
        gs_script_warn(lua, "ctx.change ignores argument 4, because it is not {once = NAME}");
    }
    (void)gs_mistakes_check_arguments(lua, "change", OPTIONS, "type, id, ops, options");
    return has_options;
}

/* True for a path, and for text that begins with the name of a field, such as "bag" or "bag.sword". */
static bool names_part(lua_State *lua, const struct gs_script_target *target, int index) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const struct gs_script_host *host = context->call->host;
    if (is_table(lua, index)) {
        return lua_geti(lua, index, 1) != LUA_TNIL || lua_getfield(lua, index, "path") != LUA_TNIL;
    }
    const struct gs_slice text = gs_keys_name(lua, index);
    bool is_part = text.length > 0 && text.bytes[0] == '/';
    if (text.length > 0 && !is_part) {
        const struct gs_slice field = gs_slice_make(text.bytes, strcspn((const char *)text.bytes, "/."));
        gs_script_context_finish(lua, host->has_field(host->context, target, field, &is_part, context->problem));
    }
    return is_part;
}

void gs_mistakes_check_deletion(lua_State *lua, const struct gs_script_target *target) {
    const int top = lua_gettop(lua);
    const int given = gs_mistakes_check_arguments(lua, "delete", TARGET_ARGUMENTS, "type, id");
    for (int index = TARGET_ARGUMENTS + 1; index <= given; index++) {
        if (names_part(lua, target, index)) {
            gs_room_fail(lua, "ctx.delete(type, id) takes 2 arguments, not %d: use an unset to remove a field", given);
        }
        lua_settop(lua, top);
    }
}

/* Returns the position of the nil that ends the path at the positive `index`, or 0. */
static int find_last_nil(lua_State *lua, int index) {
    return lua_istable(lua, index) && gs_literal_ends_with_nil(lua, index) ? (int)lua_rawlen(lua, index) + 1 : 0;
}

void gs_mistakes_check_entries_path(lua_State *lua, int path) {
    const int position = find_last_nil(lua, path);
    if (position > 0) {
        gs_script_warn(lua, "ctx.entries: name %d of a path is nil, so the path ends before it", position);
    }
}

/* Without its last name, a path addresses the parent of the field. */
void gs_mistakes_check_paths(lua_State *lua, const struct gs_script_target *target, int list, struct gs_slice ops) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const struct gs_script_host *host = context->call->host;
    const int top = lua_gettop(lua);
    for (uint32_t i = 0; lua_istable(lua, list) && lua_rawgeti(lua, list, i + 1) != LUA_TNIL; i++) {
        const bool has_names = lua_istable(lua, -1) && lua_getfield(lua, -1, "path") == LUA_TTABLE;
        const int position = has_names ? find_last_nil(lua, top + 2) : 0;
        const char *op = position > 0 && lua_getfield(lua, top + 1, "op") == LUA_TSTRING ? lua_tostring(lua, -1) : "";
        const bool is_set = strcmp(op, "set") == 0;
        bool loses_data = strcmp(op, "unset") == 0;
        lua_settop(lua, top);
        if (is_set) {
            gs_script_context_finish(
                lua, host->set_loses_data(host->context, target, ops, i, &loses_data, context->problem));
        }
        if (loses_data) {
            gs_room_fail(lua, "ctx.change: name %d of a path is nil", position);
        }
        if (position > 0) {
            gs_script_warn(lua, "ctx.change: name %d of a path is nil, so the path ends before it", position);
        }
    }
    lua_settop(lua, top);
}

void gs_mistakes_check_length(lua_State *lua, int (*probe)(lua_State *, int, lua_Integer)) {
    struct gs_scripts *room = gs_room_of(lua);
    const int64_t steps_left = room->steps_left;
    const bool warns =
        gs_script_may_warn(lua) && !room->context->has_warned_of_length && !gs_fills_is_harmless(lua, GS_USE_LENGTH);
    if (!warns && !(gs_script_may_warn(lua) && gs_keys_have_one_form(lua))) { /* The probe takes memory. */
        return;
    }
    room->steps_left = GS_SCRIPT_STEPS_MAX;
    if (probe(lua, 1, lua_tointeger(lua, -1) + 1) != LUA_TNIL && warns) {
        room->context->has_warned_of_length = true;
        gs_script_warn(lua, "# counts the members of this map, and the key #map + 1 is in use: search for a free key, "
                            "or use table.insert");
    }
    room->steps_left = steps_left;
    lua_pop(lua, 1);
}

void gs_mistakes_check_ipairs(lua_State *lua, int index, lua_Integer visited, lua_CFunction count) {
    struct gs_scripts *room = gs_room_of(lua);
    const int64_t steps_left = room->steps_left;
    const int top = lua_gettop(lua);
    lua_Integer members = 0;
    if (gs_script_may_warn(lua) && count != NULL) {
        room->steps_left = GS_SCRIPT_STEPS_MAX;
        lua_pushcfunction(lua, count);
        lua_pushvalue(lua, index);
        members = lua_pcall(lua, 1, 1, 0) == LUA_OK ? lua_tointeger(lua, -1) : 0; /* A state can have too many. */
        if (room->error != 0) {
            gs_room_abort(lua, room->error);
        }
        if (room->host_steps != NULL) {
            *room->host_steps = 0;
        }
        room->steps_left = steps_left;
    } else if (gs_script_may_warn(lua) && gs_keys_read_mark(lua, index) > GS_MARK_LIST) {
        for (lua_pushnil(lua); members <= visited && lua_next(lua, index) != 0; lua_pop(lua, 1)) {
            members++;
        }
    }
    lua_settop(lua, top);
    if (members > visited) {
        gs_script_warn(lua, "ipairs skips members of this map, because its keys are not 1 to n: use pairs");
    }
}
