/* Checks a store's checkpoint as a start would: the hashes of its rows, and the rows against its manifest
 * (node/model/manifest.h). The check only reads, so a node may be writing to the store. It complements verify.h, which
 * examines only the states of aggregates that still have events in the log. */
#ifndef GS_NODE_HISTORY_VERIFY_CHECKPOINT_H
#define GS_NODE_HISTORY_VERIFY_CHECKPOINT_H

#include "node/history/verify.h"

/* Adds at most one finding to `report`, and returns the value for gs_verify.checkpoint_low in `ret_low`. A store
 * without a checkpoint passes if its log is complete. The function uses a transaction of its own, so `reader` must not
 * be in one. It returns the reader's error if the store cannot be read at all. */
int gs_verify_checkpoint(struct gs_history_reader *reader, struct gs_verify_report *report, uint64_t *ret_low);

#endif
