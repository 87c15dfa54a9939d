/* At a start, reads the recent records again whose gains the core has to recall (node/core/rules/gains_recall.h). */
#ifndef GS_NODE_SERVE_GAINS_READER_H
#define GS_NODE_SERVE_GAINS_READER_H

#include "node/core/core.h"
#include "node/store/store.h"

enum { GS_GAINS_READ_EVENTS_MAX = 1000000 /* about so many are read at most, the newest ones */ };

/* After the replay, before START. `beat` is called for each record. Reads nothing if no schema has a `maxGain`. A log
 * that cannot be read there does not prevent the start: 0 or GS_ENOMEM. */
int gs_gains_read(struct gs_store *store, struct gs_core *core, void (*beat)(void *context), void *context);

#endif
