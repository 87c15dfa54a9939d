/* Computes from the log how much a counter had increased before an event, for the schema rule `maxGain`. Violating
 * events that are reverted do not count, and neither do the events that revert them. */
#ifndef GS_NODE_VERDICTS_PAST_GAINS_H
#define GS_NODE_VERDICTS_PAST_GAINS_H

#include "node/history/past.h"
#include "node/verdicts/violation_set.h"

/* The context of gs_past_gains_sum, which adds up a counter's earlier increases. All pointers are borrowed. */
struct gs_past_gains {
    const struct gs_past *past; /* The access to the log. Its record cache, `past->records`, must be set. */
    const struct gs_violation_set *violation_set;
    const struct gs_event_change *change; /* The change being validated. */
    uint64_t earlier_position; /* A log position up to which all records are older than the change being validated. */
    uint64_t events_read;      /* A running count of the events read. */
    int error; /* The first error in reading the log. Unless it is 0, the result of gs_past_gains_sum is invalid. */
};

/* Returns how much the counter at `path` gained in the rule's `maxGain` time window before the change being validated.
 * This is a gs_gained_fn, whose `context` is a struct gs_past_gains. */
int64_t gs_past_gains_sum(void *context, const struct gs_schema_field *rule, const struct gs_path *path);

#endif
