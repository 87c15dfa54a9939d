#include "node/script/values.h"

#include "node/script/context.h"
#include "node/script/fills.h"
#include "node/script/keys.h"
#include "node/script/proxy.h"
#include "node/script/tables.h"

#include <globalstate/map_keys.h>

#include <lauxlib.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEYS_RULE "a list needs the keys 1 to n, and a map needs string keys or json.map(table)"
#define EMPTY_ADVICE                                                                                                   \
    "is empty, and becomes {} even if it is meant as a list: create it with json.list() or json.map(), or declare it " \
    "in "

enum {
    OPS_DEPTH = 2, /* a list of maps */
    DEPTH_MAX = GS_VALUE_DEPTH_MAX + OPS_DEPTH,
    ENTRY_STEPS = 4, /* to encode or decode one entry of a table */
    SORT_STEPS = 4,  /* in addition, for each member of a large map */
    BYTES_PER_STEP = 16,
    SMALL_MAP = 8,   /* The most members that are sorted by insertion, without an allocation. */
    STACK_SLOTS = 6, /* The temporary values of one level. */
    SHOWN_NAME_MAX = 32,
};

/* A table that is being encoded, and its current entry. */
struct level {
    const void *table;
    struct gs_slice name; /* the bytes are NULL in a list */
    uint32_t index;
};

/* The path of one operation. */
struct set_path {
    uint32_t op; /* its position, or 0 */
    int depth;   /* as read_set_path returns it */
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

struct encoder {
    lua_State *lua;
    struct gs_buffer *out;
    const char *label;
    struct gs_slice type; /* of the aggregate that stores the value, or empty */
    bool is_undeclared;   /* the value is a result that the action does not describe */
    int ops;              /* the stack index of the value if it is a list of operations, or 0 */
    uint32_t depth, depth_max;
    struct level *levels;
    struct set_path *path; /* the latest one that was needed */
    bool has_warned_of_empty;
    struct gs_script_encoded result;
};

struct member {
    struct gs_slice name;
    int value; /* a stack index */
};

static void encode(struct encoder *encoder, int index);

struct shown_path {
    char text[96];
};

static struct shown_path show_path(const struct encoder *encoder) {
    struct shown_path path = {""};
    for (uint32_t i = 0; i < encoder->depth; i++) {
        const struct level *level = &encoder->levels[i];
        const size_t used = strlen(path.text);
        const int shown = level->name.length < SHOWN_NAME_MAX ? (int)level->name.length : SHOWN_NAME_MAX;
        if (level->name.bytes != NULL) {
            (void)snprintf(path.text + used, sizeof path.text - used, ".%.*s", shown, (const char *)level->name.bytes);
        } else {
            (void)snprintf(path.text + used, sizeof path.text - used, "[%u]", level->index);
        }
    }
    return path;
}

/* Ends the script with a message such as "result.items[2] is a function". */
__attribute__((noreturn)) static void fail(const struct encoder *encoder, const char *fault) {
    gs_room_fail(encoder->lua, "%s%s %s", encoder->label, show_path(encoder).text, fault);
}

static void reach_depth(struct encoder *encoder, uint32_t depth) {
    if (depth > encoder->depth_max) {
        fail(encoder, "is nested too deeply");
    }
    encoder->result.depth = depth > encoder->result.depth ? depth : encoder->result.depth;
}

/* Accounts for the nodes and the depth of a value that is already encoded. */
static void measure(struct encoder *encoder, struct gs_reader *reader, uint32_t depth) {
    const enum gs_kind kind = gs_peek_kind(reader);
    if (kind != GS_KIND_ARRAY && kind != GS_KIND_MAP) {
        (void)gs_skip_value(reader);
        return;
    }
    reach_depth(encoder, depth + 1);
    const uint32_t count = kind == GS_KIND_MAP ? gs_read_map(reader, UINT32_MAX) : gs_read_array(reader, UINT32_MAX);
    gs_room_spend(encoder->lua, count);
    encoder->result.nodes += count;
    for (uint32_t i = 0; i < count; i++) {
        if (kind == GS_KIND_MAP) {
            (void)gs_skip_value(reader);
        }
        measure(encoder, reader, depth + 1);
    }
}

static void encode_proxy(struct encoder *encoder, int index) {
    const size_t start = encoder->out->length;
    struct gs_reader reader;
    gs_script_proxy_write(encoder->lua, index, encoder->out);
    gs_room_check(encoder->lua, encoder->out->failed);
    gs_reader_init(&reader, encoder->out->bytes + start, encoder->out->length - start);
    measure(encoder, &reader, encoder->depth);
}

/* Returns the string at `index`, and charges for passing over it. */
static struct gs_slice read_string(lua_State *lua, int index) {
    size_t length = 0;
    const char *text = lua_tolstring(lua, index, &length);
    if (length >= BYTES_PER_STEP) {
        gs_room_spend(lua, length / BYTES_PER_STEP);
    }
    return gs_slice_make(text, length);
}

static int compare_members(const void *left, const void *right) {
    return gs_slice_compare(((const struct member *)left)->name, ((const struct member *)right)->name);
}

static void sort_members(lua_State *lua, struct member *members, uint32_t count) {
    if (count > SMALL_MAP) {
        gs_room_spend(lua, (size_t)count * SORT_STEPS);
        qsort(members, count, sizeof *members, compare_members);
        return;
    }
    for (uint32_t i = 1; i < count; i++) {
        const struct member moved = members[i];
        uint32_t place = i;
        for (; place > 0 && compare_members(&moved, &members[place - 1]) < 0; place--) {
            members[place] = members[place - 1];
        }
        members[place] = moved;
    }
}

/* Encodes the `count` pairs of a name and a value that are on top of the stack, and pops them. */
static void encode_map(struct encoder *encoder, uint32_t count, bool has_integers) {
    lua_State *lua = encoder->lua;
    const int base = lua_gettop(lua) - 2 * (int)count;
    struct member few[SMALL_MAP];
    struct member *members = count <= SMALL_MAP ? few : lua_newuserdatauv(lua, count * sizeof *members, 0);
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_slice name = read_string(lua, base + 2 * (int)i + 1);
        if (!gs_utf8_valid(name.bytes, name.length) || memchr(name.bytes, 0, name.length) != NULL) {
            fail(encoder, "has a key that is not valid UTF-8 or contains a zero byte");
        }
        members[i] = (struct member){.name = name, .value = base + 2 * (int)i + 2};
    }
    sort_members(lua, members, count);
    gs_write_map(encoder->out, count);
    struct level *level = &encoder->levels[encoder->depth++];
    for (uint32_t i = 0; i < count; i++) {
        level->name = members[i].name;
        if (has_integers && i > 0 && compare_members(&members[i - 1], &members[i]) == 0) {
            fail(encoder, "has two values, one under an integer and one under a string");
        }
        gs_write_str(encoder->out, level->name.bytes, level->name.length);
        encode(encoder, members[i].value);
    }
    encoder->depth--;
    lua_settop(lua, base);
}

