#include "node/script/proxy.h"

#include "node/script/diagnostics.h"
#include "node/script/keys.h"
#include "node/script/mistakes.h"
#include "node/script/tables.h"

#include <globalstate/json.h>
#include <globalstate/map_keys.h>

#include <lauxlib.h>
#include <sodium.h>
#include <string.h>

/* Errors name a type by its metatable's name. */
#define METATABLE "table"

enum {
    LOOKUP_STEPS = 8,  /* what it takes to call back and to make a value, in instructions of Lua */
    ENTRY_STEPS = 7,   /* to encode one entry of a collection */
    BYTES_A_STEP = 16, /* of a value that is passed over */
    /* An action fetches the values of a map in growing batches, because a loop may end early. */
    BATCH_MIN = 4,
    BATCH_MAX = 64,
    BATCH_BYTES_A_STEP = 64,
    RESERVED_MAX = 4096, /* the entries for which a loop reserves room in the cache */
};

enum { MSGPACK_FIXMAP = 0x80, MSGPACK_FIXARRAY = 0x90, MSGPACK_FIXSTR = 0xA0, MSGPACK_FIXSTR_MAX = 31 };

/* A check's result depends on the memory that it uses, so the sizes of `seen` and `walk` must not change. */
struct seen {
    const struct gs_script_source *source; /* a map whose members are asked for; NULL: `body` has all */
    const struct gs_script_source *unread; /* of a list at `path` that has no `body` yet; else NULL */
    bool is_list;
    bool is_set : 1;      /* as in gs_script_found */
    bool is_counted : 1;  /* of a source: `count` and `body` are those of the names */
    bool is_measured;     /* `count` is known, even without a `body` */
    bool is_indexed;      /* `starts` is valid */
    uint32_t count;       /* elements, members or names */
    struct gs_slice body; /* the values behind the head of an array or map */
    union {
        uint32_t near;   /* a list is mostly read in order: the element that was read last, and where it is */
        uint32_t parent; /* for an action: the offset of the proxy that has this one as an entry, or 0 */
    };
    uint32_t place; /* for an action: the offset of a gs_place in the sandbox, or 0 */
    union {
        const uint8_t *near_at;
        const uint32_t *starts; /* for an action: the offset of each entry in `body` */
    };
    struct gs_path path; /* The path in the source. Its names are stored after this struct. */
};

/* How far a loop has come. */
struct walk {
    struct seen *seen;
    uint32_t index;
    const uint8_t *at;
};

/* A loop of an action. */
struct batched_walk {
    struct walk walk;
    struct gs_slice batch; /* the rest of what the source's `values` has yielded */
    bool is_visible;       /* the script receives the keys as they are stored, and none was a number yet */
};

static struct gs_reader reader_at(const struct seen *seen, const uint8_t *at) {
    struct gs_reader reader;
    gs_reader_init(&reader, at, (size_t)(seen->body.bytes + seen->body.length - at));
    return reader;
}

static void check_callback(lua_State *lua, int error) {
    if (error == GS_ETOOBIG && gs_room_of(lua)->is_action) {
        gs_room_fail(lua, "the value is too large to read at once: read single members, or use ctx.entries");
    }
    if (error != 0) {
        gs_room_of(lua)->error = error;
        gs_room_fail(lua, "the state could not be read");
    }
    gs_room_spend_host_steps(lua);
}

/* An action pays for a collection before it is read, because the reading cannot be interrupted. */
static void prepay(lua_State *lua, const struct gs_script_source *source, const struct gs_path *path) {
    uint32_t entries = 0;
    if (gs_room_of(lua)->is_action && source->count != NULL && path->depth > 0) {
        check_callback(lua, source->count(source->context, path, &entries));
        check_callback(lua, entries > GS_SCRIPT_STEPS_MAX / ENTRY_STEPS ? GS_ETOOBIG : 0);
        gs_room_spend(lua, (size_t)entries * ENTRY_STEPS);
    }
}

static struct seen *push_seen(lua_State *lua, size_t extra) {
    struct seen *seen = lua_newuserdatauv(lua, sizeof *seen + extra, 1); /* the value: see remember */
    memset(seen, 0, sizeof *seen);
    luaL_setmetatable(lua, METATABLE);
    return seen;
}

/* `value` is a canonical array, or a map. */
static void set_body(struct seen *seen, struct gs_slice value) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    seen->is_list = gs_peek_kind(&reader) == GS_KIND_ARRAY;
    seen->count = seen->is_list ? gs_read_array(&reader, UINT32_MAX) : gs_read_map(&reader, UINT32_MAX);
    seen->body = gs_slice_make(reader.at, (size_t)(reader.end - reader.at));
    seen->near_at = seen->body.bytes;
}

/* bin has no place in JSON: as there, it is base64. */
static void push_bytes(lua_State *lua, struct gs_slice bytes) {
    luaL_Buffer text;
    size_t size = sodium_base64_ENCODED_LEN(bytes.length, sodium_base64_VARIANT_ORIGINAL);
    char *room = luaL_buffinitsize(lua, &text, size);
    (void)sodium_bin2base64(room, size, bytes.bytes, bytes.length, sodium_base64_VARIANT_ORIGINAL);
    luaL_pushresultsize(&text, size - 1);
}

