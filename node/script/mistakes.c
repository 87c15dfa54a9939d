#include "node/script/mistakes.h"

#include "node/script/context.h"
#include "node/script/fills.h"
#include "node/script/keys.h"
#include "node/script/literal.h"

#include <globalstate/json.h>
#include <globalstate/map_keys.h>

#include <ctype.h>
#include <lauxlib.h>
#include <stdio.h>
#include <string.h>

enum { TARGET_ARGUMENTS = 2, OPTIONS = 4 /* the position among the arguments of ctx.change */ };
enum { USED_KEYS_MAX = 64, MEMBERS_PER_STEP = 4 };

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

/* A further result of the call that yields the operations counts only if it has `once`. */
bool gs_mistakes_check_options(lua_State *lua) {
    const int top = lua_gettop(lua);
    const int given = count_arguments(lua, OPTIONS - 1);
    bool has_options = given >= OPTIONS && lua_toboolean(lua, OPTIONS);
    if (!has_options && lua_istable(lua, OPTIONS)) {
        lua_pushliteral(lua, "once");
        has_options = lua_rawget(lua, OPTIONS) != LUA_TNIL;
        lua_settop(lua, top);
    }
    for (int index = OPTIONS + 1; index <= given; index++) {
        if (!has_options || is_table(lua, index)) {
            gs_room_fail(lua, "ctx.change(type, id, ops, options) takes 4 arguments, not %d", given);
        }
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

/* Without its last name, a path addresses the parent of the field. `index` is positive. */
static void check_path(lua_State *lua, int index, const char *function) {
    if (lua_istable(lua, index) && gs_literal_ends_with_nil(lua, index)) {
        gs_room_fail(lua,
                     "ctx.%s: name %d of a path is nil: test the name first, or shorten the path with table.remove",
                     function, (int)lua_rawlen(lua, index) + 1);
    }
}

void gs_mistakes_check_entries_path(lua_State *lua, int path) {
    check_path(lua, path, "entries");
}

void gs_mistakes_check_paths(lua_State *lua, int list) {
    const int top = lua_gettop(lua);
    for (lua_Integer i = 1; lua_istable(lua, list) && lua_rawgeti(lua, list, i) != LUA_TNIL; i++) {
        if (lua_istable(lua, -1)) {
            lua_pushliteral(lua, "path");
            (void)lua_rawget(lua, -2);
            check_path(lua, top + 2, "change");
        }
        lua_settop(lua, top);
    }
    lua_settop(lua, top);
}

/* A key `#map + 1` that was in use. It may serve as a count, or start the search for a free key, so only overwriting it
 * is a mistake. For a table, the registry has {table, value} under the address of this record. */
struct gs_used_key {
    const void *map;
    lua_Integer key;
    char digits[sizeof "4294967296"];
    struct gs_script_site site;
    const struct gs_used_key *older;
};

static const struct gs_used_key *last_used_key(lua_State *lua) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    return context != NULL ? context->last_used_key : nullptr;
}

[[noreturn]] static void fail_for_key(lua_State *lua, const struct gs_used_key *used) {
    gs_room_fail(lua,
                 "%s:%d: # counts the members of this map, so the key #map + 1 is in use, and the call would overwrite "
                 "the member %s: search for a free key, or use table.insert",
                 used->site.chunk + 1, used->site.line, used->digits);
}

void gs_mistakes_check_length(lua_State *lua, int (*probe)(lua_State *, int, lua_Integer)) {
    struct gs_scripts *room = gs_room_of(lua);
    struct gs_used_key used = {.map = lua_topointer(lua, 1), .key = lua_tointeger(lua, -1) + 1};
    int count = 0;
    const struct gs_used_key *known = used.older = last_used_key(lua);
    for (; known != NULL && (known->map != used.map || known->key != used.key); known = known->older) {
        count++;
    }
    if (room->context == NULL) {
        return;
    }
    const int64_t steps_left = room->steps_left;
    const int top = lua_gettop(lua);
    room->steps_left = GS_SCRIPT_STEPS_MAX;
    if (probe(lua, 1, used.key) != LUA_TNIL && known == NULL && count < USED_KEYS_MAX && gs_fills_extends_length(lua) &&
        gs_script_locate(lua, &used.site)) {
        const int value = lua_gettop(lua);
        (void)snprintf(used.digits, sizeof used.digits, "%u", (unsigned)used.key);
        room->context->last_used_key = gs_room_need(lua, gs_arena_copy(room->context->call->arena, &used, sizeof used));
        if (lua_istable(lua, 1)) {
            lua_createtable(lua, 2, 0);
            lua_pushvalue(lua, 1);
            lua_rawseti(lua, -2, 1);
            lua_pushvalue(lua, value);
            lua_rawseti(lua, -2, 2);
            lua_rawsetp(lua, LUA_REGISTRYINDEX, room->context->last_used_key);
        }
    }
    room->steps_left = steps_left;
    lua_settop(lua, top);
}

void gs_mistakes_check_sets(lua_State *lua, struct gs_slice ops) {
    struct gs_reader reader;
    gs_reader_init(&reader, ops.bytes, ops.length);
    for (uint32_t left = last_used_key(lua) != NULL ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
        const struct gs_slice op = gs_skip_value(&reader);
        struct gs_path path = {0};
        if (gs_slice_is(gs_map_text(op, "op"), "set")) { /* The host reports an invalid path. */
            (void)gs_path_parse(gs_map_text(op, "path"), gs_room_of(lua)->context->call->arena, &path);
        }
        for (const struct gs_used_key *used = last_used_key(lua); used != NULL; used = used->older) {
            for (uint32_t i = 0; i < path.depth; i++) {
                if (gs_slice_is(path.names[i], used->digits)) {
                    fail_for_key(lua, used);
                }
            }
        }
    }
}

void gs_mistakes_check_assignment(lua_State *lua, int key, int value) {
    for (const struct gs_used_key *used = last_used_key(lua); used != NULL; used = used->older) {
        if (lua_tointeger(lua, key) == used->key && !lua_isnil(lua, value)) {
            fail_for_key(lua, used);
        }
    }
}

/* Lua calls no metamethod for a key that the table has in the same form. */
void gs_mistakes_check_copies(lua_State *lua) {
    const int top = lua_gettop(lua);
    for (const struct gs_used_key *used = last_used_key(lua); used != NULL; used = used->older) {
        if (lua_rawgetp(lua, LUA_REGISTRYINDEX, used) != LUA_TNIL) {
            (void)lua_rawgeti(lua, top + 1, 1);
            (void)lua_rawgeti(lua, top + 1, 2);
            if (lua_geti(lua, top + 2, used->key) != LUA_TNIL && !lua_rawequal(lua, -1, -2)) {
                fail_for_key(lua, used);
            }
        }
        lua_settop(lua, top);
    }
}

static lua_Integer count_proxy(lua_State *lua, int index, lua_CFunction count) {
    struct gs_scripts *room = gs_room_of(lua);
    const int64_t steps_left = room->steps_left;
    room->steps_left = GS_SCRIPT_STEPS_MAX;
    lua_pushcfunction(lua, count);
    lua_pushvalue(lua, index);
    const bool is_counted = lua_pcall(lua, 1, 1, 0) == LUA_OK; /* A state can have too many members. */
    if (room->error != 0) {
        gs_room_abort(lua, room->error);
    }
    if (room->host_steps != NULL) {
        *room->host_steps = 0;
    }
    room->steps_left = steps_left;
    return is_counted ? lua_tointeger(lua, -1) : LUA_MAXINTEGER;
}

/* An own table may have names beside its list, as in Lua, even beside an empty one, such as `n = 0`. One that has only
 * named amounts, such as {ore = 2, wood = 1}, is a map. */
static bool has_skipped_member(lua_State *lua, int index, lua_Integer visited) {
    const enum gs_mark mark = gs_keys_read_mark(lua, index);
    const bool is_map = mark > GS_MARK_LIST;
    bool has_only_amounts = mark == GS_MARK_NONE && visited == 0;
    lua_Integer members = 0;
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        int64_t position = lua_isinteger(lua, -2) ? lua_tointeger(lua, -2) : 0;
        if (lua_type(lua, -2) == LUA_TSTRING) {
            (void)gs_key_read_integer(gs_keys_name(lua, -2), &position);
        }
        if (position > visited || (is_map && position < 1)) {
            return true;
        }
        has_only_amounts = has_only_amounts && lua_type(lua, -2) == LUA_TSTRING && lua_type(lua, -1) == LUA_TNUMBER &&
                           lua_tonumber(lua, -1) != 0;
        gs_room_spend(lua, ++members > visited && members % MEMBERS_PER_STEP == 0);
    }
    return has_only_amounts && members > 0;
}

void gs_mistakes_check_ipairs(lua_State *lua, int index, lua_Integer visited, lua_CFunction count) {
    const int top = lua_gettop(lua);
    if (gs_room_of(lua)->context != NULL &&
        (count != NULL ? count_proxy(lua, index, count) > visited : has_skipped_member(lua, index, visited))) {
        gs_room_fail(lua, "ipairs stops at the missing key %lld, and would skip members of this table: use pairs",
                     (long long)visited + 1);
    }
    lua_settop(lua, top);
}
