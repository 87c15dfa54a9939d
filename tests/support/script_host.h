/* A mock host for actions, which records the writes that it receives as text.
 *
 * Every aggregate has the same state, except that the id "none" does not exist and that reading the id "cold" fails
 * with GS_EBUSY. ctx.entries returns its query. An aggregate that exists has the field "bag". */
#ifndef GS_TESTS_SCRIPT_HOST_H
#define GS_TESTS_SCRIPT_HOST_H

#include "node/script/action.h"
#include "tests/support/script_state.h"

struct script_host {
    struct gs_script_call call; /* pass &host.call; the host must not move */
    struct gs_script_host callbacks;
    struct script_state state;
    struct gs_arena arena;
    struct gs_buffer log; /* such as "delete hero ada; " */
    uint64_t read_steps;  /* what the host charges for a read */
    uint64_t steps;
};

void script_host_open(struct script_host *host, const char *state_json);
void script_host_close(struct script_host *host);

#endif