/* Most values of a game are integers from 0 to 127, which MessagePack stores as one byte. */
static bool is_small_number(struct gs_slice value) {
    return value.length > 0 && value.bytes[0] <= INT8_MAX;
}

static void push_value(lua_State *lua, struct gs_slice value) {
    struct gs_reader reader;
    struct gs_slice text;
    if (is_small_number(value)) {
        lua_pushinteger(lua, value.bytes[0]);
        return;
    }
    gs_reader_init(&reader, value.bytes, value.length);
    switch (gs_value_kind(value)) {
    case GS_KIND_BOOL:
        lua_pushboolean(lua, gs_read_bool(&reader));
        return;
    case GS_KIND_INT:
        lua_pushinteger(lua, gs_read_int(&reader));
        return;
    case GS_KIND_DOUBLE:
        lua_pushnumber(lua, gs_read_double(&reader));
        return;
    case GS_KIND_STR:
        text = gs_read_str(&reader, SIZE_MAX);
        lua_pushlstring(lua, (const char *)text.bytes, text.length);
        return;
    case GS_KIND_BIN:
        push_bytes(lua, gs_read_bin(&reader, SIZE_MAX));
        return;
    case GS_KIND_ARRAY:
    case GS_KIND_MAP:
        set_body(push_seen(lua, 0), value);
        return;
    case GS_KIND_NIL:
        lua_pushnil(lua);
        return;
    }
}

static struct seen *push_at(lua_State *lua, const struct gs_path *path) {
    struct seen *seen = push_seen(lua, path->depth * sizeof *path->names);
    struct gs_slice *names = (struct gs_slice *)(seen + 1);
    if (path->depth > 0) {
        memcpy(names, path->names, path->depth * sizeof *names);
    }
    seen->path = (struct gs_path){.depth = path->depth, .names = names};
    return seen;
}

/* What a source has under `name` in the map at `path`. If it `peeks`, a list may stay unread. */
static struct gs_script_found find(lua_State *lua, const struct gs_script_source *source, const struct gs_path *path,
                                   struct gs_slice name, bool peeks, struct gs_slice *ret_names) {
    struct gs_script_found found = {.kind = GS_SCRIPT_ABSENT};
    if (path->depth < GS_PATH_DEPTH_MAX) {
        if (path->depth > 0 && ret_names != path->names) {
            memcpy(ret_names, path->names, path->depth * sizeof *ret_names);
        }
        ret_names[path->depth] = name;
        gs_room_spend(lua, LOOKUP_STEPS);
        const struct gs_path member = {path->depth + 1, ret_names};
        if (!peeks) {
            prepay(lua, source, &member);
        }
        check_callback(lua, (peeks ? source->peek : source->find)(source->context, &member, &found));
        gs_room_spend(lua, found.value.length / BYTES_A_STEP);
    }
    return found;
}

/* `name` must outlive the run, or be a text of the script: nothing that a run makes is freed before its end. */
static void push_member(lua_State *lua, const struct seen *seen, struct gs_slice name) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    struct gs_script_found found = find(lua, seen->source, &seen->path, name, seen->source->peek != NULL, names);
    if (found.kind == GS_SCRIPT_VALUE) {
        push_value(lua, found.value);
    } else if (found.kind == GS_SCRIPT_MAP) {
        push_at(lua, &(struct gs_path){seen->path.depth + 1, names})->source = seen->source;
    } else if (found.kind == GS_SCRIPT_LIST) {
        struct seen *list = push_at(lua, &(struct gs_path){seen->path.depth + 1, names});
        list->unread = seen->source;
        list->is_list = true;
        list->is_set = found.is_set;
    } else {
        lua_pushnil(lua);
    }
}

/* Asks a source for the value of a list, once. */
static void read_list(lua_State *lua, struct seen *seen) {
    if (seen->unread != NULL) {
        struct gs_script_found found = {.kind = GS_SCRIPT_ABSENT};
        prepay(lua, seen->unread, &seen->path);
        check_callback(lua, seen->unread->find(seen->unread->context, &seen->path, &found));
        gs_room_spend(lua, found.value.length / BYTES_A_STEP);
        set_body(seen, found.value);
        seen->unread = NULL;
    }
}

/* Asks a source for the names of a map or the value of a list, once. */
static void count(lua_State *lua, struct seen *seen) {
    read_list(lua, seen);
    if (seen->source != NULL && !seen->is_counted) {
        struct gs_slice names = {0};
        gs_room_spend(lua, seen->is_measured ? 0 : LOOKUP_STEPS);
        prepay(lua, seen->source, &seen->path);
        check_callback(lua, seen->source->names(seen->source->context, &seen->path, &names));
        gs_room_spend(lua, names.length / BYTES_A_STEP);
        set_body(seen, names);
        seen->is_list = false;
        seen->is_counted = true;
    }
}

static void push_element(lua_State *lua, struct seen *seen, uint32_t index) {
    if (index < seen->near) {
        seen->near = 0;
        seen->near_at = seen->body.bytes;
    }
    struct gs_reader reader = reader_at(seen, seen->near_at);
    for (; seen->near < index; seen->near++) {
        (void)gs_skip_value(&reader);
    }
    gs_room_spend(lua, LOOKUP_STEPS + (size_t)(reader.at - seen->near_at) / BYTES_A_STEP);
    seen->near_at = reader.at;
    push_value(lua, gs_skip_value(&reader));
}

