/* Decides when the loop is woken for queued commands.
 *
 * A commit costs a signature and a disk sync however few writes it holds, and each wake-up of the loop costs a context
 * switch. While many callers write at once, their writes therefore stay in the gateway's queue until there are enough
 * for a commit, but at most GS_GATHER_MS. Any other command wakes the loop at once, and so does every write while fewer
 * than GS_GATHER_CALLERS_MIN callers are active.
 *
 * Not thread-safe: the gateway holds its lock. Zero-initialize. */
#ifndef GS_NODE_RUNTIME_GATHER_H
#define GS_NODE_RUNTIME_GATHER_H

#include "node/model/command.h"

enum {
    GS_GATHER_MS = 3,
    GS_GATHER_CALLERS_MIN = 8,
    GS_GATHER_EVENTS_MAX = 128 /* the most events to wait for; a larger commit saves little more */
};

struct gs_gather {
    uint32_t wanted; /* the number of queued events that wakes the loop; with 0, any command does */
    uint32_t queued; /* the events queued since the queue was empty, up to GS_GATHER_EVENTS_MAX */
    bool woken;      /* the loop has been woken, and has not emptied the queue since */
};

/* Counts a command that was queued. Returns true if the caller must wake the loop. */
bool gs_gather_add(struct gs_gather *gather, const struct gs_command *command);
/* Derives from the number of active callers how many queued events wake the event loop. With 0 callers, every command
 * wakes it. Returns true if the caller must wake the loop now. */
bool gs_gather_expect(struct gs_gather *gather, uint64_t callers);
/* Resets the count of queued events. Call it when the event loop has emptied the command queue. */
void gs_gather_emptied(struct gs_gather *gather);

#endif
