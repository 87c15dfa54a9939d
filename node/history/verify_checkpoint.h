/* Verifies a store's checkpoint as a node does at startup: each row must match its hash, and the rows must match the
 * checkpoint's manifest (node/model/manifest.h). This only reads, so a node may be writing to the store. It complements
 * verify.h, which examines only the states of aggregates that still have events in the log. */
#ifndef GS_NODE_HISTORY_VERIFY_CHECKPOINT_H
#define GS_NODE_HISTORY_VERIFY_CHECKPOINT_H

#include "node/history/verify.h"

/* Verifies the store's checkpoint, and adds one finding to `report` if it is damaged. Sets `checkpoint_low`,
 * `settled` and `scope` in `verify`. A store without a checkpoint passes if its log is complete. The reader must not be
 * in a transaction, because the function begins its own. Returns the reader's error if the store cannot be read at all.
 */
int gs_verify_checkpoint(struct gs_verify *verify, struct gs_verify_report *report);

#endif