static void push_named(lua_State *lua, const struct seen *seen, struct gs_slice name) {
    struct gs_reader reader = reader_at(seen, seen->body.bytes);
    for (uint32_t i = 0; i < seen->count; i++) {
        int order = gs_slice_compare(gs_read_str(&reader, SIZE_MAX), name);
        struct gs_slice value = gs_skip_value(&reader);
        if (order >= 0) { /* names are sorted */
            gs_room_spend(lua, LOOKUP_STEPS + (size_t)(value.bytes - seen->body.bytes) / BYTES_A_STEP);
            push_value(lua, order == 0 ? value : (struct gs_slice){0});
            return;
        }
    }
    gs_room_spend(lua, LOOKUP_STEPS + seen->body.length / BYTES_A_STEP);
    lua_pushnil(lua);
}

/* Pushes the cached proxy for the name at stack index 2, so that `after.items[i]` in a loop reads the list once. */
static bool recall(lua_State *lua) {
    if (lua_getiuservalue(lua, 1, 1) == LUA_TTABLE) {
        lua_pushvalue(lua, 2);
        if (lua_rawget(lua, -2) != LUA_TNIL) {
            lua_replace(lua, -2);
            return true;
        }
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    return false;
}

const struct gs_place *gs_script_proxy_place(lua_State *lua, int index) {
    const struct seen *seen = lua_touserdata(lua, index);
    return seen->place != 0 ? (const void *)(gs_room_of(lua)->block + seen->place) : NULL;
}

bool gs_script_proxy_is_state(lua_State *lua, int index) {
    const struct seen *seen = lua_touserdata(lua, index);
    while (seen->parent != 0) {
        seen = (const void *)(gs_room_of(lua)->block + seen->parent);
    }
    return seen->source != NULL && seen->path.depth == 0;
}

void gs_script_proxy_place_state(lua_State *lua, const struct gs_place *place) {
    struct seen *seen = lua_type(lua, -1) == LUA_TUSERDATA ? lua_touserdata(lua, -1) : NULL;
    if (place != NULL && seen != NULL && !seen->is_list) {
        seen->place = (uint32_t)((const uint8_t *)place - gs_room_of(lua)->block);
    }
}

static void store(lua_State *lua) {
    const struct gs_place *place = gs_script_proxy_place(lua, 1);
    struct seen *entry = gs_room_of(lua)->is_action ? lua_touserdata(lua, -1) : NULL;
    if (entry != NULL) {
        entry->parent = (uint32_t)((const uint8_t *)lua_touserdata(lua, 1) - gs_room_of(lua)->block);
    }
    if (place != NULL && lua_type(lua, -1) == LUA_TUSERDATA) {
        gs_script_proxy_place_state(lua, gs_place_enter(lua, place, gs_keys_name(lua, 2)));
    }
    if (lua_getiuservalue(lua, 1, 1) != LUA_TTABLE) {
        lua_pop(lua, 1);
        lua_newtable(lua);
        lua_pushvalue(lua, -1);
        (void)lua_setiuservalue(lua, 1, 1);
    }
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
}

static void remember(lua_State *lua) {
    if (lua_type(lua, -1) == LUA_TUSERDATA) {
        store(lua);
    }
}

static int seen_index(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    if (lua_type(lua, 2) == LUA_TSTRING && !seen->is_list) {
        size_t length = 0;
        if (recall(lua)) {
            return 1;
        }
        const char *text = lua_tolstring(lua, 2, &length);
        struct gs_slice name = gs_slice_make(text, length);
        if (seen->source != NULL) {
            push_member(lua, seen, name);
        } else {
            push_named(lua, seen, name);
        }
        remember(lua);
        return 1;
    }
    int is_integer = 0;
    lua_Integer index = lua_type(lua, 2) == LUA_TNUMBER ? lua_tointegerx(lua, 2, &is_integer) : 0;
    if (is_integer != 0) {
        read_list(lua, seen);
    }
    if (seen->is_list && is_integer != 0 && index >= 1 && index <= (lua_Integer)seen->count) {
        push_element(lua, seen, (uint32_t)(index - 1));
    } else {
        lua_pushnil(lua);
    }
    return 1;
}

static int seen_length(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    const struct gs_script_source *source = seen->is_counted ? NULL : seen->is_list ? seen->unread : seen->source;
    if (source == NULL || source->count == NULL || seen->path.depth == 0) {
        count(lua, seen);
    } else if (!seen->is_measured) {
        gs_room_spend(lua, seen->is_list ? 0 : LOOKUP_STEPS);
        check_callback(lua, source->count(source->context, &seen->path, &seen->count));
        seen->is_measured = true;
    }
    lua_pushinteger(lua, (lua_Integer)seen->count);
    return 1;
}

static int seen_change(lua_State *lua) {
    if (gs_room_of(lua)->is_action) {
        gs_room_fail(lua, "states and arguments are read-only: use ctx.change, or make a copy with table.copy");
    }
    return gs_room_fail(lua, "a check cannot change the state or the event");
}

/* Two maps of sources, which may be the state before and after: the same names, and the same under each. */
static bool same_maps(lua_State *lua, struct seen *a, struct seen *b) {
    count(lua, a);
    count(lua, b);
    if (gs_slice_compare(a->body, b->body) != 0) {
        return false;
    }
    struct gs_reader reader = reader_at(a, a->body.bytes);
    for (uint32_t i = 0; i < a->count; i++) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice names[2][GS_PATH_DEPTH_MAX];
        struct gs_script_found left = find(lua, a->source, &a->path, name, false, names[0]);
        struct gs_script_found right = find(lua, b->source, &b->path, name, false, names[1]);
        if (left.kind != right.kind) {
            return false;
        }
        if (left.kind == GS_SCRIPT_VALUE) {
            gs_room_spend(lua, left.value.length / BYTES_A_STEP);
            if (gs_slice_compare(left.value, right.value) != 0) {
                return false;
            }
        } else if (left.kind == GS_SCRIPT_MAP) {
            struct seen below[2] = {
                {.source = a->source, .path = {a->path.depth + 1, names[0]}},
                {.source = b->source, .path = {b->path.depth + 1, names[1]}},
            };
            if (!same_maps(lua, &below[0], &below[1])) {
                return false;
            }
        }
    }
    return true;
}

