/* The interface through which the node lets the service exchange reports with linked regions (gossip/FORMAT.md,
 * "Reports"). Reports only inform operators, so the core takes no part. */
#ifndef GS_NODE_MODEL_PEER_REPORTER_H
#define GS_NODE_MODEL_PEER_REPORTER_H

#include <globalstate/memory.h>

struct gs_trouble;

/* The event loop calls the functions, which borrow their arguments. All are NULL while nothing reports. Whatever a
 * function appends to `out` is sent over the link as one report message. */
struct gs_peer_reporter {
    void *context;
    /* Called several times a second for each link. */
    void (*ask)(void *context, uint64_t link, const char *region, struct gs_buffer *out);
    void (*hear)(void *context, const char *region, struct gs_slice body, struct gs_buffer *out);
    /* Fills in at most `max` health notices about differences between the regions, and returns their number. */
    uint32_t (*list_notices)(void *context, struct gs_trouble *ret_notices, uint32_t max);
};

#endif
