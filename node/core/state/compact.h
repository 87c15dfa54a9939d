/* Cleaning up behind causal stability: what was cancelled or deleted goes out of memory once everybody has it. */
#ifndef GS_NODE_CORE_COMPACT_H
#define GS_NODE_CORE_COMPACT_H

#include <stdint.h>

struct gs_core;
struct gs_cell;

/* An aggregate has changed; its cell goes. */
void gs_compact_changed(struct gs_core *core, struct gs_cell *cell);
void gs_compact_forget(struct gs_core *core, struct gs_cell *cell);
/* Cleans up what is due, a bounded part of it. */
int gs_compact_consider(struct gs_core *core);
/* When it wants to be called next, by the monotonic clock. */
uint64_t gs_compact_deadline(const struct gs_core *core);

#endif
