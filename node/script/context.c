#include "node/script/context.h"

#include "node/script/diagnostics.h"
#include "node/script/keys.h"
#include "node/script/mistakes.h"
#include "node/script/proxy.h"
#include "node/script/values.h"

#include <globalstate/json.h>

#include <assert.h>
#include <lauxlib.h>
#include <sodium.h>
#include <string.h>

#define EMPTY_LIST gs_slice_make("\x90", 1)

enum {
    CALLBACK_STEPS = 20,
    DRAW_STEPS = 8,
    WRITTEN_NODE_STEPS = 8, /* Each written value may become a field, which the core prepares after the run. */
    BYTES_PER_STEP = 16,
    OPS_DEPTH = 2, /* a list of maps */
};

static struct gs_script_context *context_of(lua_State *lua) {
    return gs_room_of(lua)->context;
}

struct gs_slice gs_script_context_copy(lua_State *lua, struct gs_slice bytes) {
    const void *copy = gs_room_need(lua, gs_arena_copy(context_of(lua)->call->arena, bytes.bytes, bytes.length));
    return gs_slice_make(copy, bytes.length);
}

/* The function of `ctx` that has paused starts again, with its arguments still on the stack. */
static int call_again(lua_State *lua, int status, lua_KContext unused) {
    lua_Debug frame;
    (void)status, (void)unused;
    (void)lua_getstack(lua, 0, &frame);
    (void)lua_getinfo(lua, "f", &frame);
    const lua_CFunction function = lua_tocfunction(lua, -1);
    lua_pop(lua, 1);
    return function(lua);
}

void gs_script_context_finish(lua_State *lua, int error) {
    if (error > 0 && context_of(lua)->call->pause != NULL && lua_isyieldable(lua)) {
        gs_room_of(lua)->error = error;
        (void)lua_yieldk(lua, 0, 0, call_again);
    }
    gs_room_check(lua, error);
    gs_room_spend(lua, CALLBACK_STEPS);
    gs_room_spend_host_steps(lua);
}

static struct gs_slice read_text(lua_State *lua, int index, const char *function, const char *name) {
    if (lua_type(lua, index) != LUA_TSTRING) {
        gs_room_fail(lua, "ctx.%s: %s must be a string, not %s", function, name,
                     lua_isnone(lua, index) ? "nil" : gs_room_type(lua, index));
    }
    size_t length = 0;
    const char *text = lua_tolstring(lua, index, &length);
    gs_room_spend(lua, length / BYTES_PER_STEP);
    if (!gs_utf8_valid(text, length)) {
        gs_room_fail(lua, "ctx.%s: %s is not valid UTF-8", function, name);
    }
    return gs_script_context_copy(lua, gs_slice_make(text, length));
}

static struct gs_script_target read_target(lua_State *lua, const char *function) {
    const struct gs_slice type = read_text(lua, 1, function, "type");
    return (struct gs_script_target){.type = type, .id = read_text(lua, 2, function, "id")};
}

/* A part of a player's text can be invalid UTF-8. Like the empty id, it names no aggregate. */
static struct gs_script_target read_source(lua_State *lua, const char *function) {
    if (lua_type(lua, 2) == LUA_TSTRING && !gs_utf8_valid(lua_tostring(lua, 2), lua_rawlen(lua, 2))) {
        gs_room_spend(lua, lua_rawlen(lua, 2) / BYTES_PER_STEP);
        lua_pushliteral(lua, "");
        lua_replace(lua, 2);
    }
    return read_target(lua, function);
}

static lua_Integer read_integer(lua_State *lua, int index, const char *label, int min) {
    int is_integer = 0;
    const lua_Integer number = lua_type(lua, index) == LUA_TNUMBER ? lua_tointegerx(lua, index, &is_integer) : 0;
    if (is_integer == 0 || number < min) {
        gs_room_fail(lua, "%s must be an integer of at least %d", label, min);
    }
    return number;
}