static void encode_list(struct encoder *encoder, int index, uint32_t count) {
    gs_write_array(encoder->out, count);
    struct level *level = &encoder->levels[encoder->depth++];
    for (level->index = 1; level->index <= count; level->index++) {
        if (lua_rawgeti(encoder->lua, index, level->index) == LUA_TNIL) {
            fail(encoder, "is missing: " KEYS_RULE);
        }
        encode(encoder, lua_gettop(encoder->lua));
        lua_pop(encoder->lua, 1);
    }
    encoder->depth--;
}

static void enter_table(struct encoder *encoder, int index) {
    const void *table = lua_topointer(encoder->lua, index);
    for (uint32_t i = 0; i < encoder->depth; i++) {
        if (encoder->levels[i].table == table) {
            fail(encoder, "is a table that contains itself");
        }
    }
    reach_depth(encoder, encoder->depth + 1);
    encoder->levels[encoder->depth] = (struct level){.table = table};
}

/* Copies the path of the current operation to `names`. Returns its depth, or -1 if the operation is not a `set`. */
static int read_set_path(const struct encoder *encoder, struct gs_slice *names) {
    lua_State *lua = encoder->lua;
    const int op = lua_gettop(lua) + 1;
    const int list = op + 2;
    if (lua_rawgeti(lua, encoder->ops, encoder->levels[0].index) != LUA_TTABLE ||
        lua_getfield(lua, op, "op") != LUA_TSTRING || strcmp(lua_tostring(lua, -1), "set") != 0) {
        return -1;
    }
    const int type = lua_getfield(lua, op, "path");
    int depth = 0;
    if (type == LUA_TSTRING) {
        struct gs_path path = {0};
        const int error = gs_path_parse(gs_keys_name(lua, list), gs_room_of(lua)->context->call->arena, &path);
        if (error == GS_ENOMEM) {
            gs_room_abort(lua, error);
        }
        for (; error == 0 && depth < (int)path.depth && depth < GS_PATH_DEPTH_MAX; depth++) {
            names[depth] = path.names[depth];
        }
        return error == 0 ? depth : -1;
    }
    if (type != LUA_TTABLE && type != LUA_TUSERDATA) {
        return -1;
    }
    for (; depth < GS_PATH_DEPTH_MAX && lua_geti(lua, list, depth + 1) != LUA_TNIL; depth++) {
        names[depth] = gs_keys_name(lua, list + 1);
        lua_pop(lua, 1);
    }
    return depth;
}

