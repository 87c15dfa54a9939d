/* Preloaded into a program that uses the shared Lua, this imitates a Lua with other internals. OTHER_LUA selects the
 * difference: "size" or "flags" of tables, call "frames", or "opcodes". */
#include <dlfcn.h>
#include <lua.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { FRAME_WORDS = 8, INSTRUCTION_WORD = 4, FLAGS_OFFSET = sizeof(void *) + 2 };

static lua_Alloc allocate;

static bool differs(const char *part) {
    const char *selected = getenv("OTHER_LUA");
    return selected != NULL && strcmp(selected, part) == 0;
}

static void *allocate_larger(void *context, void *pointer, size_t old_size, size_t size) {
    return allocate(context, pointer, old_size, pointer == NULL && old_size == LUA_TTABLE ? size + 8 : size);
}

lua_State *lua_newstate(lua_Alloc f, void *ud) {
    lua_State *(*real)(lua_Alloc, void *) = dlsym(RTLD_NEXT, "lua_newstate");
    allocate = f;
    return real(ud != NULL && differs("size") ? allocate_larger : f, ud);
}

const void *lua_topointer(lua_State *L, int idx) {
    uint8_t *(*real)(lua_State *, int) = dlsym(RTLD_NEXT, "lua_topointer");
    uint8_t *object = real(L, idx);
    if (differs("flags") && lua_istable(L, idx)) {
        object[FLAGS_OFFSET] &= (uint8_t)~1U;
    }
    return object;
}

int lua_getstack(lua_State *L, int level, lua_Debug *ar) {
    static const uint32_t *frame[FRAME_WORDS];
    static bool has_run;
    int (*real)(lua_State *, int, lua_Debug *) = dlsym(RTLD_NEXT, "lua_getstack");
    const int found = real(L, level, ar);
    /* Lua itself needs the true frames to report the failure. */
    if (found != 0 && ((differs("frames") && !has_run) || differs("opcodes")) && level == 1) {
        memcpy((void *)frame, ar->i_ci, sizeof frame);
        frame[INSTRUCTION_WORD] = differs("frames") ? NULL : frame[INSTRUCTION_WORD] + 1;
        ar->i_ci = (struct CallInfo *)frame;
        has_run = true;
    }
    return found;
}
