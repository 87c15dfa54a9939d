#include "node/script/room.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum {
    ALIGNMENT = 16,
    COUNT_EVERY = 16, /* The number of instructions between budget checks. */
    /* Comparing or copying a string of any length is one instruction, so this many bytes cost an extra step. */
    TEXT_BYTES_A_STEP = 256,
    REASON_MAX = 240,
};

static size_t aligned(size_t size) {
    return (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

static void *reject(struct gs_scripts *scripts) {
    if (!scripts->full && scripts->lua != NULL) {
        scripts->line = gs_room_line(scripts->lua);
    }
    scripts->full = true;
    return NULL;
}

static void *take(struct gs_scripts *scripts, size_t size) {
    if (scripts->full || size > GS_SCRIPT_MEMORY || aligned(size) > GS_SCRIPT_MEMORY - scripts->used) {
        return reject(scripts);
    }
    uint8_t *bytes = scripts->block + scripts->used;
    scripts->used += aligned(size);
    return bytes;
}

/* Only the newest allocation can grow or be freed in place. The others remain until the sandbox is restored. */
void *gs_room_resize(void *context, void *pointer, size_t old_size, size_t size) {
    struct gs_scripts *scripts = context;
    if (pointer == NULL) {
        /* For a new object, Lua passes its type as the old size. */
        if (old_size == LUA_TSTRING && size > scripts->text_longest) {
            scripts->text_longest = size;
        }
        return size == 0 ? NULL : take(scripts, size);
    }
    size_t start = (size_t)((uint8_t *)pointer - scripts->block);
    if (start + aligned(old_size) == scripts->used && aligned(size) <= GS_SCRIPT_MEMORY - start) {
        scripts->used = start + aligned(size);
        return size == 0 ? NULL : pointer;
    }
    if (size <= old_size) {
        return size == 0 ? NULL : pointer;
    }
    void *bigger = take(scripts, size);
    if (bigger != NULL) {
        memcpy(bigger, pointer, old_size);
    }
    return bigger;
}

int gs_room_save(const struct gs_scripts *scripts, struct gs_room_image *ret_image) {
    uint8_t *bytes = gs_memory_alloc(scripts->memory, scripts->used);
    if (bytes == NULL) {
        return GS_ENOMEM;
    }
    memcpy(bytes, scripts->block, scripts->used);
    *ret_image = (struct gs_room_image){.bytes = bytes, .length = scripts->used};
    return 0;
}

void gs_room_restore(struct gs_scripts *scripts, const struct gs_room_image *image) {
    memcpy(scripts->block, image->bytes, image->length);
    scripts->used = image->length;
    scripts->steps_left = GS_SCRIPT_STEPS_MAX;
    scripts->text_longest = 0;
    scripts->full = false;
    scripts->line = 0;
    scripts->error = 0;
}

void gs_room_free(struct gs_scripts *scripts, struct gs_room_image *image) {
    gs_memory_free(scripts->memory, image->bytes, image->length);
    *image = (struct gs_room_image){0};
}

struct gs_scripts *gs_room_of(lua_State *lua) {
    void *scripts = NULL;
    (void)lua_getallocf(lua, &scripts);
    return scripts;
}

void gs_room_spend(lua_State *lua, size_t steps) {
    struct gs_scripts *scripts = gs_room_of(lua);
    if (steps >= (size_t)scripts->steps_left) {
        scripts->steps_left = 0;
        gs_room_fail(lua, "the limit of %d steps was exceeded", GS_SCRIPT_STEPS_MAX);
    }
    scripts->steps_left -= (int64_t)steps;
}

static void count(lua_State *lua, lua_Debug *frame) {
    (void)frame;
    gs_room_spend(lua, COUNT_EVERY * (1 + gs_room_of(lua)->text_longest / TEXT_BYTES_A_STEP));
}

void gs_room_watch(lua_State *lua) {
    lua_sethook(lua, count, LUA_MASKCOUNT, COUNT_EVERY);
}

int gs_room_fail(lua_State *lua, const char *format, ...) {
    char reason[REASON_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    lua_pushstring(lua, reason);
    lua_error(lua);
    __builtin_unreachable();
}

const char *gs_room_type(lua_State *lua, int index) {
    int type = lua_type(lua, index);
    return lua_typename(lua, type == LUA_TUSERDATA ? LUA_TTABLE : type); /* Proxies appear as tables. */
}

int gs_room_line(lua_State *lua) {
    lua_Debug frame;
    for (int level = 0; lua_getstack(lua, level, &frame) != 0; level++) {
        if (lua_getinfo(lua, "l", &frame) != 0 && frame.currentline > 0) {
            return frame.currentline;
        }
    }
    return 0;
}
