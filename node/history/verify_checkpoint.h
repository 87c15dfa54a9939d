/* Verifies a store's checkpoint as a node does at startup: each row must match its hash, and the rows must match the
 * checkpoint's manifest (node/model/manifest.h). This only reads, so a node may be writing to the store. It complements
 * verify.h, which examines only the states of aggregates that still have events in the log. */
#ifndef GS_NODE_HISTORY_VERIFY_CHECKPOINT_H
#define GS_NODE_HISTORY_VERIFY_CHECKPOINT_H

#include "node/history/verify.h"

/* Verifies the store's checkpoint, and adds one finding to `report` if it is damaged. `ret_low` receives the log
 * position up to which the checkpoint must include all events (gs_verify.checkpoint_low). A store without a checkpoint
 * passes if its log is complete. `reader` must not be in a transaction, because the function begins its own. Returns
 * the reader's error if the store cannot be read at all. */
int gs_verify_checkpoint(struct gs_history_reader *reader, struct gs_verify_report *report, uint64_t *ret_low);

#endif
