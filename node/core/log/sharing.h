/* Lets the batches of other regions share commits, where a commit costs much more than its records.
 *
 * A commit that has only such batches begins GS_SHARING_MS after the previous commit at the earliest, so an isolated
 * batch is not delayed. The delay ends as soon as this node writes an event, or a command or a peer waits. It does not
 * apply to changes of the system's own aggregates, such as homes. */
#ifndef GS_NODE_CORE_LOG_SHARING_H
#define GS_NODE_CORE_LOG_SHARING_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <stdint.h>

struct gs_core;

enum { GS_SHARING_MS = 25 };

/* Allows or forbids the delay from the next step on. A new core forbids it. */
void gs_sharing_allow(struct gs_core *core, bool is_allowed);
/* True if the open group, which must not be empty, is not to be committed yet. */
bool gs_sharing_delays(const struct gs_core *core);
/* Returns the monotonic time at which delayed batches are due, or UINT64_MAX if there are none. */
uint64_t gs_sharing_deadline(const struct gs_core *core);
/* Returns "type/id" of the aggregate number `index` that delayed batches change, or an empty slice after the last. */
struct gs_slice gs_sharing_key(const struct gs_core *core, uint32_t index);

#endif