/* Does the same while an operation's value is being encoded. It reads each path once, and charges no steps, because
 * encoding the path is charged too. */
static int find_set_path(const struct encoder *encoder, struct gs_slice *names) {
    struct set_path *path = encoder->path;
    if (encoder->depth < OPS_DEPTH || !gs_slice_is(encoder->levels[1].name, "value")) {
        return -1;
    }
    if (path->op != encoder->levels[0].index) {
        struct gs_scripts *room = gs_room_of(encoder->lua);
        const int64_t steps_left = room->steps_left;
        const int top = lua_gettop(encoder->lua);
        luaL_checkstack(encoder->lua, STACK_SLOTS, NULL);
        room->steps_left = GS_SCRIPT_STEPS_MAX;
        path->op = encoder->levels[0].index;
        path->depth = read_set_path(encoder, path->names);
        room->steps_left = steps_left;
        lua_settop(encoder->lua, top);
    }
    for (int i = 0; i < path->depth; i++) {
        names[i] = path->names[i];
    }
    return path->depth;
}

/* Returns what the schema says about the field that the current table becomes, as flags of map_keys.h. */
static unsigned describe_keys(const struct encoder *encoder) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    char digits[GS_PATH_DEPTH_MAX][sizeof "4294967295"];
    int depth = encoder->type.length == 0 ? -1 : encoder->ops != 0 ? find_set_path(encoder, names) : 0;
    for (uint32_t i = encoder->ops != 0 ? OPS_DEPTH : 0; depth >= 0 && i < encoder->depth; i++, depth++) {
        if (depth == GS_PATH_DEPTH_MAX) {
            return 0;
        }
        names[depth] = encoder->levels[i].name;
        if (names[depth].bytes == NULL) { /* The list may become a declared map later. */
            const int length = snprintf(digits[depth], sizeof *digits, "%u", encoder->levels[i].index);
            names[depth] = gs_slice_make(digits[depth], (size_t)length);
        }
    }
    return depth > 0 ? gs_place_describe(encoder->lua, encoder->type, &(struct gs_path){(uint32_t)depth, names}) : 0;
}

/* True if the current table is stored or returned, and no declaration decides whether it is a list or a map. */
static bool is_undeclared(const struct encoder *encoder) {
    return encoder->is_undeclared || describe_keys(encoder) == GS_KEYS_UNDECLARED;
}

/* Records a warning about the current table. A result has no line. */
static void warn_here(const struct encoder *encoder, const char *fault) {
    char message[GS_PROBLEM_DETAIL_MAX];
    struct gs_script_site site = {0};
    (void)snprintf(message, sizeof message, "%s%s %s", encoder->label, show_path(encoder).text, fault);
    (void)gs_script_locate(encoder->lua, &site);
    gs_script_warn_at(encoder->lua, site, message);
}

static void check_empty_list(struct encoder *encoder, int index) {
    if (!encoder->has_warned_of_empty && gs_keys_may_be_list(encoder->lua, index, encoder->depth == 0) &&
        gs_script_may_warn(encoder->lua) && is_undeclared(encoder)) {
        encoder->has_warned_of_empty = true;
        warn_here(encoder, encoder->is_undeclared ? EMPTY_ADVICE "the action's `result`" : EMPTY_ADVICE "the schema");
    }
}

struct key_counts {
    uint32_t names, integers;
    bool is_sequence;
};

