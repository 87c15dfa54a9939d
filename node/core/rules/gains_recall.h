/* At startup, restores the recent counter increases that `maxGain` rules limit (gains.h). Recovery misses some of them,
 * because it does not replay the events that a checkpoint includes. The runtime therefore passes the recent log records
 * to this module after the replay and before GS_CORE_START, once each and in any order. */
#ifndef GS_NODE_CORE_RULES_GAINS_RECALL_H
#define GS_NODE_CORE_RULES_GAINS_RECALL_H

#include <globalstate/memory.h>

struct gs_core;
struct gs_schema;

/* Returns how long a counter increase can count toward a `maxGain` rule of the schema: the longest time window, plus a
 * sixteenth for rounding. Returns 0 if there is no such rule. */
uint64_t gs_gains_span_ms(const struct gs_schema *schema);

/* The range of log records that startup must read to restore the recent counter increases for `maxGain` rules. */
struct gs_gains_recall {
    uint64_t last;     /* the position of the last log record to read; 0: no record is needed */
    uint64_t since_ms; /* counter increases before this time no longer count for any `maxGain` rule */
};

struct gs_gains_recall gs_gains_recall_range(const struct gs_core *core);
/* Counts the counter increases in the log record at `position` toward the `maxGain` rules. Ignores a record that is
 * malformed or outside the range `recall`. */
void gs_gains_recall_record(struct gs_core *core, const struct gs_gains_recall *recall, uint64_t position,
                            struct gs_slice record);

#endif