/* `type` is empty unless the map is a state. */
static struct gs_slice read_map(lua_State *lua, int index, const char *label, struct gs_slice type) {
    const struct gs_script_encoded map = gs_script_encode_state(lua, index, label, type);
    if (gs_value_kind(map.value) != GS_KIND_MAP) {
        gs_room_fail(lua, "%s must be a table with string keys", label);
    }
    gs_room_spend(lua, (size_t)map.nodes * WRITTEN_NODE_STEPS);
    return gs_script_context_copy(lua, map.value);
}

static struct gs_slice read_optional_map(lua_State *lua, int index, const char *label) {
    return lua_isnoneornil(lua, index) ? GS_SCRIPT_EMPTY_MAP : read_map(lua, index, label, (struct gs_slice){0});
}

/* Where only a list makes sense, an empty table is one. */
static bool is_list(struct gs_slice value) {
    return gs_value_kind(value) == GS_KIND_ARRAY || gs_slice_compare(value, GS_SCRIPT_EMPTY_MAP) == 0;
}

/* Pushes and returns the JSON Pointer (RFC 6901) for a list of names. */
static struct gs_slice push_pointer(lua_State *lua, struct gs_slice list) {
    struct gs_reader reader;
    luaL_Buffer pointer;
    gs_reader_init(&reader, list.bytes, list.length);
    gs_room_spend(lua, list.length / BYTES_PER_STEP);
    luaL_buffinit(lua, &pointer);
    for (uint32_t left = list.length > 1 ? gs_read_array(&reader, UINT32_MAX) : 0; left > 0; left--) {
        luaL_addchar(&pointer, '/');
        if (gs_peek_kind(&reader) == GS_KIND_INT) {
            lua_pushinteger(lua, gs_read_int(&reader));
            luaL_addvalue(&pointer);
            continue;
        }
        if (gs_peek_kind(&reader) == GS_KIND_DOUBLE) {
            lua_pushnumber(lua, gs_read_double(&reader));
            if (gs_keys_name(lua, lua_gettop(lua)).bytes == NULL) {
                gs_room_fail(lua, "the names in a path must be strings or integers, and not %g", lua_tonumber(lua, -1));
            }
            luaL_addvalue(&pointer);
            continue;
        }
        const struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        if (reader.error != 0) {
            gs_room_fail(lua, "the names in a path must be strings or integers");
        }
        for (size_t i = 0; i < name.length; i++) {
            if (name.bytes[i] == '~' || name.bytes[i] == '/') {
                luaL_addstring(&pointer, name.bytes[i] == '~' ? "~0" : "~1");
            } else {
                luaL_addchar(&pointer, (char)name.bytes[i]);
            }
        }
    }
    luaL_pushresult(&pointer);
    return gs_slice_make(lua_tostring(lua, -1), lua_rawlen(lua, -1));
}

/* Returns `ops` with a JSON Pointer in place of each `path` that is a list. */
static struct gs_slice join_paths(lua_State *lua, struct gs_slice ops) {
    struct gs_buffer *out = &gs_room_of(lua)->encoded;
    const uint8_t *copied = ops.bytes;
    struct gs_reader reader;
    out->length = 0;
    gs_reader_init(&reader, ops.bytes, ops.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        const struct gs_slice op = gs_skip_value(&reader);
        const struct gs_slice path = gs_map_get(op, "path");
        if (is_list(path)) {
            if (path.length == 1 && gs_slice_is(gs_map_text(op, "op"), "unset")) {
                gs_room_fail(lua,
                             "ctx.change: the path of an unset has no names: use ctx.delete to delete an aggregate");
            }
            const struct gs_slice pointer = push_pointer(lua, path);
            gs_buffer_append(out, copied, (size_t)(path.bytes - copied));
            gs_write_str(out, pointer.bytes, pointer.length);
            copied = path.bytes + path.length;
            lua_pop(lua, 1);
        } else if (gs_value_kind(path) == GS_KIND_MAP) {
            gs_room_fail(lua, "ctx.change: a path must be a list of names, none of which is nil");
        }
    }
    if (copied == ops.bytes) {
        return ops;
    }
    gs_buffer_append(out, copied, (size_t)(reader.end - copied));
    gs_room_check(lua, out->failed);
    return gs_script_context_copy(lua, gs_slice_make(out->bytes, out->length));
}