static int seen_equal(lua_State *lua) {
    struct seen *a = lua_touserdata(lua, 1);
    struct seen *b = lua_touserdata(lua, 2);
    bool same = false;
    if (a->source != NULL && b->source != NULL) {
        same = same_maps(lua, a, b);
    } else if (a->source == NULL && b->source == NULL) {
        read_list(lua, a);
        read_list(lua, b);
        gs_room_spend(lua, a->body.length / BYTES_A_STEP);
        same = a->is_list == b->is_list && a->count == b->count && gs_slice_compare(a->body, b->body) == 0;
    }
    lua_pushboolean(lua, same);
    return 1;
}

void gs_script_proxy_open(lua_State *lua) {
    static const luaL_Reg methods[] = {
        {"__index", seen_index},
        {"__newindex", seen_change},
        {"__len", seen_length},
        {"__eq", seen_equal},
        {NULL, NULL},
    };
    luaL_newmetatable(lua, METATABLE);
    luaL_setfuncs(lua, methods, 0);
    lua_pop(lua, 1);
}

void gs_script_proxy_push(lua_State *lua, const struct gs_script_source *source) {
    if (source == NULL) {
        lua_pushnil(lua);
    } else if (!gs_room_of(lua)->is_action) {
        push_at(lua, &(struct gs_path){0})->source = source;
    } else if (lua_rawgetp(lua, LUA_REGISTRYINDEX, source) == LUA_TNIL) {
        lua_pop(lua, 1);
        push_at(lua, &(struct gs_path){0})->source = source;
        lua_pushvalue(lua, -1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, source);
    }
}

void gs_script_proxy_push_rows(lua_State *lua, const struct gs_script_source *source) {
    struct seen *seen = push_at(lua, &(struct gs_path){1, &(struct gs_slice){0}});
    seen->is_list = source->element != NULL;
    seen->is_measured = true;
    *(seen->is_list ? &seen->unread : &seen->source) = source;
    check_callback(lua, source->count(source->context, &seen->path, &seen->count));
}

void gs_script_proxy_push_value(lua_State *lua, struct gs_slice value) {
    push_value(lua, value);
}

/* Returns the value of the walk's current member of a source's map, or an empty slice if it must be looked up. */
static struct gs_slice take_from_batch(lua_State *lua, struct batched_walk *loop, struct gs_slice name) {
    const struct seen *seen = loop->walk.seen;
    if (seen->source->values == NULL) {
        return (struct gs_slice){0};
    }
    if (loop->batch.length == 0) {
        const uint32_t wanted = loop->walk.index + BATCH_MIN;
        check_callback(lua, seen->source->values(seen->source->context, &seen->path, name,
                                                 wanted < BATCH_MAX ? wanted : BATCH_MAX, &loop->batch));
    }
    uint16_t length = 0;
    memcpy(&length, loop->batch.bytes, sizeof length);
    const struct gs_slice value = {.bytes = loop->batch.bytes + sizeof length, .length = length};
    loop->batch =
        (struct gs_slice){.bytes = value.bytes + length, .length = loop->batch.length - sizeof length - length};
    gs_room_spend(lua, value.length > 0 ? LOOKUP_STEPS + value.length / BATCH_BYTES_A_STEP : 0);
    return value;
}

static void write_seen(lua_State *lua, struct seen *seen, struct gs_buffer *out) {
    count(lua, seen);
    (seen->is_list ? gs_write_array : gs_write_map)(out, seen->count);
    if (seen->source == NULL) {
        gs_room_spend(lua, seen->body.length / BYTES_A_STEP);
        gs_buffer_append(out, seen->body.bytes, seen->body.length);
        return;
    }
    struct gs_reader reader = reader_at(seen, seen->body.bytes);
    for (struct batched_walk loop = {.walk.seen = seen}; loop.walk.index < seen->count; loop.walk.index++) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        struct gs_script_found found = {.kind = GS_SCRIPT_VALUE, .value = take_from_batch(lua, &loop, name)};
        if (found.value.length == 0) {
            found = find(lua, seen->source, &seen->path, name, seen->source->peek != NULL, names);
        }
        const struct gs_path path = {seen->path.depth + 1, names};
        gs_write_str(out, name.bytes, name.length);
        if (found.kind == GS_SCRIPT_VALUE) {
            gs_buffer_append(out, found.value.bytes, found.value.length);
        } else if (found.kind == GS_SCRIPT_MAP) {
            write_seen(lua, &(struct seen){.source = seen->source, .path = path}, out);
        } else if (found.kind == GS_SCRIPT_LIST) {
            write_seen(lua, &(struct seen){.unread = seen->source, .path = path}, out);
        } else {
            gs_write_nil(out);
        }
    }
}

