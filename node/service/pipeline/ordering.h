/* Orders a connection's requests. For each aggregate, a queue holds the connection's unfinished requests that name it.
 *
 * A request starts when it is first in all of its queues. There is one exception, so that writes to one aggregate can
 * share a commit: a write may start as soon as the write before it has been submitted to the core. The core then
 * applies it only if it has applied that write, and otherwise returns it unchanged (struct gs_write_order).
 *
 * Only the front's thread uses this module. */
#ifndef GS_NODE_SERVICE_PIPELINE_ORDERING_H
#define GS_NODE_SERVICE_PIPELINE_ORDERING_H

#include "node/base/table.h"
#include "node/model/command.h"

struct gs_ordering_queue;
struct gs_ordering_member;

struct gs_ordering_place {
    struct gs_ordering_queue *queue;
    struct gs_ordering_place *previous, *next;
    struct gs_ordering_member *member;
};

/* A request. Zero-initialize. */
struct gs_ordering_member {
    /* Set by the owner before gs_ordering_join. */
    bool is_write;    /* it changes state with a single write command */
    bool reads_first; /* it reads state before that command, so it cannot start early */

    bool released;  /* `ready` has been called, and the core has not returned the write since */
    bool submitted; /* its write command is on the way to the core, or has been there */
    uint8_t returns;
    uint32_t place_count, blocked;    /* `blocked` counts the queues in which the request is not first */
    uint64_t number;                  /* increases along a queue */
    struct gs_ordering_place *places; /* points to `only`, or to an owned array */
    struct gs_ordering_place only;
};

struct gs_ordering {
    struct gs_table table; /* the queues of all connections; an empty queue is freed */
    uint64_t joined;
    void (*ready)(struct gs_ordering_member *member); /* the request may proceed; must not call this module */
};

void gs_ordering_open(struct gs_ordering *ordering, void (*ready)(struct gs_ordering_member *member));
/* All members must have left. */
void gs_ordering_close(struct gs_ordering *ordering);

/* Appends a request to the queues of `connection` for the given valid names, which may repeat. After GS_ENOMEM, call
 * gs_ordering_leave. */
int gs_ordering_join(struct gs_ordering *ordering, const void *connection, struct gs_ordering_member *member,
                     const struct gs_read_key *names, uint32_t count);
/* The request has finished, or will never start. */
void gs_ordering_leave(struct gs_ordering *ordering, struct gs_ordering_member *member);

/* Returns the name of a queue, which is valid while the queue has a member. */
struct gs_read_key gs_ordering_queue_name(const struct gs_ordering_queue *queue);

/* The request submits its write command, which must carry the returned order. */
struct gs_write_order gs_ordering_submit(struct gs_ordering *ordering, struct gs_ordering_member *member);
/* The core has returned the command as out of order. `ready` is called again when it is to be resubmitted. */
void gs_ordering_return(struct gs_ordering *ordering, struct gs_ordering_member *member);

#endif
