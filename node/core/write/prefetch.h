/* Loads the memory that a run of writes will need into the processor's cache. */
#ifndef GS_NODE_CORE_WRITE_PREFETCH_H
#define GS_NODE_CORE_WRITE_PREFETCH_H

struct gs_core;
struct gs_core_event;

/* Prefetches into the CPU cache the memory that the leading write commands of a GS_CORE_COMMAND event will need.
 * Changes no state. With many aggregates, each write follows a chain of pointers that all miss the cache. Following
 * many chains in lockstep overlaps the misses. */
void gs_write_prefetch(const struct gs_core *core, const struct gs_core_event *event);

#endif
