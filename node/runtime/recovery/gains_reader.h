/* Rereads recent records at startup, so that the core can restore its totals for `maxGain` rules
 * (node/core/rules/gains_recall.h). */
#ifndef GS_NODE_SERVE_GAINS_READER_H
#define GS_NODE_SERVE_GAINS_READER_H

#include "node/core/core.h"
#include "node/store/store.h"

enum { GS_GAINS_READ_EVENTS_MAX = 1000000 /* about this many of the newest events are reread at most */ };

/* Restores the core's totals for `maxGain` rules from recent log records, and reads nothing if no schema has such a
 * rule. Call it after the log is replayed and before the core is started. It calls the heartbeat `beat` for each
 * record. It ignores errors, because unreadable records must not prevent startup. */
void gs_gains_read(struct gs_store *store, struct gs_core *core, void (*beat)(void *context), void *context);

#endif
