/* The `ctx` argument of an action. Its functions validate and convert their arguments, charge steps, and call the host.
 * Private to node/script/. */
#ifndef GS_NODE_SCRIPT_CONTEXT_H
#define GS_NODE_SCRIPT_CONTEXT_H

#include "node/script/room.h"

/* The state of one run. The members after `problem` are initially zero. */
struct gs_script_context {
    const struct gs_script_call *call;
    struct gs_script_outcome *outcome;
    struct gs_problem *problem; /* for the host's callbacks */
    uint32_t reads, doubts;
    const struct gs_doubt *last_doubt;       /* see fills.h */
    const struct gs_used_key *last_used_key; /* see mistakes.c */
    bool has_warned_of_keys;
    bool has_copied_state;
    bool has_seen_integer_keys; /* The script has received an integer as the key of a map. */
    uint64_t draws;             /* The random words that the run has used. */
};

/* Pushes a new `ctx` table, without the values of a call. */
void gs_script_context_push(lua_State *lua);

/* Sets the values of the current call in the `ctx` table at the positive `index`. */
void gs_script_context_fill(lua_State *lua, int index);

/* Ends or pauses the run if a callback of the host has returned `error`, and otherwise charges for the callback. */
void gs_script_context_finish(lua_State *lua, int error);

/* Returns a copy of `bytes` in the current call's arena. */
struct gs_slice gs_script_context_copy(lua_State *lua, struct gs_slice bytes);

#endif