void gs_script_proxy_write(lua_State *lua, int index, struct gs_buffer *out) {
    write_seen(lua, lua_touserdata(lua, index), out);
}

static int walk_on(lua_State *lua) {
    struct walk *walk = lua_touserdata(lua, lua_upvalueindex(2));
    struct seen *seen = walk->seen;
    if (walk->index == seen->count) {
        lua_pushnil(lua);
        return 1;
    }
    walk->index++;
    struct gs_reader reader = reader_at(seen, walk->at);
    if (seen->is_list) {
        lua_pushinteger(lua, (lua_Integer)walk->index);
    } else {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        lua_pushlstring(lua, (const char *)name.bytes, name.length);
        if (seen->source != NULL) {
            walk->at = reader.at;
            push_member(lua, seen, name);
            return 2;
        }
    }
    struct gs_slice value = gs_skip_value(&reader);
    gs_room_spend(lua, LOOKUP_STEPS + value.length / BYTES_A_STEP);
    walk->at = reader.at;
    push_value(lua, value);
    return 2;
}

/* The functions from here to gs_script_proxy_open_for_actions serve actions only. */

/* These read the name or the value at `*at` in a body, which is known to be valid, and advance `*at`. */
static struct gs_slice take_name(const struct seen *seen, const uint8_t **at) {
    struct gs_slice name = {.bytes = *at + 1, .length = (size_t)(**at - MSGPACK_FIXSTR)};
    if (name.length > MSGPACK_FIXSTR_MAX) {
        struct gs_reader reader = reader_at(seen, *at);
        name = gs_read_str(&reader, SIZE_MAX);
    }
    *at = name.bytes + name.length;
    return name;
}

static struct gs_slice take_value(const struct seen *seen, const uint8_t **at) {
    const uint8_t *start = *at;
    const uint8_t *next = start;
    for (size_t left = 1; left > 0; left--) {
        const uint8_t head = *next;
        if (head > MSGPACK_FIXSTR + MSGPACK_FIXSTR_MAX) {
            struct gs_reader reader = reader_at(seen, next);
            reader.nodes_left = UINT32_MAX;
            next += gs_skip_value(&reader).length;
        } else if (head >= MSGPACK_FIXSTR) {
            next += 1 + head - MSGPACK_FIXSTR;
        } else {
            left += head < MSGPACK_FIXMAP ? 0 : (head & 0x0FU) * (head < MSGPACK_FIXARRAY ? 2U : 1U);
            next++;
        }
    }
    *at = next;
    return (struct gs_slice){.bytes = start, .length = (size_t)(next - start)};
}

/* Pushes `value`, which the proxy at stack index 1 has under the key at index 2. A list or a map always yields the same
 * proxy, so that it can be the key of a table. */
static void push_entry(lua_State *lua, struct gs_slice value) {
    const enum gs_kind kind = is_small_number(value) ? GS_KIND_INT : gs_value_kind(value);
    if (kind != GS_KIND_ARRAY && kind != GS_KIND_MAP) {
        push_value(lua, value);
    } else if (!recall(lua)) {
        push_value(lua, value);
        store(lua);
    }
}

/* Returns the start of an element or a name. The first call passes over the body, whose bytes have been charged for. */
static const uint8_t *seek(lua_State *lua, struct seen *seen, uint32_t index) {
    if (!seen->is_indexed) {
        uint32_t *starts = lua_newuserdatauv(lua, seen->count * sizeof *starts, 0);
        const uint8_t *at = seen->body.bytes;
        lua_pop(lua, 1);
        for (uint32_t i = 0; i < seen->count; i++) {
            starts[i] = (uint32_t)(at - seen->body.bytes);
            if (!seen->is_list) {
                (void)take_name(seen, &at);
            }
            if (seen->source == NULL) {
                (void)take_value(seen, &at);
            }
        }
        seen->starts = starts;
        seen->is_indexed = true;
    }
    return seen->body.bytes + seen->starts[index];
}

