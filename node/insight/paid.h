/* Pure functions that recognize trades, which create no value. An amount that one aggregate gains and another loses is
 * a transfer, and a gain in return for a set or list element is a sale. Weeks of savings can move at once, and prices
 * vary widely, so a large trade alone is not suspicious. */
#ifndef GS_NODE_INSIGHT_PAID_H
#define GS_NODE_INSIGHT_PAID_H

#include "node/insight/measure.h"

#include "gossip/batch.h"

enum { GS_PAID_MOVES_MAX = 32 /* Only this many gains and losses of an event can count as transfers. */ };

struct gs_paid {
    uint32_t count;
    struct {
        uint32_t aggregate; /* The aggregate's index in the event. */
        double by;          /* The amount, which is negative for a loss. */
    } moves[GS_PAID_MOVES_MAX];
};

void gs_paid_read(struct gs_paid *ret_paid, const struct gs_event *event);
/* Returns true if a gain or loss of `size` is a transfer: another aggregate of the same event has a matching loss or
 * gain. `aggregate` is the index, in the event, of the aggregate that changed by `size`. Up to half of the amount may
 * be a fee. */
bool gs_paid_has_moved(const struct gs_paid *paid, uint32_t aggregate, enum gs_measure_kind kind, double size);
/* True if the delta removes an element from a set or list. */
bool gs_paid_gives(const struct gs_delta *delta);

#endif
