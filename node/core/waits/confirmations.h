/* The line GS_LINE_STORED: committed writes that wait until other regions confirm that they have stored them.
 *
 * Thousands can wait at once, so no input visits all of them. The line is indexed by the time of the next retry, and by
 * the event that each write awaits. Regions store an origin's events in order, so a scan of the writes that await the
 * same origin in the same number of regions ends at the first one that still has to wait. */
#ifndef GS_NODE_CORE_WAITS_CONFIRMATIONS_H
#define GS_NODE_CORE_WAITS_CONFIRMATIONS_H

#include "node/core/waits/waits.h"

/* The memory of the waiting writes (gs_command_write_bytes). Those of players may fill three quarters of it. */
enum { GS_CONFIRMATIONS_BYTES_MAX = 256 * 1024 * 1024 };

/* Takes a write whose time is not up. `awaited` is an event that too few regions have stored, or NULL if the write
 * depends on no single event. Returns false, and does not take the write, if the node is stopping. A
 * write that has waited before, or that finds fewer than its `waits_max` in the line, is exempt from the limit. */
bool gs_confirmations_add(struct gs_core *core, struct gs_command *command, const struct gs_head *awaited,
                          struct gs_update *update);
/* Passes to `resume` the writes whose retry is due and, if `has_news`, those that may have been confirmed. If the node
 * is stopping, it passes all of them. */
void gs_confirmations_retry(struct gs_core *core, bool has_news,
                            void (*resume)(struct gs_core *, struct gs_command *, struct gs_update *),
                            struct gs_update *update);
uint64_t gs_confirmations_deadline(const struct gs_core *core);
void gs_confirmations_close(struct gs_core *core);

#endif