static struct gs_slice read_entries_path(lua_State *lua, int index) {
    if (lua_type(lua, index) == LUA_TSTRING) {
        return read_text(lua, index, "entries", "path");
    }
    gs_mistakes_check_entries_path(lua, index);
    const struct gs_slice names = gs_script_encode(lua, index, "ctx.entries: path", 1).value;
    if (!is_list(names)) {
        gs_room_fail(lua, "ctx.entries: path must be a string or a list of names");
    }
    const struct gs_slice pointer = gs_script_context_copy(lua, push_pointer(lua, names));
    lua_pop(lua, 1);
    return pointer;
}

static void count_read(lua_State *lua) {
    if (++context_of(lua)->reads > GS_SCRIPT_READS_MAX) {
        gs_room_fail(lua, "the limit of %d reads was exceeded", GS_SCRIPT_READS_MAX);
    }
}

static int ctx_read(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_source(lua, "read");
    (void)gs_mistakes_check_arguments(lua, "read", 2, "type, id");
    const struct gs_script_source *state = NULL;
    gs_script_context_finish(lua, host->read(host->context, &target, &state, context->problem));
    count_read(lua);
    gs_script_proxy_push(lua, state);
    gs_script_proxy_place_state(lua, gs_place_find(lua, target.type, (struct gs_slice){0}));
    return 1;
}

static void check_page_keys(lua_State *lua, struct gs_slice page) {
    const struct gs_slice entries = gs_keys_may_warn_digits(lua) ? gs_map_get(page, "entries") : (struct gs_slice){0};
    struct gs_reader reader;
    gs_reader_init(&reader, entries.bytes, entries.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        gs_keys_check_digits(lua, gs_map_text(gs_skip_value(&reader), "key"));
    }
}

static int ctx_entries(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_source(lua, "entries");
    (void)gs_mistakes_check_arguments(lua, "entries", 4, "type, id, path, query");
    const struct gs_slice path = read_entries_path(lua, 3);
    const struct gs_slice query = read_optional_map(lua, 4, "ctx.entries: query");
    struct gs_slice value = {0};
    gs_script_context_finish(lua, host->entries(host->context, &target, path, query, &value, context->problem));
    count_read(lua);
    gs_room_spend(lua, value.length / BYTES_PER_STEP);
    gs_script_proxy_push_value(lua, value);
    const struct gs_place *place = gs_place_find(lua, target.type, path);
    gs_script_proxy_place_page(lua, place);
    if (!gs_place_has_integer_keys(lua, place)) {
        check_page_keys(lua, value);
    }
    return 1;
}

static int ctx_data(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    struct gs_script_selection selection = {.table = read_text(lua, 1, "data", "the table's name")};
    (void)gs_mistakes_check_arguments(lua, "data", 3, "table, column, value");
    if (lua_type(lua, 2) == LUA_TSTRING && strcmp(lua_tostring(lua, 2), "*") == 0 && lua_isnoneornil(lua, 3)) {
        selection.column = read_text(lua, 2, "data", "column"); /* all rows, as a list */
    } else if (!lua_isnoneornil(lua, 2) || !lua_isnoneornil(lua, 3)) {
        const int type = lua_type(lua, 3);
        selection.column = read_text(lua, 2, "data", "column");
        if (type != LUA_TSTRING && type != LUA_TNUMBER && type != LUA_TBOOLEAN) {
            gs_room_fail(lua, "ctx.data: value must be a string, a number or a boolean, not %s",
                         type == LUA_TNONE ? "nil" : gs_room_type(lua, 3));
        }
        selection.value = gs_script_context_copy(lua, gs_script_encode(lua, 3, "ctx.data: value", 0).value);
    }
    const struct gs_script_source *source = NULL;
    gs_script_context_finish(lua, host->data(host->context, &selection, &source, context->problem));
    gs_script_proxy_push_rows(lua, source);
    return 1;
}

/* An integer stands for its digits, as in a path. */
static struct gs_slice read_name(lua_State *lua, int index, const char *function) {
    if (lua_isinteger(lua, index)) {
        (void)lua_tostring(lua, index);
    }
    const struct gs_slice name = read_text(lua, index, function, "the name of a change");
    if (name.length == 0 || name.length > GS_NAME_BYTES_MAX || memchr(name.bytes, 0, name.length) != NULL) {
        gs_room_fail(lua, "ctx.%s: the name of a change must have 1 to %d bytes, and no zero byte", function,
                     GS_NAME_BYTES_MAX);
    }
    return name;
}

