#include "node/script/proxy.h"

#include <globalstate/json.h>

#include <lauxlib.h>
#include <sodium.h>
#include <string.h>

/* Errors name a type by its metatable's name. */
#define METATABLE "table"

enum {
    LOOKUP_STEPS = 8,  /* what it takes to call back and to make a value, in instructions of Lua */
    ENTRY_STEPS = 7,   /* to encode one entry of a collection */
    BYTES_A_STEP = 16, /* of a value that is passed over */
};

struct seen {
    const struct gs_script_source *source; /* a map whose members are asked for; NULL: `body` has all */
    const struct gs_script_source *unread; /* of a list at `path` that has no `body` yet; else NULL */
    bool is_list;
    bool is_counted;      /* of a source: `count` and `body` are those of the names */
    bool is_measured;     /* `count` is known, even without a `body` */
    uint32_t count;       /* elements, members or names */
    struct gs_slice body; /* the values behind the head of an array or map */
    uint32_t near;        /* a list is mostly read in order: the element that was read last, and where it is */
    const uint8_t *near_at;
    struct gs_path path; /* The path in the source. Its names are stored after this struct. */
};

/* How far a loop has come. */
struct walk {
    struct seen *seen;
    uint32_t index;
    const uint8_t *at;
};

static void push_value(lua_State *lua, struct gs_slice value);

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

/* An action pays for a collection before it is read, because reading a large one would exceed the time limit. */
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

static void push_value(lua_State *lua, struct gs_slice value) {
    struct gs_reader reader;
    struct gs_slice text;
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
            return true;
        }
        lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
    return false;
}

static void remember(lua_State *lua) {
    if (lua_type(lua, -1) != LUA_TUSERDATA) {
        return;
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
    } else {
        push_at(lua, &(struct gs_path){0})->source = source;
    }
}

void gs_script_proxy_push_value(lua_State *lua, struct gs_slice value) {
    push_value(lua, value);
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
    for (uint32_t i = 0; i < seen->count; i++) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        struct gs_script_found found = find(lua, seen->source, &seen->path, name, seen->source->peek != NULL, names);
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

int gs_script_proxy_pairs(lua_State *lua) {
    struct seen *seen = lua_touserdata(lua, 1);
    count(lua, seen);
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
    struct seen *empty = push_seen(lua, 0); /* a map has no elements */
    empty->is_list = true;
    lua_replace(lua, 1);
    return gs_script_proxy_pairs(lua);
}