/* Returns the position of a map's member, and sets `*at` to the end of its name. If it is absent, returns `count`. */
static uint32_t search(lua_State *lua, struct seen *seen, struct gs_slice name, const uint8_t **at) {
    for (uint32_t low = 0, high = seen->count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        *at = seek(lua, seen, middle);
        const int order = gs_slice_compare(take_name(seen, at), name);
        if (order == 0) {
            return middle;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return seen->count;
}

/* True for a list whose length is known, and whose elements are read one by one. */
static bool has_elements(const struct seen *seen) {
    return seen->unread != NULL && seen->unread->element != NULL;
}

static int index_list(lua_State *lua, struct seen *list) {
    gs_keys_check_position(lua, 2, list->is_set);
    const lua_Integer position = lua_type(lua, 2) == LUA_TNUMBER ? lua_tointeger(lua, 2) : 0;
    if (position >= 1 && !has_elements(list)) {
        read_list(lua, list);
    }
    if (position < 1 || position > (lua_Integer)list->count) {
        return 0;
    }
    gs_room_spend(lua, LOOKUP_STEPS);
    if (recall(lua)) {
        return 1;
    }
    struct gs_slice value = {0};
    if (has_elements(list)) {
        check_callback(lua, list->unread->element(list->unread->context, (uint32_t)(position - 1), &value));
        gs_room_spend(lua, value.length / BYTES_A_STEP);
    } else {
        const uint8_t *at = seek(lua, list, (uint32_t)(position - 1));
        value = take_value(list, &at);
    }
    push_entry(lua, value);
    return 1;
}

static int action_index(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    if (seen->is_list) {
        return index_list(lua, seen);
    }
    const struct gs_slice name = gs_keys_name(lua, 2);
    if (name.bytes == NULL || recall(lua)) {
        return name.bytes != NULL;
    }
    if (seen->source != NULL) {
        push_member(lua, seen, name);
    } else {
        const uint8_t *at = NULL;
        gs_room_spend(lua, LOOKUP_STEPS);
        push_value(lua, search(lua, seen, name, &at) < seen->count ? take_value(seen, &at) : (struct gs_slice){0});
    }
    remember(lua);
    return 1;
}

/* Does not load the member, because a long string would count against the limits of the run. */
static int probe_member(lua_State *lua, int index, lua_Integer key) {
    struct seen *seen = lua_touserdata(lua, index);
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    lua_pushinteger(lua, key);
    const struct gs_slice name = gs_keys_name(lua, lua_gettop(lua));
    const bool has =
        seen->source == NULL
            ? search(lua, seen, name, &(const uint8_t *){NULL}) < seen->count
            : find(lua, seen->source, &seen->path, name, seen->source->peek != NULL, names).kind != GS_SCRIPT_ABSENT;
    return has ? LUA_TSTRING : LUA_TNIL;
}

static int action_length(lua_State *lua) {
    const struct seen *seen = lua_touserdata(lua, 1);
    if (seen->is_list) {
        return seen_length(lua);
    }
    if (!gs_keys_push_border(lua)) {
        (void)seen_length(lua);
        gs_mistakes_check_length(lua, probe_member);
    }
    return 1;
}

/* A small map is a value or has a source, depending on how the action has reached it. */
static int equal_contents(lua_State *lua) {
    struct seen *a = lua_touserdata(lua, 1);
    struct seen *b = lua_touserdata(lua, 2);
    if (a->is_list || b->is_list || (a->source == NULL) == (b->source == NULL)) {
        return seen_equal(lua);
    }
    struct gs_buffer *both = &gs_room_of(lua)->encoded;
    count(lua, a);
    count(lua, b);
    bool same = a->count == b->count;
    if (same) {
        both->length = 0;
        both->failed = 0;
        write_seen(lua, a, both);
        const size_t half = both->length;
        write_seen(lua, b, both);
        check_callback(lua, both->failed);
        same = both->length == 2 * half && memcmp(both->bytes, both->bytes + half, half) == 0;
    }
    lua_pushboolean(lua, same);
    return 1;
}

/* True for two entries of a collection, and for the states of two aggregates. A script may mean to tell them apart. */
static bool are_siblings(lua_State *lua, const struct seen *a, const struct seen *b) {
    if (a->parent != 0) {
        return a->parent == b->parent && ((const struct seen *)(gs_room_of(lua)->block + a->parent))->parent != 0;
    }
    return a->source != NULL && b->source != NULL && a->path.depth + b->path.depth == 0 &&
           a->source->context != b->source->context;
}

/* Lua calls this only for two different proxies. */
static int action_equal(lua_State *lua) {
    (void)equal_contents(lua);
    if (lua_toboolean(lua, -1) && are_siblings(lua, lua_touserdata(lua, 1), lua_touserdata(lua, 2))) {
        gs_script_warn(lua, "two different entries or states are equal here, because == compares read-only tables by "
                            "content: to tell them apart, compare their positions, keys or ids");
    }
    return 1;
}

static int action_walk_on(lua_State *lua) {
    struct batched_walk *loop = lua_touserdata(lua, lua_upvalueindex(2));
    struct walk *walk = &loop->walk;
    const struct seen *seen = walk->seen;
    if (walk->index == seen->count) {
        lua_pushnil(lua);
        return 1;
    }
    lua_settop(lua, 0);
    lua_pushvalue(lua, lua_upvalueindex(1));
    const struct gs_slice name = seen->is_list ? (struct gs_slice){0} : take_name(seen, &walk->at);
    if (seen->is_list) {
        lua_pushinteger(lua, (lua_Integer)walk->index + 1);
    } else {
        lua_pushlstring(lua, (const char *)name.bytes, name.length);
        if (name.length > 0 && name.bytes[0] <= '9' && loop->is_visible && gs_key_read_integer(name, &(int64_t){0})) {
            loop->is_visible = false;
            gs_keys_check_digits(lua, name);
        }
    }
    if (seen->source == NULL) {
        const struct gs_slice value = take_value(seen, &walk->at);
        gs_room_spend(lua, LOOKUP_STEPS + value.length / BYTES_A_STEP);
        push_entry(lua, value);
    } else {
        const struct gs_slice value = take_from_batch(lua, loop, name);
        if (!recall(lua)) {
            if (value.length > 0) {
                push_value(lua, value);
            } else {
                push_member(lua, seen, name);
            }
            store(lua); /* also a scalar, because looking it up in the loop's body would unpack it */
        }
    }
    walk->index++;
    return 2;
}

static int action_pairs(lua_State *lua, struct seen *seen, bool is_visible) {
    if (seen->source != NULL && lua_getiuservalue(lua, 1, 1) == LUA_TNIL) {
        lua_createtable(lua, 0, seen->count < RESERVED_MAX ? (int)seen->count : RESERVED_MAX);
        (void)lua_setiuservalue(lua, 1, 1);
    }
    lua_settop(lua, 1);
    struct batched_walk *loop = lua_newuserdatauv(lua, sizeof *loop, 0);
    *loop = (struct batched_walk){.walk = {.seen = seen, .at = seen->body.bytes}, .is_visible = is_visible};
    lua_pushcclosure(lua, action_walk_on, 2);
    return 1;
}

static int pairs_as_stored(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    count(lua, seen);
    return action_pairs(lua, seen, false);
}

/* Replaces the proxy on top of the stack with a table of its members, under the keys that a script sees. */
static void unfold(lua_State *lua) {
    const int proxy = lua_gettop(lua);
    const struct gs_place *place = gs_script_proxy_place(lua, proxy);
    lua_newtable(lua);
    lua_pushcfunction(lua, pairs_as_stored);
    lua_pushvalue(lua, proxy);
    lua_call(lua, 1, 1);
    for (;; lua_settop(lua, proxy + 2)) {
        lua_pushvalue(lua, proxy + 2);
        lua_call(lua, 0, 2);
        if (lua_isnil(lua, proxy + 3)) {
            break;
        }
        if (lua_type(lua, proxy + 3) == LUA_TSTRING) {
            gs_place_push_key(lua, place, gs_keys_name(lua, proxy + 3));
            lua_replace(lua, proxy + 3);
        }
        lua_rawset(lua, proxy + 1);
    }
    lua_copy(lua, proxy + 1, proxy);
    lua_settop(lua, proxy);
}

/* Returns a name of the map that is an integer, or an empty slice. The sorted names have the digits near the start. */
static struct gs_slice find_digits(lua_State *lua, struct seen *seen) {
    count(lua, seen);
    const uint8_t *at = seen->body.bytes;
    for (uint32_t i = 0; i < seen->count; i++) {
        const struct gs_slice name = take_name(seen, &at);
        int64_t integer = 0;
        if (gs_key_read_integer(name, &integer)) {
            return name;
        }
        if (name.length > 0 && name.bytes[0] > '9') {
            break;
        }
        if (seen->source == NULL) {
            (void)take_value(seen, &at);
        }
    }
    return (struct gs_slice){0};
}

/* A map with integer keys is stored in the order of their digits, but is iterated by value. If the proxy at stack
 * index 1 is one, this replaces it with a table of its members, which is made once, and returns true. */
static bool unfold_numbered(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    if (seen->is_list || !gs_place_has_integer_keys(lua, gs_script_proxy_place(lua, 1))) {
        return false;
    }
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, seen) == LUA_TNIL) {
        lua_pushboolean(lua, false);
        if (find_digits(lua, seen).length > 0) {
            lua_copy(lua, 1, -1);
            unfold(lua);
        }
        lua_pushvalue(lua, -1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, seen);
    }
    if (!lua_istable(lua, -1)) {
        return false;
    }
    lua_replace(lua, 1);
    return true;
}

