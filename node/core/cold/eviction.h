/* Lets background work postpone the eviction of states that it has loaded. cold.h declares the eviction itself. */
#ifndef GS_NODE_CORE_COLD_EVICTION_H
#define GS_NODE_CORE_COLD_EVICTION_H

#include <stdbool.h>

struct gs_core;

/* With `is_awaited`, the states with rights that are loaded from now on stay until they are used, for at most
 * GS_COLD_WAITED_MS. Each call ends that protection for the states that were loaded earlier. */
void gs_cold_await_rights(struct gs_core *core, bool is_awaited);

#endif
