/* The sandbox ("room") of a script: one memory block that holds a whole Lua state, and is restored before each run.
 *
 * Lua stores all of a state in memory from its allocator. Here that is a bump allocator at a fixed address, which frees
 * nothing during a run. Copying the used part out and back therefore restores the state exactly. This isolates runs
 * from each other, and costs a copy of about 13 KB instead of building a new state.
 *
 * Private to node/script/. */
#ifndef GS_NODE_SCRIPT_ROOM_H
#define GS_NODE_SCRIPT_ROOM_H

#include "node/script/action.h"

#include <lua.h>

/* An action may use the whole block, so that the records of keys.h and fills.h do not reduce its GS_SCRIPT_MEMORY. */
enum { GS_ROOM_BLOCK_BYTES = GS_SCRIPT_MEMORY + 160 * 1024 };

/* A copy of the used part of a sandbox's memory. */
struct gs_room_image {
    uint8_t *bytes; /* owned */
    size_t length;
    bool is_action;
    size_t text_longest; /* as in gs_scripts; 0 for a check */
};

struct gs_script {
    struct gs_scripts *scripts;
    struct gs_room_image image; /* with the function on the stack */
    struct gs_arena code;       /* An action's bytecode, which no run changes. */
    uint64_t serial;            /* Distinguishes an action from all others that the sandbox has compiled. */
};

struct gs_scripts {
    struct gs_memory *memory;
    uint8_t *block; /* GS_ROOM_BLOCK_BYTES bytes, aligned for any type */
    size_t used;
    lua_State *lua;                   /* The Lua state, which is allocated in `block`. */
    struct gs_room_image bare;        /* The image with the global environment but no script. */
    struct gs_room_image bare_action; /* The same with the standard functions of actions. */
    bool is_resident;                 /* All of `block` has been written to. */
    uint64_t (*busy_us)(void);        /* may be NULL */
    struct gs_buffer encoded;         /* The value being encoded. It is here because Lua errors skip C frames. */
    /* The remaining members describe the current run. */
    int64_t steps_left;
    size_t text_longest; /* The length in bytes of the longest string created. */
    bool full;           /* An allocation has failed. */
    int line;            /* The script line at which an error arose, or 0 if it is unknown. */
    int error;           /* The error that a callback returned, or 0. */
    const char *chunk;   /* The name of the chunk that contains `line`, or NULL. */
    bool is_action;
    bool notes_tables;                 /* see literal.h */
    bool has_computed_keys;            /* see constructors.c; valid while an action is compiled */
    const uint8_t *table_end;          /* The end of the newest table. */
    uint64_t action_count;             /* The actions that have ever been compiled. */
    struct gs_script_context *context; /* The state of `ctx` while an action's function runs. */
    /* While Lua parses an action, its arrays are allocated here, so that runs need not copy them. They are all either
     * temporary or immutable: instructions, constants and debug information. */
    struct gs_arena *code;
    uint64_t *host_steps; /* see gs_script_host; may be NULL */
    int64_t clock_due;    /* The clock is read when `steps_left` falls below this. */
    uint64_t clock_us;    /* The last reading, or 0. */
    uint64_t elapsed_us;
    uint64_t allowed_us;   /* The time limit, which is longer on a slow machine. */
    uint64_t trace;        /* see gs_room_trace */
    int uncharged;         /* The instructions of a traced run that have not been charged yet. */
    int free_instructions; /* Those that constructors.h has added, and that the next charges omit. */
};

/* The sandbox's allocator (a lua_Alloc). `context` is the gs_scripts. It never calls Lua. */
void *gs_room_resize(void *context, void *pointer, size_t old_size, size_t size);

/* Copies the used part of the sandbox's memory into `ret_image`. Returns 0 or GS_ENOMEM. */
int gs_room_save(const struct gs_scripts *scripts, struct gs_room_image *ret_image);
/* Restores the Lua sandbox's memory from `image`, and resets the budgets for a new run of a script. */
void gs_room_restore(struct gs_scripts *scripts, const struct gs_room_image *image);
void gs_room_free(struct gs_scripts *scripts, struct gs_room_image *image);

/* Installs the hook that counts instructions in a new state. */
void gs_room_watch(lua_State *lua);
/* Until the sandbox is restored, hashes the lines that run, and their numbers of instructions, into `trace`. */
void gs_room_trace(struct gs_scripts *scripts);

/* Returns the sandbox that contains the state. */
static inline struct gs_scripts *gs_room_of(lua_State *lua) {
    return *(struct gs_scripts **)lua_getextraspace(lua);
}

/* Charges `steps` to the run's budget, and aborts the script if that is exhausted. Call it before any work whose cost
 * depends on its input. */
void gs_room_spend(lua_State *lua, size_t steps);

/* Charges for `count` Lua instructions, each of which may compare the run's longest string. */
void gs_room_spend_instructions(lua_State *lua, size_t count);

/* Charges the steps that the host's callbacks have counted. */
void gs_room_spend_host_steps(lua_State *lua);

/* Aborts an action that has exceeded its time limit. gs_room_spend calls this regularly. */
void gs_room_check_time(lua_State *lua);

/* Ends the script with `error`, which is not the script's fault. Does not return. */
void gs_room_abort(lua_State *lua, int error) __attribute__((noreturn));
/* These do so unless `error` is 0, and unless the allocation has succeeded, whose result is then returned. */
void gs_room_check(lua_State *lua, int error);
void *gs_room_need(lua_State *lua, void *allocated);

/* Ends the script with a reason. Does not return. */
int gs_room_fail(lua_State *lua, const char *format, ...) __attribute__((format(printf, 2, 3), noreturn));

/* Returns the type name that a script sees for the value at `index`, or for a type of Lua. */
const char *gs_room_type(lua_State *lua, int index);
const char *gs_room_name_type(lua_State *lua, int type);

/* Finds the innermost line of a script that is running, or that was running when it failed. */
bool gs_room_find_line(lua_State *lua, lua_Debug *ret_frame);

/* Calls the function below the arguments on the stack, or continues a paused run, and returns Lua's status. All results
 * stay on the stack. After an error, `line` and `chunk` are set, and the sandbox must be restored before its next use.
 */
int gs_room_call(struct gs_scripts *scripts, int argument_count);

/* Returns why a script ended with `status`, from the message on top of the stack. It may begin with "CHUNK:LINE: ". */
const char *gs_room_reason(const struct gs_scripts *scripts, int status);

#endif
