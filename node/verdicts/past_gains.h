/* What a counter had gained before an event, for `maxGain`, read from the log. Events that are compensated do not
 * count, and neither do their compensations. */
#ifndef GS_NODE_VERDICTS_PAST_GAINS_H
#define GS_NODE_VERDICTS_PAST_GAINS_H

#include "node/history/past.h"
#include "node/verdicts/violation_set.h"

/* Everything is borrowed. */
struct gs_past_gains {
    const struct gs_past *past; /* Its member `records` must be set. */
    const struct gs_violation_set *violation_set;
    const struct gs_event_change *change; /* The change being validated. */
    uint64_t earlier_position;            /* The records up to this position precede the change. */
    uint64_t events_read;                 /* A running count of the events read. */
    int error;                            /* set if the log could not be read: then the sum has no meaning */
};

/* A gs_gained_fn whose context is a gs_past_gains. */
int64_t gs_past_gains_sum(void *context, const struct gs_schema_field *rule, const struct gs_path *path);

#endif
