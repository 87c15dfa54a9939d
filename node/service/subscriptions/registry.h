/* The list of loaded subscriptions, with their locks and reference counts. This header is private to its folder. */
#ifndef GS_NODE_SUBSCRIPTIONS_REGISTRY_H
#define GS_NODE_SUBSCRIPTIONS_REGISTRY_H

#include "node/base/system/background.h"
#include "node/service/subscriptions/queue.h"
#include "node/service/subscriptions/queues.h"

#include <stdatomic.h>

struct gs_queues {
    struct gs_gateway *gateway;
    const char *region;
    pthread_mutex_t lock; /* guards the list and the reference counts; never taken while a queue's lock is held */
    struct gs_queue *list;
    struct gs_shelf shelf;
    atomic_bool ended;
    struct gs_background monitor;                 /* the job that updates the lags and the holds on retention */
    struct gs_trouble logged[GS_QUEUE_TROUBLES];  /* the conditions that this job has last found */
    const struct gs_retention *_Atomic retention; /* borrowed; NULL if events are retained indefinitely */
};

/* Locks and loads the named subscription. Returns GS_ENOTFOUND if it does not exist. Even after an error, the caller
 * must call gs_queues_leave. */
int gs_queues_enter(struct gs_queues *queues, struct gs_slice name, struct gs_queue **ret_queue);
void gs_queues_leave(struct gs_queues *queues, struct gs_queue *queue);

/* Works like gs_queues_enter, and also checks that the call's token may use the subscription. */
int gs_queue_call_enter(struct gs_queue_call *call, struct gs_queue **ret_queue);

/* True if the region has the subscription, or a gap has made a `take` fail in the last minute. */
bool gs_queue_is_reported(const struct gs_queue_shown *shown);

struct gs_queue_counts {
    uint32_t all;
    uint32_t limited; /* the number of subscriptions that were created by tokens restricted to certain aggregates */
    struct gs_buffer *others; /* if set, an open JSON array that receives the subscriptions of other regions */
};

/* Appends the names of this region's subscriptions to `ret_names`, each followed by a NUL, and counts them in
 * `ret_count`. */
int gs_queues_names(struct gs_queues *queues, struct gs_buffer *ret_names, struct gs_queue_counts *ret_count);

/* Parses a canonical array of "ORIGIN-SEQ" ids into the arena. `field` names the array in `problem`. Returns 0 or
 * GS_EINVAL. */
int gs_event_names_read(struct gs_slice value, const char *field, struct gs_arena *arena,
                        struct gs_event_name **ret_names, uint32_t *ret_count, struct gs_problem *problem);

#endif
