/* The table of the modules' tick, deadline and close functions. */
#ifndef GS_NODE_CORE_MODULES_H
#define GS_NODE_CORE_MODULES_H

#include <stdint.h>

struct gs_core;
struct gs_update;

/* Runs the ticks in the order of the table, and stops at the first failure. 0 or that failure. */
int gs_modules_tick(struct gs_core *core, struct gs_update *update);
/* The earliest deadline of all modules, on the monotonic clock; at least one millisecond from now. */
uint64_t gs_modules_deadline(const struct gs_core *core);
/* Frees the state of all modules. */
void gs_modules_close(struct gs_core *core);

#endif
