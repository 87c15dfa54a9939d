/* Who uses which subscription. For this folder. */
#ifndef GS_NODE_SUBSCRIPTIONS_REGISTRY_H
#define GS_NODE_SUBSCRIPTIONS_REGISTRY_H

#include "node/service/subscriptions/queue.h"
#include "node/service/subscriptions/queues.h"

#include <stdatomic.h>

struct gs_queues {
    struct gs_gateway *gateway;
    const char *region;
    pthread_mutex_t lock; /* for the list, and who uses what; taken inside of no queue's lock */
    pthread_cond_t ending;
    struct gs_queue *list;
    struct gs_shelf shelf;
    atomic_bool ended;
    pthread_t keeper; /* keeps lags up to date for /metrics */
    bool has_keeper;
    bool is_due;                                  /* the keeper is not to pause */
    const struct gs_retention *_Atomic retention; /* borrowed; NULL: all events stay */
};

/* The subscription of this name, locked and loaded, whether there is one or not: then GS_ENOTFOUND. To be left in any
 * case where `*ret_queue` is not NULL. */
int gs_queues_enter(struct gs_queues *queues, struct gs_slice name, struct gs_queue **ret_queue);
void gs_queues_leave(struct gs_queues *queues, struct gs_queue *queue);

/* The same for a call, whose token must be let in. */
int gs_queue_call_enter(struct gs_queue_call *call, struct gs_queue **ret_queue);

struct gs_queue_counts {
    uint32_t all;
    uint32_t limited; /* with aggregate patterns */
};

/* Each name of this region's subscriptions, with a NUL after it. */
int gs_queues_names(struct gs_queues *queues, struct gs_buffer *ret_names, struct gs_queue_counts *ret_count);

/* Reads "ORIGIN-SEQ" items of a canonical array into the arena; `field` is the array's. GS_EINVAL, GS_ENOMEM. */
int gs_event_names_read(struct gs_slice value, const char *field, struct gs_arena *arena,
                        struct gs_event_name **ret_names, uint32_t *ret_count, struct gs_problem *problem);

#endif
