/* A mock state for scripts, defined in JSON. Objects become maps that a script reads member by member, and everything
 * else is a plain value. The mock counts lookups, and ends the process on misuse. */
#ifndef GS_TESTS_SCRIPT_STATE_H
#define GS_TESTS_SCRIPT_STATE_H

#include "node/script/script.h"

struct script_state {
    struct gs_script_source source; /* pass &state.source; its context is the state itself, which must not move */
    struct gs_buffer value;
    struct gs_arena arena;
    uint32_t finds;
    uint32_t names;
    int fails_with; /* an error that the callbacks return, or 0 for normal behavior */
};

void script_state_open(struct script_state *state, const char *json);
void script_state_close(struct script_state *state);

#endif
