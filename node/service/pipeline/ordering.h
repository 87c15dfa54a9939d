/* Orders a connection's requests. For each aggregate, a queue holds the connection's unfinished requests that name it.
 *
 * A request starts when it is first in all of its queues. There is one exception, so that writes to one aggregate can
 * share a commit: a write may start as soon as the write before it has been submitted to the core. The core then
 * applies it only if it has applied that write, and otherwise returns it unchanged (struct gs_write_order).
 *
 * Only the front's thread uses this module. */
#ifndef GS_NODE_SERVICE_PIPELINE_ORDERING_H
#define GS_NODE_SERVICE_PIPELINE_ORDERING_H

#include "node/base/recycler.h"
#include "node/base/table.h"
#include "node/model/command.h"

struct gs_ordering_queue;
struct gs_ordering_member;

struct gs_ordering_place {
    struct gs_ordering_queue *queue;
    struct gs_ordering_place *previous, *next;
    struct gs_ordering_member *member;
};

/* A request's state in the queues that order the requests for each aggregate. Zero-initialize it. */
struct gs_ordering_member {
    /* The caller sets `is_write` and `reads_first` before gs_ordering_join. */
    bool is_write;    /* the request changes state with a single write command */
    bool reads_first; /* the write reads state first, so earlier requests for its aggregate must have finished */

    bool released;  /* the request was allowed to start (`ready`), and has not been returned as out of order since */
    bool submitted; /* the request's write was submitted, and has not been returned as out of order */
    uint8_t returns;
    uint32_t place_count, blocked;    /* `blocked` counts the queues in which the request is not first */
    uint64_t number;                  /* the request's sequence number, in the order of arrival */
    struct gs_ordering_place *places; /* points to `only`, or to an owned array */
    struct gs_ordering_place only;
};

struct gs_ordering {
    struct gs_table table;       /* the queues of all connections; an empty queue is freed */
    struct gs_recycler recycler; /* allocates the queues */
    uint64_t joined;
    /* called when a request may start; it must not call this module */
    void (*ready)(struct gs_ordering_member *member);
};

void gs_ordering_open(struct gs_ordering *ordering, void (*ready)(struct gs_ordering_member *member));
/* Frees the table of queues. gs_ordering_leave must have been called for every request. */
void gs_ordering_close(struct gs_ordering *ordering);

/* Appends a request to the connection's queue for each aggregate in `names`. The names must be valid, and may
 * repeat. */
void gs_ordering_join(struct gs_ordering *ordering, const void *connection, struct gs_ordering_member *member,
                      const struct gs_read_key *names, uint32_t count);
/* Removes a request that has finished, or will never start, from its queues. The requests behind it may then start. */
void gs_ordering_leave(struct gs_ordering *ordering, struct gs_ordering_member *member);

/* Returns the type and id of the aggregate whose requests the queue orders. They are valid until the queue is empty. */
struct gs_read_key gs_ordering_queue_name(const struct gs_ordering_queue *queue);

/* Records that the request is submitting its write command, which can let the next write to the aggregate start. The
 * caller must put the result in the command, so that the writes are applied in order. */
struct gs_write_order gs_ordering_submit(struct gs_ordering *ordering, struct gs_ordering_member *member);
/* Records that the request's write was not applied, because the write before it had not been applied. ordering->ready
 * is called again when the write can be resubmitted. */
void gs_ordering_return(struct gs_ordering *ordering, struct gs_ordering_member *member);

#endif