void gs_script_proxy_place_page(lua_State *lua, const struct gs_place *place) {
    if ((place == NULL && !gs_place_has_integer_keys(lua, NULL)) || lua_type(lua, -1) != LUA_TUSERDATA) {
        return;
    }
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    unfold(lua);
    const int page = lua_gettop(lua);
    const int entries = page + 1;
    const int entry = page + 2;
    if (lua_getfield(lua, page, "entries") == LUA_TUSERDATA) {
        unfold(lua);
        for (lua_Integer i = 1; lua_rawgeti(lua, entries, i) == LUA_TUSERDATA; i++) {
            unfold(lua);
            if (lua_getfield(lua, entry, "key") == LUA_TSTRING) {
                const struct gs_slice name = gs_keys_name(lua, entry + 1);
                gs_place_push_key(lua, place, name);
                lua_setfield(lua, entry, "key");
                (void)lua_getfield(lua, entry, "value");
                gs_script_proxy_place_state(lua, gs_place_enter(lua, place, name));
            }
            lua_settop(lua, entry);
            lua_rawseti(lua, entries, i);
        }
        lua_settop(lua, entries);
        gs_keys_mark(lua, entries, GS_MARK_LIST);
        lua_setfield(lua, page, "entries");
    }
    lua_settop(lua, page);
}

