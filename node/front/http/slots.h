/* Limits the number of requests in progress. Requests that find no free slot get one in the order of their arrival.
 * The queue allocates nothing and has at most one entry for each connection. Any thread may call these functions. */
#ifndef GS_NODE_FRONT_HTTP_SLOTS_H
#define GS_NODE_FRONT_HTTP_SLOTS_H

#include "node/front/http/mailbox.h"

#include <stdbool.h>

struct gs_slots {
    pthread_mutex_t lock;
    uint32_t free;
    uint32_t queued;
    struct gs_message *first, **end;
};

void gs_slots_open(struct gs_slots *slots, uint32_t count);
void gs_slots_close(struct gs_slots *slots);

/* True if the caller has a slot now. Otherwise `granted` is posted as soon as it has one. */
bool gs_slots_acquire(struct gs_slots *slots, struct gs_message *granted);
void gs_slots_release(struct gs_slots *slots);
uint32_t gs_slots_queued(struct gs_slots *slots);

#endif
