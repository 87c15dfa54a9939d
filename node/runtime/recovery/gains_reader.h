/* Rereads recent records at startup, so that the core can restore its totals for `maxGain` rules
 * (node/core/rules/gains_recall.h). */
#ifndef GS_NODE_SERVE_GAINS_READER_H
#define GS_NODE_SERVE_GAINS_READER_H

#include "node/core/core.h"
#include "node/store/store.h"

enum { GS_GAINS_READ_EVENTS_MAX = 1000000 /* the approximate limit; the newest events are read */ };

/* Call this after the replay and before START. It calls `beat` for each record, and reads nothing if no schema has a
 * `maxGain`. Unreadable records do not prevent the start, so it returns 0 or GS_ENOMEM. */
int gs_gains_read(struct gs_store *store, struct gs_core *core, void (*beat)(void *context), void *context);

#endif
