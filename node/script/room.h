/* The sandbox ("room") of a script: one memory block that holds a whole Lua state, and is restored before each run.
 *
 * Lua stores all of a state in memory from its allocator. Here that is a bump allocator at a fixed address, which frees
 * nothing during a run. Copying the used part out and back therefore restores the state exactly. This isolates runs
 * from each other, and costs a copy of about 13 KB instead of building a new state.
 *
 * Private to node/script/. */
#ifndef GS_NODE_SCRIPT_ROOM_H
#define GS_NODE_SCRIPT_ROOM_H

#include "node/script/script.h"

#include <lua.h>

/* A copy of the used part of a sandbox's memory. */
struct gs_room_image {
    uint8_t *bytes; /* owned */
    size_t length;
};

struct gs_scripts {
    struct gs_memory *memory;
    uint8_t *block; /* GS_SCRIPT_MEMORY bytes, aligned for any type */
    size_t used;
    lua_State *lua;            /* The Lua state, which is allocated in `block`. */
    struct gs_room_image bare; /* The image with the global environment but no script. */
    /* The remaining members describe the current run. */
    int64_t steps_left;
    size_t text_longest; /* The length in bytes of the longest string created. */
    bool full;           /* An allocation has failed. */
    int line;            /* The script line at which an error arose, or 0 if it is unknown. */
    int error;           /* The error that a callback returned, or 0. */
};

/* The sandbox's allocator (a lua_Alloc). `context` is the gs_scripts. */
void *gs_room_resize(void *context, void *pointer, size_t old_size, size_t size);

/* Copies the used part of the sandbox's memory into `ret_image`. Returns 0 or GS_ENOMEM. */
int gs_room_save(const struct gs_scripts *scripts, struct gs_room_image *ret_image);
/* Restores the Lua sandbox's memory from `image`, and resets the budgets for a new run of a script. */
void gs_room_restore(struct gs_scripts *scripts, const struct gs_room_image *image);
void gs_room_free(struct gs_scripts *scripts, struct gs_room_image *image);

/* Installs the hook that counts instructions in a new state. */
void gs_room_watch(lua_State *lua);

/* Returns the sandbox that contains the state. */
struct gs_scripts *gs_room_of(lua_State *lua);

/* Charges `steps` to the run's budget, and aborts the script if that is exhausted. Call it before any work whose cost
 * depends on its input. */
void gs_room_spend(lua_State *lua, size_t steps);

/* Ends the script with a reason. Does not return. */
int gs_room_fail(lua_State *lua, const char *format, ...) __attribute__((format(printf, 2, 3), noreturn));

/* Returns the type name that a script sees for the value at `index`. */
const char *gs_room_type(lua_State *lua, int index);

/* Returns the number of the script line that is executing, or 0 if it is unknown. */
int gs_room_line(lua_State *lua);

#endif
