/* Reads one region's stored state of a subscription. Each region has one JSON member in the subscription's
 * gs.subscription aggregate. This header is private to its folder.
 *
 *     {"settings":[{…}],"place":[…],"parked":[…],"paused":[…]}    the region has the subscription
 *     {"forget":true}                                             the region has deleted it with `forget=true`
 *
 * settings.h, statement.h and paused.h define the values. All slices borrow from the value that was read. */
#ifndef GS_NODE_SUBSCRIPTIONS_MEMBER_H
#define GS_NODE_SUBSCRIPTIONS_MEMBER_H

#include "node/base/items.h"

#include <globalstate/codec.h>

#define GS_QUEUE_MEMBER_FORGET "forget"

struct gs_queue_member {
    struct gs_slice region;
    struct gs_slice settings, place, parked;
    /* where the delivery of excluded regions' events would resume (paused.h); empty if release 0.2 stored the data */
    struct gs_slice paused;
    uint64_t written_ms;
};

/* Finds the data of `region` in `state`, the state of the aggregate that stores a subscription. Returns false if the
 * region does not have the subscription. */
bool gs_queue_member_find(struct gs_slice state, struct gs_slice region, struct gs_queue_member *ret_member);

/* Advances `members`, which iterates over that state, to the next region that has the subscription. */
bool gs_queue_members_next(struct gs_items *members, struct gs_queue_member *ret_member);

#endif