/* Counts a table's keys. It pushes the pairs for encode_map, but omits those of integers unless `keeps_integers`. */
static struct key_counts push_pairs(const struct encoder *encoder, int index, bool keeps_integers) {
    lua_State *lua = encoder->lua;
    struct key_counts counts = {0};
    lua_Unsigned greatest = 0;
    for (lua_pushnil(lua); lua_next(lua, index) != 0;) {
        if (lua_type(lua, -2) == LUA_TSTRING) {
            counts.names++;
        } else if (lua_isinteger(lua, -2)) {
            const lua_Unsigned offset = (lua_Unsigned)lua_tointeger(lua, -2) - 1;
            greatest = offset > greatest ? offset : greatest;
            counts.integers++;
            if (!keeps_integers) {
                lua_pop(lua, 1);
                continue;
            }
        } else {
            fail(encoder, "has a key that is neither a string nor an integer");
        }
        if (counts.names + counts.integers > SMALL_MAP) {
            luaL_checkstack(lua, STACK_SLOTS, NULL);
        }
        lua_pushvalue(lua, -2);
    }
    counts.is_sequence = counts.names == 0 && counts.integers > 0 && greatest == counts.integers - 1;
    return counts;
}

/* A table is charged each time that it occurs, so the step limit bounds the expansion of shared tables. */
static void encode_table(struct encoder *encoder, int index) {
    lua_State *lua = encoder->lua;
    enter_table(encoder, index);
    luaL_checkstack(lua, 2 * SMALL_MAP + STACK_SLOTS, NULL);
    const enum gs_mark mark = gs_keys_read_mark(lua, index);
    const bool may_be_map = mark != GS_MARK_NONE && mark != GS_MARK_LIST;
    const int base = lua_gettop(lua);
    const struct key_counts counts = push_pairs(encoder, index, may_be_map);
    const uint32_t count = counts.names + counts.integers;
    gs_room_spend(lua, (size_t)count * ENTRY_STEPS);
    encoder->result.nodes += count;
    if (mark == GS_MARK_MAP || mark == GS_MARK_NUMBERED || (may_be_map && !counts.is_sequence) ||
        (counts.integers == 0 && mark != GS_MARK_LIST)) {
        if (count == 0) {
            check_empty_list(encoder, index);
        }
        encode_map(encoder, count, counts.integers > 0);
        return;
    }
    lua_settop(lua, base);
    if (mark != GS_MARK_LIST &&
        (describe_keys(encoder) & (counts.is_sequence ? GS_KEYS_IMPLIED_MAP : GS_KEYS_MAY_BE_MAP)) != 0) {
        (void)push_pairs(encoder, index, true);
        encode_map(encoder, count, true);
    } else if (mark == GS_MARK_NONE && !counts.is_sequence) {
        if (counts.names == 0) {
            warn_here(encoder, "becomes a map, because its keys are not 1 to n: close the gaps of a list, or create a "
                               "map with json.map()");
        }
        (void)push_pairs(encoder, index, true);
        encode_map(encoder, count, true);
    } else if (counts.names == 0) {
        const struct gs_script_site *doubt =
            mark != GS_MARK_LIST && counts.is_sequence ? gs_fills_find_doubt(lua, index) : NULL;
        if (doubt != NULL && (encoder->type.length == 0 || is_undeclared(encoder))) {
            gs_script_warn_at(lua, *doubt,
                              "this table may be meant as a map, but has the keys 1 to n and becomes a list: pass it "
                              "to json.map or json.list");
        }
        encode_list(encoder, index, count);
    } else {
        fail(encoder, "mixes a list and a map: " KEYS_RULE);
    }
}

static void encode(struct encoder *encoder, int index) {
    lua_State *lua = encoder->lua;
    switch (lua_type(lua, index)) {
    case LUA_TBOOLEAN:
        gs_write_bool(encoder->out, lua_toboolean(lua, index));
        return;
    case LUA_TNUMBER:
        if (lua_isinteger(lua, index)) {
            gs_write_int(encoder->out, lua_tointeger(lua, index));
        } else if (isfinite(lua_tonumber(lua, index))) {
            gs_write_double(encoder->out, lua_tonumber(lua, index));
        } else {
            fail(encoder, "is NaN or infinite, which JSON cannot represent");
        }
        return;
    case LUA_TSTRING: {
        const struct gs_slice text = read_string(lua, index);
        if (!gs_utf8_valid(text.bytes, text.length)) {
            fail(encoder, "is not valid UTF-8");
        }
        gs_write_str(encoder->out, text.bytes, text.length);
        return;
    }
    case LUA_TTABLE:
        encode_table(encoder, index);
        return;
    case LUA_TUSERDATA:
        encode_proxy(encoder, index);
        return;
    case LUA_TFUNCTION:
        fail(encoder, "is a function, which JSON cannot represent");
    default:
        gs_write_nil(encoder->out);
    }
}