/* Returns the name in the options {once = NAME}. */
static struct gs_slice read_options(lua_State *lua, int index) {
    const struct gs_slice options = gs_script_encode(lua, index, "ctx.change: options", GS_VALUE_DEPTH_MAX).value;
    const uint8_t header = options.bytes[0];
    const bool has_name = gs_map_get(options, "once").length > 0;
    if (header != GS_SCRIPT_EMPTY_MAP.bytes[0] + has_name) {
        gs_room_fail(lua, "ctx.change: the fourth argument must be {once = NAME}; list all operations in the third");
    }
    (void)lua_getfield(lua, index, "once");
    const struct gs_slice name = read_name(lua, lua_gettop(lua), "change");
    lua_pop(lua, 1);
    return name;
}

static struct gs_slice read_ops(lua_State *lua, const struct gs_script_target *target, int index) {
    const struct gs_script_encoded list = gs_script_encode_ops(lua, index, "ctx.change: ops", target->type);
    if (!is_list(list.value)) {
        gs_room_fail(
            lua, "ctx.change: ops must be a list of operations, such as {{op = \"set\", path = \"/a\", value = 1}}");
    }
    if (list.nodes == 1) {
        return EMPTY_LIST;
    }
    gs_room_spend(lua, (size_t)list.nodes * WRITTEN_NODE_STEPS);
    const struct gs_slice ops = gs_script_context_copy(lua, list.value);
    const struct gs_slice joined = list.depth > OPS_DEPTH ? join_paths(lua, ops) : ops;
    if (list.depth > OPS_DEPTH) {
        gs_mistakes_check_paths(lua, index);
    }
    gs_mistakes_check_sets(lua, joined);
    gs_script_find_copies(lua, index);
    return joined;
}

static int ctx_change(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_target(lua, "change");
    const bool has_options = gs_mistakes_check_options(lua);
    const struct gs_slice ops = read_ops(lua, &target, 3);
    if (!has_options) {
        if (ops.length > EMPTY_LIST.length) {
            gs_script_context_finish(lua, host->change(host->context, &target, ops, context->problem));
        }
        return 0;
    }
    const struct gs_slice name = read_options(lua, 4);
    bool was_used = false;
    gs_script_context_finish(lua, host->change_once(host->context, &target, ops, name, &was_used, context->problem));
    lua_pushboolean(lua, !was_used);
    return 1;
}

static int ctx_used(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_source(lua, "used");
    (void)gs_mistakes_check_arguments(lua, "used", 3, "type, id, name");
    const struct gs_slice name = read_name(lua, 3, "used");
    bool is_used = false;
    gs_script_context_finish(lua, host->find_name(host->context, &target, name, &is_used, context->problem));
    count_read(lua);
    lua_pushboolean(lua, is_used);
    return 1;
}

static int ctx_create(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_slice type = read_text(lua, 1, "create", "type");
    (void)gs_mistakes_check_arguments(lua, "create", 3, "type, state, prefix");
    const struct gs_slice state = read_map(lua, 2, "ctx.create: state", type);
    const bool has_prefix = !lua_isnoneornil(lua, 3);
    const struct gs_slice prefix = has_prefix ? read_text(lua, 3, "create", "prefix") : (struct gs_slice){0};
    struct gs_slice id = {0};
    gs_script_context_finish(
        lua, host->create(host->context, type, state, has_prefix ? &prefix : NULL, &id, context->problem));
    lua_pushlstring(lua, (const char *)id.bytes, id.length);
    return 1;
}

static int ctx_delete(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_target(lua, "delete");
    gs_mistakes_check_deletion(lua, &target);
    gs_script_context_finish(lua, host->remove(host->context, &target, context->problem));
    return 0;
}

