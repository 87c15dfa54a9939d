/* One region's member of a gs.subscription aggregate. For this folder.
 *
 *     {"settings":[{…}],"place":[…],"parked":[…],"paused":[…]}    the region has the subscription
 *     {"forget":true}                                             the region has deleted it with `forget=true`
 *
 * settings.h, statement.h and paused.h define the values. All slices borrow from the value that was read. */
#ifndef GS_NODE_SUBSCRIPTIONS_MEMBER_H
#define GS_NODE_SUBSCRIPTIONS_MEMBER_H

#include <globalstate/codec.h>

#define GS_QUEUE_MEMBER_FORGET "forget"

struct gs_queue_member {
    struct gs_slice region;
    struct gs_slice settings, place, parked;
    struct gs_slice paused; /* empty if version 0.2 wrote the member */
    uint64_t written_ms;
};

/* Returns false if `region` does not have the subscription whose aggregate has this `state`. */
bool gs_queue_member_find(struct gs_slice state, struct gs_slice region, struct gs_queue_member *ret_member);

/* Iterates over the regions that have the subscription. */
struct gs_queue_members {
    struct gs_reader reader;
    uint32_t left;
};
struct gs_queue_members gs_queue_members_of(struct gs_slice state);
bool gs_queue_members_next(struct gs_queue_members *members, struct gs_queue_member *ret_member);

#endif
