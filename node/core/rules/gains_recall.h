/* Rebuilds the gains (gains.h) of events that recovery does not replay, because checkpoints include them. The runtime
 * passes the recent records to the core after the last RECOVER and before START, once each and in any order. */
#ifndef GS_NODE_CORE_RULES_GAINS_RECALL_H
#define GS_NODE_CORE_RULES_GAINS_RECALL_H

#include <globalstate/memory.h>

struct gs_core;
struct gs_schema;

/* The longest time for which a gain counts: the longest span of a rule, and one slot more. 0 without a `maxGain`. */
uint64_t gs_gains_span_ms(const struct gs_schema *schema);

/* The range of log records that is needed to rebuild the gains. */
struct gs_gains_recall {
    uint64_t last;     /* the last position that may hold such an event; 0: nothing is to be recalled */
    uint64_t since_ms; /* gains from before this time no longer count for any rule */
};

struct gs_gains_recall gs_gains_recall_range(const struct gs_core *core);
/* Counts the gains of the stored record at `position`; one that is not wanted or does not parse is ignored. 0 or
 * GS_ENOMEM. */
int gs_gains_recall_record(struct gs_core *core, const struct gs_gains_recall *recall, uint64_t position,
                           struct gs_slice record);

#endif
