/* The order of a connection's requests. A *lane* is the queue of its unfinished requests that name one aggregate.
 *
 * A request starts when it is first in all of its lanes. There is one exception, so that writes to one aggregate can
 * share a commit: a write may start as soon as the write before it has been submitted to the core. The core then
 * carries it out only if it has carried out that write, and otherwise returns it unchanged (struct gs_write_order).
 *
 * Only the front's thread uses this module. */
#ifndef GS_NODE_SERVICE_PIPELINE_LANES_H
#define GS_NODE_SERVICE_PIPELINE_LANES_H

#include "node/base/table.h"
#include "node/model/command.h"

struct gs_lane_queue;
struct gs_lane_member;

struct gs_lane_place {
    struct gs_lane_queue *lane;
    struct gs_lane_place *previous, *next;
    struct gs_lane_member *member;
};

/* A request. Zero-initialize. */
struct gs_lane_member {
    /* Set by the owner before gs_lanes_join. */
    bool is_write;    /* it changes state with a single write command */
    bool reads_first; /* it reads state before that command, so it cannot start early */

    bool released;  /* `ready` has been called, and the core has not returned the write since */
    bool submitted; /* its write command is on the way to the core, or has been there */
    uint8_t returns;
    uint32_t place_count, blocked; /* blocked: the places that are not first in their lane */
    uint64_t number;               /* increases along a lane */
    struct gs_lane_place *places;  /* `only`, or owned */
    struct gs_lane_place only;
};

struct gs_lanes {
    struct gs_table table; /* the lanes of all connections; an empty lane is freed */
    uint64_t joined;
    void (*ready)(struct gs_lane_member *member); /* the request may proceed; must not call this module */
};

void gs_lanes_open(struct gs_lanes *lanes, void (*ready)(struct gs_lane_member *member));
/* All members must have left. */
void gs_lanes_close(struct gs_lanes *lanes);

/* Appends a request to the lanes of `connection` for the given valid names, which may repeat. After GS_ENOMEM the
 * member must leave. */
int gs_lanes_join(struct gs_lanes *lanes, const void *connection, struct gs_lane_member *member,
                  const struct gs_read_key *names, uint32_t count);
/* The request has finished, or will never start. */
void gs_lanes_leave(struct gs_lanes *lanes, struct gs_lane_member *member);

/* The name of a lane, which is borrowed while the lane has a member. */
struct gs_read_key gs_lane_name(const struct gs_lane_queue *lane);

/* The request submits its write command, which must carry the returned order. */
struct gs_write_order gs_lanes_submit(struct gs_lanes *lanes, struct gs_lane_member *member);
/* The core has returned the command as out of order. `ready` is called again when it is to be resubmitted. */
void gs_lanes_return(struct gs_lanes *lanes, struct gs_lane_member *member);

#endif
