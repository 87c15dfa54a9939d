/* What is paid for in an event, so that nobody has made it: what one aggregate gains and another one loses has moved,
 * and who gives an element of a set or a list for it has sold. What was saved for weeks may move at once, and one thing
 * may be worth a thousand others, so such an amount says little by itself. Pure. */
#ifndef GS_NODE_INSIGHT_PAID_H
#define GS_NODE_INSIGHT_PAID_H

#include "node/insight/measure.h"

#include "gossip/batch.h"

enum { GS_PAID_MOVES_MAX = 32 /* gains and losses of an event that are known; what lies behind them has not moved */ };

struct gs_paid {
    uint32_t count;
    struct {
        uint32_t aggregate; /* index */
        double by;          /* below 0: lost */
    } moves[GS_PAID_MOVES_MAX];
};

void gs_paid_read(struct gs_paid *ret_paid, const struct gs_event *event);
/* Does another aggregate lose what the one with this index gains, or gain what it loses? Up to half of it may be a fee.
 */
bool gs_paid_has_moved(const struct gs_paid *paid, uint32_t aggregate, enum gs_measure_kind kind, double size);
/* Does it take an element out of a set or a list? */
bool gs_paid_gives(const struct gs_delta *delta);

#endif