/* `encoder` has only the members that differ between calls. */
static struct gs_script_encoded encode_root(lua_State *lua, int index, struct encoder encoder) {
    struct level levels[DEPTH_MAX];
    struct gs_buffer *out = &gs_room_of(lua)->encoded;
    encoder.lua = lua;
    encoder.out = out;
    struct set_path path;
    path.op = 0;
    path.depth = -1;
    encoder.levels = levels;
    encoder.path = &path;
    encoder.result.nodes = 1;
    out->length = 0;
    out->failed = 0;
    encode(&encoder, lua_absindex(lua, index));
    gs_room_check(lua, out->failed);
    encoder.result.value = gs_slice_make(out->bytes, out->length);
    return encoder.result;
}

struct gs_script_encoded gs_script_encode(lua_State *lua, int index, const char *label, uint32_t depth_max) {
    return encode_root(lua, index, (struct encoder){.label = label, .depth_max = depth_max});
}

struct gs_script_encoded gs_script_encode_result(lua_State *lua, int index) {
    const bool is_undeclared = !gs_room_of(lua)->context->call->declares_result;
    return encode_root(
        lua, index,
        (struct encoder){.label = "result", .is_undeclared = is_undeclared, .depth_max = GS_VALUE_DEPTH_MAX});
}

struct gs_script_encoded gs_script_encode_state(lua_State *lua, int index, const char *label, struct gs_slice type) {
    return encode_root(lua, index, (struct encoder){.label = label, .type = type, .depth_max = GS_VALUE_DEPTH_MAX});
}

struct gs_script_encoded gs_script_encode_ops(lua_State *lua, int index, const char *label, struct gs_slice type) {
    const int ops = lua_absindex(lua, index);
    return encode_root(lua, index, (struct encoder){.label = label, .type = type, .ops = ops, .depth_max = DEPTH_MAX});
}

/* Pushes the reader's next value, with writable tables for its lists and maps. `place` may be NULL. */
static void decode(lua_State *lua, struct gs_reader *reader, const struct gs_place *place) {
    const enum gs_kind kind = gs_peek_kind(reader);
    luaL_checkstack(lua, STACK_SLOTS, NULL);
    gs_room_spend(lua, ENTRY_STEPS);
    if (kind == GS_KIND_ARRAY) {
        const uint32_t count = gs_read_array(reader, INT32_MAX);
        lua_createtable(lua, (int)count, 0);
        gs_keys_mark(lua, -1, GS_MARK_LIST);
        for (uint32_t i = 1; i <= count; i++) {
            decode(lua, reader, NULL);
            lua_rawseti(lua, -2, i);
        }
    } else if (kind == GS_KIND_MAP) {
        const uint32_t count = gs_read_map(reader, INT32_MAX);
        lua_createtable(lua, 0, (int)count);
        gs_keys_mark(lua, -1, place != NULL && place->has_integer_keys ? GS_MARK_NUMBERED : GS_MARK_COPY);
        for (uint32_t i = 0; i < count; i++) {
            const struct gs_slice name = gs_read_str(reader, SIZE_MAX);
            gs_place_push_key(lua, place, name);
            if (lua_isinteger(lua, -1)) {
                gs_keys_mark(lua, -2, GS_MARK_NUMBERED);
            }
            decode(lua, reader, gs_peek_kind(reader) == GS_KIND_MAP ? gs_place_enter(lua, place, name) : NULL);
            lua_rawset(lua, -3);
        }
    } else if (kind == GS_KIND_NIL) {
        gs_read_nil(reader);
        lua_pushlightuserdata(lua, NULL);
    } else {
        gs_script_proxy_push_value(lua, gs_skip_value(reader));
    }
}

/* Pushes a deep copy of the value at `index`, which is absolute. */
static void copy(lua_State *lua, int index, uint32_t depth) {
    luaL_checkstack(lua, STACK_SLOTS, NULL);
    if (lua_type(lua, index) == LUA_TUSERDATA) {
        const struct gs_slice value = gs_script_encode(lua, index, "table.copy: value", DEPTH_MAX).value;
        struct gs_reader reader;
        gs_reader_init(&reader, value.bytes, value.length);
        decode(lua, &reader, gs_script_proxy_place(lua, index));
        return;
    }
    if (!lua_istable(lua, index)) {
        lua_pushvalue(lua, index);
        return;
    }
    if (depth == DEPTH_MAX) {
        gs_room_fail(lua, "table.copy: value is nested too deeply, or contains itself");
    }
    const int count = (int)gs_tables_count(lua, index);
    gs_room_spend(lua, (size_t)(count + 1) * ENTRY_STEPS);
    bool is_list = count > 0;
    for (int i = 1; is_list && i <= count; i++, lua_pop(lua, 1)) { /* The length could hide a hole. */
        is_list = lua_rawgeti(lua, index, i) != LUA_TNIL;
    }
    const enum gs_mark mark = gs_keys_read_mark(lua, index);
    lua_createtable(lua, is_list ? count : 0, is_list ? 0 : count);
    if (mark == GS_MARK_NONE && is_list) {
        gs_keys_mark(lua, -1, GS_MARK_LIST);
    } else if (lua_getmetatable(lua, index) != 0) {
        (void)lua_setmetatable(lua, -2);
    }
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        lua_pushvalue(lua, -2);
        copy(lua, lua_gettop(lua) - 1, depth + 1);
        lua_rawset(lua, -5);
    }
}