static int ctx_schedule(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_target(lua, "schedule");
    (void)gs_mistakes_check_arguments(lua, "schedule", 6, "type, id, key, action, args, at");
    const struct gs_slice key = read_text(lua, 3, "schedule", "key");
    const struct gs_slice action = read_text(lua, 4, "schedule", "action");
    const struct gs_slice args = read_optional_map(lua, 5, "ctx.schedule: args");
    const int64_t at_ms = read_integer(lua, 6, "ctx.schedule: the time in milliseconds", 0);
    gs_script_context_finish(lua, host->schedule(host->context, &target, key, action, args, at_ms, context->problem));
    return 0;
}

static int ctx_cancel(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    const struct gs_script_host *host = context->call->host;
    const struct gs_script_target target = read_target(lua, "cancel");
    (void)gs_mistakes_check_arguments(lua, "cancel", 3, "type, id, key");
    const struct gs_slice key = read_text(lua, 3, "cancel", "key");
    gs_script_context_finish(lua, host->cancel(host->context, &target, key, context->problem));
    return 0;
}

static int ctx_reject(lua_State *lua) {
    const struct gs_script_context *context = context_of(lua);
    if (context->draws > 0) {
        gs_room_fail(lua, "ctx.reject after ctx.random would let the caller roll again: test all preconditions first");
    }
    const struct gs_slice reason = read_text(lua, 1, "reject", "reason");
    (void)gs_mistakes_check_arguments(lua, "reject", 1, "reason");
    if (reason.length == 0 || reason.length > GS_SCRIPT_REASON_MAX) {
        gs_room_fail(lua, "ctx.reject: reason must have 1 to %d bytes", GS_SCRIPT_REASON_MAX);
    }
    context->outcome->reason = reason;
    gs_room_abort(lua, GS_EGUARD);
}

static_assert(GS_SCRIPT_SEED_BYTES == crypto_stream_chacha20_KEYBYTES, "the seed is the key");
static_assert(sizeof(uint64_t) == crypto_stream_chacha20_NONCEBYTES, "the number of the draw is the nonce");

static uint64_t draw(lua_State *lua) {
    struct gs_script_context *context = context_of(lua);
    uint64_t word = 0;
    gs_room_spend(lua, DRAW_STEPS);
    (void)crypto_stream_chacha20((uint8_t *)&word, sizeof word, (const uint8_t *)&context->draws, context->call->seed);
    context->draws++;
    return word;
}

static int ctx_random(lua_State *lua) {
    if (lua_gettop(lua) > 1) {
        gs_room_fail(lua, "ctx.random takes one argument, n, and returns an integer from 1 to n");
    }
    const uint64_t bound = (uint64_t)read_integer(lua, 1, "ctx.random: n", 1);
    const uint64_t excess = (0 - bound) % bound; /* 2^64 mod n. Words below it would favor the small results. */
    uint64_t word = draw(lua);
    while (word < excess) {
        word = draw(lua);
    }
    lua_pushinteger(lua, (lua_Integer)(word % bound) + 1);
    return 1;
}

void gs_script_context_push(lua_State *lua) {
    /* The members without a function are placeholders, so that a run need not insert keys. */
    static const luaL_Reg members[] = {
        {"read", ctx_read},     {"entries", ctx_entries},   {"change", ctx_change}, {"create", ctx_create},
        {"delete", ctx_delete}, {"schedule", ctx_schedule}, {"cancel", ctx_cancel}, {"reject", ctx_reject},
        {"random", ctx_random}, {"player", NULL},           {"actor", NULL},        {"region", NULL},
        {"now", NULL},          {"used", ctx_used},         {"data", ctx_data},     {NULL, NULL},
    };
    luaL_newlibtable(lua, members);
    luaL_setfuncs(lua, members, 0);
}

static void set_text(lua_State *lua, int index, const char *name, struct gs_slice text) {
    if (text.length > 0) {
        lua_pushlstring(lua, (const char *)text.bytes, text.length);
    } else {
        lua_pushnil(lua);
    }
    lua_setfield(lua, index, name);
}

void gs_script_context_fill(lua_State *lua, int index) {
    const struct gs_script_call *call = context_of(lua)->call;
    set_text(lua, index, "player", call->player);
    set_text(lua, index, "actor", call->actor);
    set_text(lua, index, "region", call->region);
    lua_pushinteger(lua, call->now_ms);
    lua_setfield(lua, index, "now");
}
