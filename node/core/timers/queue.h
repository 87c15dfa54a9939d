/* A binary heap of timers, from which any member can be removed. Zero-initialize both structs. */
#ifndef GS_NODE_CORE_TIMERS_QUEUE_H
#define GS_NODE_CORE_TIMERS_QUEUE_H

#include <stdint.h>

struct gs_timer_queue;

/* A member's position, which the queue maintains. */
struct gs_timer_place {
    struct gs_timer_queue *queue; /* NULL while it is in none */
    uint32_t index;
};

struct gs_timer_slot {
    uint64_t due_ms;
    uint64_t since_ms; /* orders members that are due together */
    struct gs_timer_place *place;
};

struct gs_timer_queue {
    struct gs_timer_slot *slots; /* owned; the first is the earliest */
    uint32_t count, capacity;
};

/* Adds a member, and removes it from the queue that it was in. */
void gs_timer_queue_put(struct gs_timer_queue *queue, struct gs_timer_slot slot);
/* Does nothing if the member is in no queue. */
void gs_timer_queue_remove(struct gs_timer_place *place);
/* Returns the earliest due time, or UINT64_MAX if the queue is empty. */
uint64_t gs_timer_queue_due_ms(const struct gs_timer_queue *queue);
/* Sets the due time of a member, which must be in a queue, to 0. */
void gs_timer_queue_hasten(const struct gs_timer_place *place);
/* Sets all due times to 0, in linear time. */
void gs_timer_queue_expedite(struct gs_timer_queue *queue);
/* Counts the members that are due before `ms`, in time proportional to their number. */
uint32_t gs_timer_queue_count_due(const struct gs_timer_queue *queue, uint64_t ms);

#endif
