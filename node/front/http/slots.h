/* Limits the number of requests in progress. Requests that find no free slot get one in the order of their arrival.
 * The queue allocates nothing and has at most one entry for each connection. Its delay is reported to the service,
 * where it counts toward overload. Any thread may call these functions. */
#ifndef GS_NODE_FRONT_HTTP_SLOTS_H
#define GS_NODE_FRONT_HTTP_SLOTS_H

#include "node/front/http/mailbox.h"

#include <stdbool.h>

/* The queue entry of a request that waits because too many requests are in progress. It must not be moved or freed
 * until the message `granted` has been delivered. */
struct gs_slot_wait {
    struct gs_slot_wait *next;
    struct gs_message *granted;
    uint64_t since_ms;
};

struct gs_slots {
    pthread_mutex_t lock;
    struct gs_service *service;
    uint32_t free;
    uint32_t queued;
    struct gs_slot_wait *first, **end;
};

void gs_slots_open(struct gs_slots *slots, uint32_t count, struct gs_service *service);
void gs_slots_close(struct gs_slots *slots);

/* Acquires a slot, which permits one request to run. Returns true if one was free. Otherwise queues `wait`, and posts
 * the message `granted` once the caller has been given a slot. */
bool gs_slots_acquire(struct gs_slots *slots, struct gs_slot_wait *wait, struct gs_message *granted);
void gs_slots_release(struct gs_slots *slots);
uint32_t gs_slots_queued(struct gs_slots *slots);

#endif