/* The registry has the answer for the results of table.copy. The maps within them have only their marks. */
static bool is_copy_of_state(lua_State *lua, int table) {
    const bool is_known = lua_rawgetp(lua, LUA_REGISTRYINDEX, lua_topointer(lua, table)) != LUA_TNIL;
    const bool is_copy = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    return is_known ? is_copy : gs_keys_read_mark(lua, table) >= GS_MARK_NUMBERED;
}

static int table_copy(lua_State *lua) {
    struct gs_script_context *context = gs_room_of(lua)->context;
    lua_settop(lua, 1);
    copy(lua, 1, 0);
    if (context != NULL && lua_istable(lua, 2)) {
        /* An empty table stands for an absent field, as in table.copy(hero.bag or {}). */
        const bool is_state = lua_istable(lua, 1) ? gs_tables_count(lua, 1) == 0 : gs_script_proxy_is_state(lua, 1);
        context->has_copied_state |= is_state;
        lua_pushboolean(lua, is_state || (lua_istable(lua, 1) && is_copy_of_state(lua, 1)));
        lua_rawsetp(lua, LUA_REGISTRYINDEX, lua_topointer(lua, 2));
    }
    return 1;
}

void gs_script_find_copies(lua_State *lua, int ops) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const int top = lua_gettop(lua);
    const uint32_t count = context->has_copied_state && lua_istable(lua, ops) ? gs_tables_count(lua, ops) : 0;
    const void **copies =
        count > 0 ? gs_room_need(lua, gs_arena_alloc(context->call->arena, count * sizeof *copies)) : nullptr;
    for (uint32_t i = 0; i < count; i++, lua_settop(lua, top)) {
        const bool is_op = lua_rawgeti(lua, ops, i + 1) == LUA_TTABLE;
        lua_pushliteral(lua, "value");
        const bool is_copy = is_op && lua_rawget(lua, top + 1) == LUA_TTABLE && is_copy_of_state(lua, top + 2);
        copies[i] = is_copy ? lua_topointer(lua, top + 2) : nullptr;
    }
    context->outcome->copies = copies;
}

static int mark_table(lua_State *lua, const char *function, enum gs_mark mark) {
    lua_settop(lua, 1);
    if (lua_isnil(lua, 1)) {
        lua_newtable(lua);
    } else if (lua_type(lua, 1) == LUA_TUSERDATA) {
        return 1; /* A proxy already is a list or a map. */
    } else if (!lua_istable(lua, 1)) {
        gs_room_fail(lua, "%s requires a table, not %s", function, gs_room_type(lua, 1));
    }
    if (mark == GS_MARK_LIST) {
        gs_keys_convert_digits(lua, lua_gettop(lua));
    }
    if (mark != GS_MARK_MAP || gs_keys_read_mark(lua, -1) != GS_MARK_NUMBERED) {
        gs_keys_mark(lua, -1, mark);
    }
    return 1;
}

static int json_list(lua_State *lua) {
    return mark_table(lua, "json.list", GS_MARK_LIST);
}

static int json_map(lua_State *lua) {
    return mark_table(lua, "json.map", GS_MARK_MAP);
}

void gs_script_values_open(lua_State *lua) {
    static const luaL_Reg functions[] = {{"list", json_list}, {"map", json_map}, {NULL, NULL}};
    lua_createtable(lua, 0, 3);
    luaL_setfuncs(lua, functions, 0);
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, -2, "null");
    lua_setglobal(lua, "json");
    lua_getglobal(lua, "table");
    lua_pushcfunction(lua, table_copy);
    lua_setfield(lua, -2, "copy");
    lua_pop(lua, 1);
}
