/* The table of the modules' tick, deadline and close functions. */
#ifndef GS_NODE_CORE_MODULES_H
#define GS_NODE_CORE_MODULES_H

#include <stdint.h>

struct gs_core;
struct gs_update;

/* Runs the periodic work (tick function) of each core module, in a fixed order. Stops at the first error and returns
 * it; otherwise returns 0. */
int gs_modules_tick(struct gs_core *core, struct gs_update *update);
/* Returns the monotonic time at which some module next needs a tick. It is at least one millisecond from now. */
uint64_t gs_modules_deadline(const struct gs_core *core);
/* Frees the state of all modules. */
void gs_modules_close(struct gs_core *core);

#endif
