/* What a counter had gained before an event, for `maxGain`, read from the log. Events that are compensated do not
 * count, and neither do their compensations. */
#ifndef GS_NODE_VERDICTS_PAST_GAINS_H
#define GS_NODE_VERDICTS_PAST_GAINS_H

#include "node/history/past.h"
#include "node/verdicts/breaches.h"

/* Everything is borrowed. */
struct gs_past_gains {
    const struct gs_past *past; /* with `records` */
    const struct gs_breaches *breaches;
    const struct gs_event_change *change; /* that is judged */
    uint64_t earlier_position;            /* the records up to this one precede it */
    uint64_t events_read;                 /* counts up */
    int error;                            /* set if the log could not be read: then the sum has no meaning */
};

/* A gs_gained_fn whose context is a gs_past_gains. */
int64_t gs_past_gains_sum(void *context, const struct gs_schema_field *rule, const struct gs_path *path);

#endif
