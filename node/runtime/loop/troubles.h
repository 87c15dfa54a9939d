/* Tracks the node's health conditions for /health. It logs one line with the remedy when a condition begins, and one
 * when it ends. A lost peer, a quarantined batch, a rejected link or a retirement is therefore logged once, regardless
 * of retries. Only the loop's thread uses this module. */
#ifndef GS_NODE_SERVE_TROUBLES_H
#define GS_NODE_SERVE_TROUBLES_H

#include "node/core/show/trouble.h"

#include <stdbool.h>

struct gs_node;
struct gs_node_status;

struct gs_troubles {
    struct gs_trouble seen[GS_TROUBLES_MAX]; /* the conditions at the last poll; since_ms is when each began */
    bool reported[GS_TROUBLES_MAX]; /* the condition has outlasted its grace period, so it is shown and was logged */
    uint32_t count;
    bool joined;          /* the log was not empty at startup, or the peers' events have arrived since */
    struct gs_vector aim; /* the version vector that an empty region must reach; owned */
    gs_origin origin;     /* the new incarnation that was logged last */
    uint64_t due_mono_ms; /* when the next poll is due, or 0 */
};

void gs_troubles_close(struct gs_troubles *troubles);
/* Polls the health conditions, logs the changes, and writes the visible conditions to `status`. */
void gs_troubles_look(struct gs_node *node, struct gs_node_status *status);

#endif
