/* What is wrong with this node, for /health, and in the log: a line when it begins, with the way out, and one when it
 * is over. So a peer that is lost, a held batch, a refused link, a retirement are said once each, however often they
 * are tried again. Of the loop. */
#ifndef GS_NODE_SERVE_TROUBLES_H
#define GS_NODE_SERVE_TROUBLES_H

#include "node/core/show/trouble.h"

#include <stdbool.h>

struct gs_node;
struct gs_node_status;

struct gs_troubles {
    struct gs_trouble seen[GS_TROUBLES_MAX]; /* at the last look; since_ms: when they began */
    bool said[GS_TROUBLES_MAX];              /* patience is over: they are shown, and were logged */
    uint32_t count;
    bool joined;           /* there was something in the log at the start, or what the others have has come */
    struct gs_vector aim;  /* what an empty region waits for; owned */
    uint64_t incarnations; /* of the core, as last seen */
};

void gs_troubles_close(struct gs_troubles *troubles);
/* Looks again, logs what has changed, and writes what is shown into the status. */
void gs_troubles_look(struct gs_node *node, struct gs_node_status *status);

#endif
