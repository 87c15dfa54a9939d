#include "node/script/places.h"

#include "node/script/context.h"

#include <globalstate/map_keys.h>

#include <string.h>

enum { MEMBER_STEPS = 2 };

unsigned gs_place_describe(lua_State *lua, struct gs_slice type, const struct gs_path *path) {
    const struct gs_script_host *host = gs_room_of(lua)->context->call->host;
    return host->describe_keys != NULL ? host->describe_keys(host->context, type, path) : 0;
}

static const struct gs_place *make_place(lua_State *lua, struct gs_slice type, const struct gs_path *path) {
    const unsigned keys = gs_place_describe(lua, type, path);
    if ((keys & (GS_KEYS_INTEGERS | GS_KEYS_INTEGERS_BELOW)) == 0) {
        return NULL;
    }
    struct gs_place *place = lua_newuserdatauv(lua, sizeof *place + (path->depth * sizeof *place->names), 0);
    lua_pop(lua, 1);
    place->type = type;
    place->has_integer_keys = (keys & GS_KEYS_INTEGERS) != 0;
    place->depth = path->depth;
    for (uint32_t i = 0; i < path->depth; i++) {
        place->names[i] = path->names[i];
    }
    return place;
}

const struct gs_place *gs_place_find(lua_State *lua, struct gs_slice type, struct gs_slice pointer) {
    struct gs_path path = {0};
    const int error = pointer.length > 0 ? gs_path_parse(pointer, gs_room_of(lua)->context->call->arena, &path) : 0;
    if (error == GS_ENOMEM) {
        gs_room_abort(lua, error);
    }
    return error == 0 ? make_place(lua, type, &path) : NULL;
}

const struct gs_place *gs_place_enter(lua_State *lua, const struct gs_place *parent, struct gs_slice name) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    if (parent == NULL || parent->depth >= GS_PATH_DEPTH_MAX) {
        return NULL;
    }
    gs_room_spend(lua, MEMBER_STEPS);
    memcpy(names, parent->names, parent->depth * sizeof *names);
    names[parent->depth] = name;
    return make_place(lua, parent->type, &(struct gs_path){parent->depth + 1, names});
}

bool gs_place_has_integer_keys(lua_State *lua, const struct gs_place *place) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    return (place != NULL && place->has_integer_keys) || (context != NULL && context->call->has_integer_keys);
}

void gs_place_push_key(lua_State *lua, const struct gs_place *place, struct gs_slice name) {
    int64_t integer = 0;
    if (gs_place_has_integer_keys(lua, place) && gs_key_read_integer(name, &integer)) {
        lua_pushinteger(lua, integer);
        struct gs_script_context *context = gs_room_of(lua)->context;
        if (context != NULL) {
            context->has_seen_integer_keys = true;
        }
    } else {
        lua_pushlstring(lua, (const char *)name.bytes, name.length);
    }
}
