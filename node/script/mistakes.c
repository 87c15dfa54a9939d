#include "node/script/mistakes.h"

#include "node/script/context.h"
#include "node/script/diagnostics.h"
#include "node/script/keys.h"
#include "node/script/literal.h"
#include "node/script/values.h"

#include <globalstate/json.h>

#include <lauxlib.h>
#include <string.h>
#include <strings.h>

enum { TARGET_ARGUMENTS = 2, OPTIONS = 4 /* the position among the arguments of ctx.change */, BYTES_PER_STEP = 16 };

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

/* True for the word with one letter added, dropped or replaced, or with two neighbors swapped. */
static bool resembles_once(const char *name) {
    const char *word = "once";
    while (*word != '\0' && strncasecmp(name, word, 1) == 0) {
        name++, word++;
    }
    const char *name_rest = name + (*name != '\0');
    const char *word_rest = word + (*word != '\0');
    return strcmp(name_rest, word) == 0 || strcmp(name, word_rest) == 0 || strcmp(name_rest, word_rest) == 0 ||
           (*name_rest == *word && *name == *word_rest && *name != '\0' && strcmp(name + 2, word + 2) == 0);
}

/* True if the value is an operation, a list of operations, or an attempt to write {once = NAME}. That includes an empty
 * table, whose name is nil. Values remain on the stack. */
static bool is_part_of_change(lua_State *lua, int index) {
    if (!is_table(lua, index)) {
        return false;
    }
    (void)lua_geti(lua, index, 1);
    if (lua_getfield(lua, is_table(lua, -1) ? -1 : index, "op") != LUA_TNIL) {
        return true;
    }
    if (!lua_istable(lua, index)) {
        return lua_getfield(lua, index, "once") != LUA_TNIL;
    }
    bool is_empty = true;
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        gs_room_spend(lua, 1);
        is_empty = false;
        if (lua_type(lua, -2) == LUA_TSTRING && resembles_once(lua_tostring(lua, -2))) {
            return true;
        }
    }
    return is_empty;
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

/* Returns the aggregate's state without the changes of this call, or NULL. */
static const struct gs_script_source *read_stored(lua_State *lua, const struct gs_script_target *target) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_source *state = NULL;
    gs_script_context_finish(lua, host->read_stored(host->context, target, &state, context->problem));
    return state;
}

static struct gs_script_found find(lua_State *lua, const struct gs_script_source *state, const struct gs_path *path) {
    struct gs_script_found found = {.kind = state != NULL ? GS_SCRIPT_MAP : GS_SCRIPT_ABSENT};
    if (state != NULL && path->depth > 0) {
        gs_script_context_finish(lua, (state->peek != NULL ? state->peek : state->find)(state->context, path, &found));
    }
    return found;
}

/* True for a path, and for the name of a field. */
static bool names_part(lua_State *lua, const struct gs_script_source *state, int index) {
    if (is_table(lua, index)) {
        return lua_geti(lua, index, 1) != LUA_TNIL || lua_getfield(lua, index, "path") != LUA_TNIL;
    }
    const struct gs_slice name = gs_keys_name(lua, index);
    return name.length > 0 &&
           (name.bytes[0] == '/' ||
            find(lua, state, &(struct gs_path){.depth = 1, .names = &name}).kind != GS_SCRIPT_ABSENT);
}

void gs_mistakes_check_deletion(lua_State *lua, const struct gs_script_target *target) {
    const int top = lua_gettop(lua);
    const int given = gs_mistakes_check_arguments(lua, "delete", TARGET_ARGUMENTS, "type, id");
    const struct gs_script_source *state = given > TARGET_ARGUMENTS ? read_stored(lua, target) : NULL;
    for (int index = TARGET_ARGUMENTS + 1; index <= given; index++) {
        if (names_part(lua, state, index)) {
            gs_room_fail(lua, "ctx.delete(type, id) takes 2 arguments, not %d: use an unset to remove a field", given);
        }
        lua_settop(lua, top);
    }
}

/* True if the state has a map at the path of the `set` at the index `op`, with a member that its value lacks. */
static bool removes_members(lua_State *lua, const struct gs_script_source *state, int op) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_path path = {.names = names};
    luaL_checkstack(lua, GS_PATH_DEPTH_MAX + LUA_MINSTACK, NULL);
    (void)lua_getfield(lua, op, "path");
    for (const int list = lua_gettop(lua); lua_rawgeti(lua, list, path.depth + 1) != LUA_TNIL; path.depth++) {
        const struct gs_slice name = gs_keys_name(lua, lua_gettop(lua));
        if (name.bytes == NULL || path.depth == GS_PATH_DEPTH_MAX) {
            return false; /* The path is invalid, which a later step reports. */
        }
        names[path.depth] = name;
    }
    struct gs_script_found found = find(lua, state, &path);
    if (found.kind == GS_SCRIPT_MAP) {
        gs_script_context_finish(lua, state->names(state->context, &path, &found.value));
    } else if (found.kind != GS_SCRIPT_VALUE || gs_value_kind(found.value) != GS_KIND_MAP) {
        return false;
    }
    (void)lua_getfield(lua, op, "value");
    const struct gs_slice value = gs_script_encode(lua, lua_gettop(lua), "ctx.change: value", GS_VALUE_DEPTH_MAX).value;
    struct gs_reader old;
    gs_reader_init(&old, found.value.bytes, found.value.length);
    const bool has_values = found.kind == GS_SCRIPT_VALUE;
    for (uint32_t left = has_values ? gs_read_map(&old, UINT32_MAX) : gs_read_array(&old, UINT32_MAX); left > 0;
         left--) {
        const struct gs_slice name = gs_read_str(&old, SIZE_MAX);
        if (has_values) {
            (void)gs_skip_value(&old);
        }
        gs_room_spend(lua, 1 + (value.length / BYTES_PER_STEP));
        if (gs_map_get(value, lua_pushlstring(lua, (const char *)name.bytes, name.length)).length == 0) {
            return true;
        }
        lua_pop(lua, 1);
    }
    return false;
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
static void check_short_path(lua_State *lua, const struct gs_script_target *target, int ops, lua_Integer number,
                             int position) {
    const int top = lua_gettop(lua);
    (void)lua_rawgeti(lua, ops, number);
    const char *name = lua_getfield(lua, -1, "op") == LUA_TSTRING ? lua_tostring(lua, -1) : "";
    bool loses_data = strcmp(name, "unset") == 0;
    if (strcmp(name, "set") == 0) {
        lua_settop(lua, top);
        const struct gs_script_source *state = read_stored(lua, target);
        (void)lua_rawgeti(lua, ops, number);
        loses_data = removes_members(lua, state, top + 1);
    }
    if (loses_data) {
        gs_room_fail(lua, "ctx.change: name %d of a path is nil", position);
    }
    gs_script_warn(lua, "ctx.change: name %d of a path is nil, so the path ends before it", position);
}

void gs_mistakes_check_paths(lua_State *lua, const struct gs_script_target *target, int ops) {
    const int top = lua_gettop(lua);
    for (lua_Integer number = 1; lua_istable(lua, ops) && lua_rawgeti(lua, ops, number) != LUA_TNIL; number++) {
        const bool has_list = lua_istable(lua, -1) && lua_getfield(lua, -1, "path") == LUA_TTABLE;
        const int position = has_list ? find_last_nil(lua, top + 2) : 0;
        lua_settop(lua, top);
        if (position > 0) {
            check_short_path(lua, target, ops, number, position);
            lua_settop(lua, top);
        }
    }
    lua_settop(lua, top);
}