/* Iterates over the members 1, 2, … of a map. The upvalues are the map and the last key. */
static int number_on(lua_State *lua) {
    const lua_Integer key = lua_tointeger(lua, lua_upvalueindex(2)) + 1;
    lua_pushinteger(lua, key);
    if (lua_geti(lua, lua_upvalueindex(1), key) == LUA_TNIL) {
        gs_mistakes_check_ipairs(lua, lua_upvalueindex(1), key - 1, seen_length);
        return 1;
    }
    lua_copy(lua, -2, lua_upvalueindex(2));
    return 2;
}

/* Implements next for an unfolded map. A table that is made once maps each key to the next, and `true` to the first. */
static int next_numbered(lua_State *lua) {
    enum { MAP = 1, KEY = 2, SUCCESSORS = 3, LOOP = 4 };
    const void *map = lua_topointer(lua, MAP);
    lua_settop(lua, KEY);
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, map) == LUA_TNIL) {
        lua_newtable(lua);
        lua_replace(lua, SUCCESSORS);
        lua_pushcfunction(lua, gs_tables_pairs);
        lua_pushvalue(lua, MAP);
        lua_call(lua, 1, 1);
        for (lua_pushboolean(lua, true); !lua_isnil(lua, -1);) {
            lua_pushvalue(lua, LOOP);
            lua_call(lua, 0, 1);
            lua_insert(lua, -2);
            lua_pushvalue(lua, -2);
            lua_rawset(lua, SUCCESSORS);
        }
        lua_pushvalue(lua, SUCCESSORS);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, map);
    }
    gs_room_spend(lua, LOOKUP_STEPS);
    if (lua_isnil(lua, KEY)) {
        lua_pushboolean(lua, true);
    } else {
        const struct gs_slice name = gs_keys_name(lua, KEY);
        gs_place_push_key(lua, &(struct gs_place){.has_integer_keys = true}, name);
    }
    if (lua_rawget(lua, SUCCESSORS) == LUA_TNIL) {
        return 1;
    }
    lua_pushvalue(lua, -1);
    (void)lua_rawget(lua, MAP);
    return 2;
}

static int action_next(lua_State *lua) {
    lua_settop(lua, 2);
    if (unfold_numbered(lua)) {
        return next_numbered(lua);
    }
    struct seen *seen = lua_touserdata(lua, 1);
    const uint8_t *at = NULL;
    lua_Integer passed = 0;
    if (!has_elements(seen)) {
        count(lua, seen);
    }
    lua_settop(lua, 2);
    if (!lua_isnil(lua, 2)) {
        const struct gs_slice name = seen->is_list ? (struct gs_slice){0} : gs_keys_name(lua, 2);
        passed = name.bytes != NULL ? search(lua, seen, name, &at) + 1 : seen->is_list ? lua_tointeger(lua, 2) : 0;
        if (passed < 1 || passed > (lua_Integer)seen->count) {
            gs_room_fail(lua, "invalid key to 'next'");
        }
        gs_keys_check_digits(lua, name);
    }
    if (passed == (lua_Integer)seen->count) {
        lua_pushnil(lua);
        return 1;
    }
    if (seen->is_list) {
        lua_pushinteger(lua, passed + 1);
    } else {
        at = seek(lua, seen, (uint32_t)passed);
        const struct gs_slice name = take_name(seen, &at);
        lua_pushlstring(lua, (const char *)name.bytes, name.length);
    }
    lua_pushvalue(lua, -1);
    (void)lua_gettable(lua, 1);
    return 2;
}

void gs_script_proxy_open_for_actions(lua_State *lua) {
    static const luaL_Reg methods[] = {
        {"__index", action_index}, {"__len", action_length}, {"__eq", action_equal}, {NULL, NULL}};
    luaL_getmetatable(lua, METATABLE);
    luaL_setfuncs(lua, methods, 0);
    lua_pop(lua, 1);
}

static int push_numbering(lua_State *lua) {
    lua_settop(lua, 1);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, number_on, 2);
    return 1;
}

int gs_script_proxy_pairs(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    if (has_elements(seen)) {
        return push_numbering(lua);
    }
    if (unfold_numbered(lua)) {
        return gs_tables_pairs(lua);
    }
    count(lua, seen);
    if (gs_room_of(lua)->is_action) {
        return action_pairs(lua, seen, true);
    }
    lua_pushvalue(lua, 1); /* kept with the iterator */
    struct walk *walk = lua_newuserdatauv(lua, sizeof *walk, 0);
    *walk = (struct walk){.seen = seen, .at = seen->body.bytes};
    lua_pushcclosure(lua, walk_on, 2);
    return 1;
}

int gs_script_proxy_ipairs(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    if (seen->is_list) {
        return gs_script_proxy_pairs(lua);
    }
    if (gs_room_of(lua)->is_action) {
        return push_numbering(lua);
    }
    struct seen *empty = push_seen(lua, 0); /* a map has no elements */
    empty->is_list = true;
    lua_replace(lua, 1);
    return gs_script_proxy_pairs(lua);
}

int gs_script_proxy_next(lua_State *lua) {
    if (gs_room_of(lua)->is_action) {
        return action_next(lua);
    }
    if (!lua_isnoneornil(lua, 2)) {
        gs_room_fail(lua, "next returns only the first member of the state: use pairs to iterate");
    }
    (void)gs_script_proxy_pairs(lua);
    lua_call(lua, 0, 2);
    return 2;
}
